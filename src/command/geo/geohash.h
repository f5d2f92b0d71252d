// Positions on the earth as geohashes: numbers of 52 bits, which sorted sets keep as scores. The
// bits of longitude and latitude alternate, so a cell of a grid is a range of scores.
#pragma once

#include <cmath>
#include <cstdint>
#include <numbers>
#include <string>

namespace kvorum::command {

// In degrees.
struct GeoPosition {
  double longitude = 0;
  double latitude = 0;
};

// The limits of web maps (EPSG:3857).
inline constexpr double kLongitudeMax = 180;
inline constexpr double kLatitudeMax = 85.05112878;

inline constexpr double kEarthRadius = 6372797.560856;  // in meters
inline constexpr double kRadiansPerDegree = std::numbers::pi / 180;

bool is_on_map(const GeoPosition& position);
// The position must be on the map.
double geo_score(const GeoPosition& position);
// The middle of the smallest cell to which the score belongs.
GeoPosition position_of(double score);
// The 11 characters that other software uses.
std::string geohash_text(const GeoPosition& position);

// In meters, on a sphere.
double distance_between(const GeoPosition& a, const GeoPosition& b);
// Several times faster, and differs between processors. Up to kEarthRadius, it is within
// kEstimateMargin of that distance.
double estimated_distance(const GeoPosition& a, const GeoPosition& b);
inline constexpr double kEstimateMargin = 1e-9;  // relative

// Compares distances with a limit. The results are those of distance_between(), which is only
// called if a faster estimate is too close to the limit.
class DistanceLimit {
 public:
  explicit DistanceLimit(double meters);
  bool allows(const GeoPosition& a, const GeoPosition& b) const;

 private:
  double meters_;
  double haversine_;  // of its angle; 0: estimates are not precise enough for this limit
};

// The degrees around a center, outside of which all positions are further away than a distance.
class Surroundings {
 public:
  Surroundings() = default;  // the whole map
  Surroundings(const GeoPosition& center, double meters);
  bool may_contain(const GeoPosition& position) const {
    const double east = std::fabs(position.longitude - center_.longitude);
    return std::fabs(position.latitude - center_.latitude) <= latitudes_ &&
           (east <= longitudes_ || kFullCircle - east <= longitudes_);
  }

 private:
  static constexpr double kFullCircle = 2 * kLongitudeMax;

  GeoPosition center_;
  double latitudes_ = kFullCircle;
  double longitudes_ = kFullCircle;
};

// A cell of the grid that divides the map into 2^steps columns and as many rows.
struct GeoCell {
  static constexpr int kStepsMax = 26;

  int steps = 0;
  uint32_t column = 0;
  uint32_t row = 0;

  static GeoCell at(const GeoPosition& position, int steps);
  // Continues on the other side of the map.
  GeoCell neighbor(int columns, int rows) const;
  GeoPosition south_west() const;
  GeoPosition north_east() const;
  // The scores in this cell: from the first up to the second, which is not included.
  double first_score() const;
  double end_score() const;
  bool operator==(const GeoCell&) const = default;
};

}  // namespace kvorum::command

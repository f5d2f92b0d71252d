#include "command/geo/geohash.h"

#include <algorithm>
#include <cmath>
#include <limits>

#include "command/geo/trigonometry.h"

namespace kvorum::command {
namespace {

constexpr int kScoreBits = 2 * GeoCell::kStepsMax;

// Puts a zero before each bit.
uint64_t spread_bits(uint64_t bits) {
  bits = (bits | bits << 16) & 0x0000ffff0000ffff;
  bits = (bits | bits << 8) & 0x00ff00ff00ff00ff;
  bits = (bits | bits << 4) & 0x0f0f0f0f0f0f0f0f;
  bits = (bits | bits << 2) & 0x3333333333333333;
  return (bits | bits << 1) & 0x5555555555555555;
}

// Every second bit, beginning with the lowest.
uint32_t gather_bits(uint64_t bits) {
  bits &= 0x5555555555555555;
  bits = (bits | bits >> 1) & 0x3333333333333333;
  bits = (bits | bits >> 2) & 0x0f0f0f0f0f0f0f0f;
  bits = (bits | bits >> 4) & 0x00ff00ff00ff00ff;
  bits = (bits | bits >> 8) & 0x0000ffff0000ffff;
  return static_cast<uint32_t>(bits | bits >> 16);
}

// The number of a column or row among 2^steps, which divide the degrees from -max to max.
uint32_t line_at(double degrees, double max, int steps) {
  const double share = (degrees + max) / (max + max);
  return static_cast<uint32_t>(share * static_cast<double>(uint64_t{1} << steps));
}

double degrees_at(uint32_t line, double max, int steps) {
  const double share = static_cast<double>(line) / static_cast<double>(uint64_t{1} << steps);
  return share * (max + max) - max;
}

// Any number can be a score. This is what redis-server on x86-64 makes of it.
uint64_t score_bits(double score) {
  if (score >= 0x1p64) return 0;
  if (score >= 0) return static_cast<uint64_t>(score);
  return static_cast<uint64_t>(score > -0x1p63 ? static_cast<int64_t>(score)
                                               : std::numeric_limits<int64_t>::min());
}

double estimated_haversine(const GeoPosition& a, const GeoPosition& b) {
  const double latitude_a = a.latitude * kRadiansPerDegree;
  const double latitude_b = b.latitude * kRadiansPerDegree;
  const double u = std::sin((latitude_b - latitude_a) / 2);
  const double v =
      std::sin((b.longitude * kRadiansPerDegree - a.longitude * kRadiansPerDegree) / 2);
  return v == 0 ? u * u : u * u + std::cos(latitude_a) * std::cos(latitude_b) * v * v;
}

}  // namespace

bool is_on_map(const GeoPosition& position) {
  return std::fabs(position.longitude) <= kLongitudeMax &&
         std::fabs(position.latitude) <= kLatitudeMax;
}

double geo_score(const GeoPosition& position) {
  return GeoCell::at(position, GeoCell::kStepsMax).first_score();
}

GeoPosition position_of(double score) {
  const uint64_t bits = score_bits(score);
  const GeoCell cell{GeoCell::kStepsMax, gather_bits(bits >> 1), gather_bits(bits)};
  const GeoPosition low = cell.south_west();
  const GeoPosition high = cell.north_east();
  return {std::clamp((low.longitude + high.longitude) / 2, -kLongitudeMax, kLongitudeMax),
          std::clamp((low.latitude + high.latitude) / 2, -kLatitudeMax, kLatitudeMax)};
}

// Other software divides the latitudes up to the poles. There are only bits for ten characters.
std::string geohash_text(const GeoPosition& position) {
  constexpr std::string_view kDigits = "0123456789bcdefghjkmnpqrstuvwxyz";
  constexpr int kBitsPerDigit = 5;
  constexpr double kPole = 90;
  const uint64_t column = line_at(position.longitude, kLongitudeMax, GeoCell::kStepsMax);
  const uint64_t row = line_at(position.latitude, kPole, GeoCell::kStepsMax);
  const uint64_t bits = spread_bits(column) << 1 | spread_bits(row);
  std::string text;
  for (int shift = kScoreBits - kBitsPerDigit; shift >= 0; shift -= kBitsPerDigit) {
    text.push_back(kDigits[bits >> shift & 31]);
  }
  return text + '0';
}

// The haversine formula.
double distance_between(const GeoPosition& a, const GeoPosition& b) {
  const double latitude_a = a.latitude * kRadiansPerDegree;
  const double latitude_b = b.latitude * kRadiansPerDegree;
  const auto [v, u] = sines((b.longitude * kRadiansPerDegree - a.longitude * kRadiansPerDegree) / 2,
                            (latitude_b - latitude_a) / 2);
  if (v == 0) return kEarthRadius * std::fabs(latitude_b - latitude_a);
  const auto [cosine_a, cosine_b] = cosines(latitude_a, latitude_b);
  const double square = u * u + cosine_a * cosine_b * v * v;
  return 2 * kEarthRadius * arcsine(std::sqrt(square));
}

double estimated_distance(const GeoPosition& a, const GeoPosition& b) {
  return 2 * kEarthRadius * std::asin(std::min(1.0, std::sqrt(estimated_haversine(a, b))));
}

DistanceLimit::DistanceLimit(double meters) : meters_(meters) {
  const bool usual = meters > 1e-3 && meters < kEarthRadius;
  const double half = usual ? std::sin(meters / kEarthRadius / 2) : 0;
  haversine_ = half * half;
}

bool DistanceLimit::allows(const GeoPosition& a, const GeoPosition& b) const {
  if (haversine_ > 0) {
    const double north = a.latitude * kRadiansPerDegree - b.latitude * kRadiansPerDegree;
    if (kEarthRadius * std::fabs(north) > meters_ * (1 + kEstimateMargin)) return false;
    const double excess = estimated_haversine(a, b) - haversine_;
    if (std::fabs(excess) > haversine_ * kEstimateMargin) return excess < 0;
  }
  return distance_between(a, b) <= meters_;
}

// The margin is far more than any processor's errors.
Surroundings::Surroundings(const GeoPosition& center, double meters) : center_(center) {
  const double angle = (meters * 1.001 + 0.001) / kEarthRadius;
  if (!(angle < 1)) return;
  latitudes_ = angle / kRadiansPerDegree;
  const double widest = std::sin(angle) / std::cos(center.latitude * kRadiansPerDegree);
  // At 1, the circle reaches a pole.
  if (widest < 0.9) longitudes_ = std::asin(widest) / kRadiansPerDegree;
}

GeoCell GeoCell::at(const GeoPosition& position, int steps) {
  return {steps, line_at(position.longitude, kLongitudeMax, steps),
          line_at(position.latitude, kLatitudeMax, steps)};
}

GeoCell GeoCell::neighbor(int columns, int rows) const {
  const auto moved = [this](uint32_t line, int lines) {
    return lines == 0 ? line : (line + static_cast<uint32_t>(lines)) % (uint32_t{1} << steps);
  };
  return {steps, moved(column, columns), moved(row, rows)};
}

GeoPosition GeoCell::south_west() const {
  return {degrees_at(column, kLongitudeMax, steps), degrees_at(row, kLatitudeMax, steps)};
}

GeoPosition GeoCell::north_east() const {
  return {degrees_at(column + 1, kLongitudeMax, steps), degrees_at(row + 1, kLatitudeMax, steps)};
}

double GeoCell::first_score() const {
  const uint64_t bits = spread_bits(column) << 1 | spread_bits(row);
  return static_cast<double>(bits << (kScoreBits - 2 * steps));
}

double GeoCell::end_score() const {
  return first_score() + static_cast<double>(uint64_t{1} << (kScoreBits - 2 * steps));
}

}  // namespace kvorum::command

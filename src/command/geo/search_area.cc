#include "command/geo/search_area.h"

#include <algorithm>
#include <cmath>
#include <numbers>
#include <utility>

#include "command/geo/trigonometry.h"

namespace kvorum::command {
namespace {

struct GeoBounds {
  GeoPosition south_west;
  GeoPosition north_east;
};

// Like atan2, but in degrees and the same on every processor.
double degrees_towards(double x, double y) {
  const double length = std::sqrt(x * x + y * y);
  if (length == 0) return 0;
  const double acute = std::fabs(y) <= std::fabs(x)
                           ? arcsine(std::fabs(y) / length)
                           : std::numbers::pi / 2 - arcsine(std::fabs(x) / length);
  return std::copysign(x < 0 ? std::numbers::pi - acute : acute, y) / kRadiansPerDegree;
}

GeoBounds bounds_around(const std::vector<GeoPosition>& corners) {
  const auto [west, east] = std::ranges::minmax(corners, {}, &GeoPosition::longitude);
  const auto [south, north] = std::ranges::minmax(corners, {}, &GeoPosition::latitude);
  return {{west.longitude, south.latitude}, {east.longitude, north.latitude}};
}

// From inside, the way to the east crosses an odd number of edges.
bool is_in_polygon(const GeoPosition& position, const std::vector<GeoPosition>& corners) {
  bool inside = false;
  GeoPosition previous = corners.back();
  for (const GeoPosition& to : corners) {
    const GeoPosition from = std::exchange(previous, to);
    if ((from.latitude > position.latitude) == (to.latitude > position.latitude)) continue;
    const double share = (position.latitude - from.latitude) / (to.latitude - from.latitude);
    inside ^= position.longitude < from.longitude + share * (to.longitude - from.longitude);
  }
  return inside;
}

// How far away from the center an area reaches.
double reach_of(const SearchArea& area) {
  if (!area.is_box) return area.radius;
  return std::sqrt(area.width / 2 * (area.width / 2) + area.height / 2 * (area.height / 2));
}

// The number of steps to cells that are hardly smaller than an area.
int steps_for(double reach, double latitude) {
  constexpr double kMapMax = 20037726.37;  // half the width of the map
  if (reach == 0) return GeoCell::kStepsMax;
  int steps = -1;
  for (; reach < kMapMax; reach *= 2) ++steps;
  // Towards the poles, the same degrees are fewer meters.
  if (std::fabs(latitude) > 66) --steps;
  if (std::fabs(latitude) > 80) --steps;
  return std::clamp(steps, 1, GeoCell::kStepsMax);
}

// Only for areas that are much smaller than the earth.
GeoBounds bounds_of(const SearchArea& area) {
  if (!area.corners.empty()) return bounds_around(area.corners);
  const double height = area.is_box ? area.height / 2 : area.radius;
  const double width = area.is_box ? area.width / 2 : area.radius;
  const auto& [longitude, latitude] = area.center;
  const double rows = height / kEarthRadius / kRadiansPerDegree;
  // The side that is closer to a pole is wider in degrees.
  const double widest = latitude < 0 ? latitude - rows : latitude + rows;
  const double columns =
      width / kEarthRadius / cosine(widest * kRadiansPerDegree) / kRadiansPerDegree;
  return {{longitude - columns, latitude - rows}, {longitude + columns, latitude + rows}};
}

// Whether a cell and its neighbors do not reach to the bounds.
bool is_too_small(const GeoCell& cell, const GeoBounds& bounds) {
  return cell.neighbor(0, 1).north_east().latitude < bounds.north_east.latitude ||
         cell.neighbor(0, -1).south_west().latitude > bounds.south_west.latitude ||
         cell.neighbor(1, 0).north_east().longitude < bounds.north_east.longitude ||
         cell.neighbor(-1, 0).south_west().longitude > bounds.south_west.longitude;
}

}  // namespace

SearchArea SearchArea::polygon(std::vector<GeoPosition> corners) {
  double x = 0;
  double y = 0;
  double z = 0;
  for (const auto& [longitude, latitude] : corners) {
    const double from_axis = cosine(latitude * kRadiansPerDegree);
    x += from_axis * cosine(longitude * kRadiansPerDegree);
    y += from_axis * sine(longitude * kRadiansPerDegree);
    z += sine(latitude * kRadiansPerDegree);
  }
  SearchArea area;
  area.center = {
      std::clamp(degrees_towards(x, y), -kLongitudeMax, kLongitudeMax),
      std::clamp(degrees_towards(std::sqrt(x * x + y * y), z), -kLatitudeMax, kLatitudeMax)};
  const auto [low, high] = bounds_around(corners);
  for (const double longitude : {low.longitude, high.longitude}) {
    for (const double latitude : {low.latitude, high.latitude}) {
      area.radius = std::max(area.radius, distance_between(area.center, {longitude, latitude}));
    }
  }
  area.corners = std::move(corners);
  return area;
}

AreaFilter::AreaFilter(const SearchArea& area)
    : area_(area),
      around_circle_(area.center, area.radius),
      across_(area.is_box ? area.width / 2 : area.radius),
      along_(area.height / 2) {}

bool AreaFilter::contains(const GeoPosition& position) const {
  if (!area_.corners.empty()) return is_in_polygon(position, area_.corners);
  if (!area_.is_box) {
    return around_circle_.may_contain(position) && across_.allows(area_.center, position);
  }
  const GeoPosition beside{area_.center.longitude, position.latitude};
  const GeoPosition above{position.longitude, area_.center.latitude};
  return along_.allows(position, above) && across_.allows(position, beside);
}

std::vector<GeoCell> SearchArea::cells() const {
  int steps = steps_for(reach_of(*this), center.latitude);
  GeoBounds bounds;
  if (steps > 1) {
    bounds = bounds_of(*this);
    if (is_too_small(GeoCell::at(center, steps), bounds)) --steps;
    // A polygon may reach much further in degrees than its corners do in meters.
    while (!corners.empty() && steps > 1 && is_too_small(GeoCell::at(center, steps), bounds))
      --steps;
  }
  const GeoCell middle = GeoCell::at(center, steps);
  const GeoPosition low = middle.south_west();
  const GeoPosition high = middle.north_east();
  const auto is_needed = [&](int columns, int rows) {
    return steps == 1 || !((rows < 0 && low.latitude < bounds.south_west.latitude) ||
                           (rows > 0 && high.latitude > bounds.north_east.latitude) ||
                           (columns < 0 && low.longitude < bounds.south_west.longitude) ||
                           (columns > 0 && high.longitude > bounds.north_east.longitude));
  };
  constexpr struct {
    int columns;
    int rows;
  } kAround[] = {{0, 0}, {0, 1}, {0, -1}, {1, 0}, {-1, 0}, {1, 1}, {-1, 1}, {1, -1}, {-1, -1}};
  std::vector<GeoCell> cells;
  for (const auto& [columns, rows] : kAround) {
    const GeoCell cell = middle.neighbor(columns, rows);
    // The neighbors on both sides may be the same.
    if (is_needed(columns, rows) && std::ranges::find(cells, cell) == cells.end()) {
      cells.push_back(cell);
    }
  }
  return cells;
}

}  // namespace kvorum::command

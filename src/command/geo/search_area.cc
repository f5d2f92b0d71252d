#include "command/geo/search_area.h"

#include <algorithm>
#include <cmath>

#include "command/geo/trigonometry.h"

namespace kvorum::command {
namespace {

struct GeoBounds {
  GeoPosition south_west;
  GeoPosition north_east;
};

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

AreaFilter::AreaFilter(const SearchArea& area)
    : area_(area), across_(area.is_box ? area.width / 2 : area.radius), along_(area.height / 2) {}

bool AreaFilter::contains(const GeoPosition& position) const {
  if (!area_.is_box) return across_.allows(area_.center, position);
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

// SearchArea: the circle, box or polygon in which GEOSEARCH and its relatives search.
#pragma once

#include <vector>

#include "command/geo/geohash.h"

namespace kvorum::command {

struct SearchArea {
  GeoPosition center;
  bool is_box = false;
  double radius = 0;  // in meters, like the others
  double width = 0;
  double height = 0;
  std::vector<GeoPosition> corners = {};  // of a polygon, whose edges are straight in degrees

  // Its center is the mean of the corners in space, as in Valkey.
  static SearchArea polygon(std::vector<GeoPosition> corners);
  // Different cells that cover the area, as Redis chooses them: results are in their order.
  std::vector<GeoCell> cells() const;
};

class AreaFilter {
 public:
  explicit AreaFilter(const SearchArea& area);
  bool contains(const GeoPosition& position) const;

 private:
  const SearchArea& area_;
  const Surroundings around_circle_;
  const DistanceLimit across_;  // the radius, or half of the width
  const DistanceLimit along_;   // half of the height
};

}  // namespace kvorum::command

// NearestMatches: collects the matches of a search, and drops those that cannot be among the
// nearest few. It goes by estimates, and keeps whatever they cannot decide, in the order of
// arrival.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "command/geo/geohash.h"

namespace kvorum::command {

struct GeoMatch {
  std::string member;
  double score = 0;
  double distance = 0;  // in meters; only exact if it is shown or stored
};

class NearestMatches {
 public:
  // `wanted` is 0 if all matches are.
  NearestMatches(const GeoPosition& center, uint64_t wanted) : center_(center), wanted_(wanted) {}

  // False: enough nearer matches are known.
  bool may_want(const GeoPosition& position) const { return near_.may_contain(position); }
  void add(std::string_view member, double score, const GeoPosition& position);
  size_t size() const { return matches_.size(); }
  std::vector<GeoMatch> take();

 private:
  void drop_distant();

  const GeoPosition center_;
  const uint64_t wanted_;
  Surroundings near_;
  std::vector<GeoMatch> matches_;
  uint64_t kept_ = 0;  // by the last drop_distant()
};

}  // namespace kvorum::command

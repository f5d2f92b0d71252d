#include "command/geo/nearest_matches.h"

#include <algorithm>
#include <utility>

namespace kvorum::command {

void NearestMatches::add(std::string_view member, double score, const GeoPosition& position) {
  matches_.push_back({std::string(member), score, 0});
  if (wanted_ == 0) return;
  matches_.back().distance = estimated_distance(center_, position);
  if (matches_.size() / 2 >= std::max(wanted_, kept_)) drop_distant();
}

std::vector<GeoMatch> NearestMatches::take() {
  if (wanted_ > 0 && matches_.size() > wanted_) drop_distant();
  return std::move(matches_);
}

void NearestMatches::drop_distant() {
  std::vector<double> estimates(matches_.size());
  std::ranges::transform(matches_, estimates.begin(), &GeoMatch::distance);
  const auto last_wanted = estimates.begin() + static_cast<std::ptrdiff_t>(wanted_ - 1);
  std::ranges::nth_element(estimates, last_wanted);
  const double limit = *last_wanted * (1 + 4 * kEstimateMargin);
  if (limit < kEarthRadius / 2) {
    std::erase_if(matches_, [limit](const GeoMatch& match) { return match.distance > limit; });
    near_ = Surroundings(center_, limit);
  }
  kept_ = matches_.size();
}

}  // namespace kvorum::command

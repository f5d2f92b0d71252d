#include "server/client/waiting/pushes_in_flight.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "base/string_hash.h"

namespace kvorum::server {

namespace {

constexpr size_t kFollowedBytesMax = 256 << 10;

size_t hash_of_pushed(std::string_view key, std::string_view group) {
  return StringHash()(key) ^ std::hash<std::string_view>()(group);
}

}  // namespace

bool may_feed_waiters(const command::CommandSpec& spec, command::Args args) {
  const bool adds = has_flag(spec, command::kFlagDenyOom) &&
                    (spec.group == "list" || spec.group == "sorted-set" || spec.group == "stream" ||
                     spec.group == "generic");
  if (!adds && !runs_script(spec)) return false;
  size_t bytes = 0;
  for (const std::string_view word : args) bytes += word.size();
  return bytes <= kFollowedBytesMax;
}

uint64_t elements_pushed(const command::CommandSpec& spec, command::Args args) {
  const auto* write = std::get_if<command::Write>(&spec.handler);
  return write != nullptr && write->pushes != nullptr ? write->pushes(args) : 0;
}

void PushesInFlight::add(std::string_view key, std::string_view group, uint64_t elements,
                         uint64_t batch, uint64_t visible) {
  pushes_.push_back({batch, hash_of_pushed(key, group), elements});
  Sum& sum = sums_[pushes_.back().hash];
  if (std::exchange(sum.visible, visible) != visible) sum.unseen = 0;
  sum.elements += elements;
  sum.unseen += elements;
}

void PushesInFlight::answered(uint64_t batch) {
  for (; !pushes_.empty() && pushes_.front().batch <= batch; pushes_.pop_front()) {
    const auto found = sums_.find(pushes_.front().hash);
    Sum& sum = found->second;
    sum.elements -= pushes_.front().elements;
    sum.unseen = std::min(sum.unseen, sum.elements);
    if (sum.elements == 0) sums_.erase(found);
  }
}

uint64_t PushesInFlight::expected(std::string_view key, std::string_view group, uint64_t stored,
                                  uint64_t visible) const {
  const auto found = sums_.empty() ? sums_.end() : sums_.find(hash_of_pushed(key, group));
  if (found == sums_.end()) return stored;
  const Sum& sum = found->second;
  // The addition wraps around if a key serves any number of waiters.
  return std::max({stored, sum.elements, sum.visible == visible ? stored + sum.unseen : 0});
}

}  // namespace kvorum::server

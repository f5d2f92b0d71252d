#include "server/messages/message_order.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace kvorum::server {

namespace {

// Beyond these limits, order is given up rather than messages.
constexpr size_t kHeldBundleBytesMax = 64 << 20;
constexpr size_t kPendingReleasesMax = 200'000;
// The leader itself may wait for kMessageTimeout.
constexpr auto kBundleHeldFor = 2 * kMessageTimeout;
constexpr std::chrono::minutes kSourceRememberedFor{1};

}  // namespace

MessageOrder::Source& MessageOrder::source_of(BundleId id, Monotonic now) {
  Source& source = sources_[id.source];
  source.used_at = now;
  return source;
}

void MessageOrder::hold(Bundle bundle, Monotonic now) {
  Source& source = source_of(bundle.id, now);
  // An entry may have further messages.
  if (bundle.id.source != kLogSource) source.arrived = std::max(source.arrived, bundle.id.number);
  if (!bundle.ordered) source.released = std::max(source.released, bundle.id.number);
  held_bytes_ += sizeof(Held) + bundle.messages.size();
  source.held.push_back({std::move(bundle), ++arrivals_, now});
}

void MessageOrder::note_arrived(BundleId id, Monotonic now) {
  Source& source = source_of(id, now);
  source.arrived = std::max(source.arrived, id.number);
}

void MessageOrder::note_delivered(BundleId id, Monotonic now) {
  Source& source = source_of(id, now);
  source.arrived = source.released = id.number;
}

void MessageOrder::release(uint64_t term, BundleRelease release, Monotonic now) {
  releases_.emplace(term, Pending{std::move(release), now});
}

void MessageOrder::take(Role role, Monotonic now, std::vector<Bundle>& out) {
  take_released(out);
  if (role != Role::kSettling || releases_.size() > kPendingReleasesMax) follow_releases(now, out);
  if (role == Role::kLeading && releases_.empty()) lead(now, out);
  const bool takes_all = role == Role::kLeaderless && releases_.empty();
  while (Source* source = earliest(false)) {
    const bool overdue = now - source->held.front().since >= kBundleHeldFor;
    if (!takes_all && !overdue && held_bytes_ <= kHeldBundleBytesMax) break;
    take_first(*source, out);
  }
  std::erase_if(sources_, [now](const auto& each) {
    return each.second.held.empty() && now - each.second.used_at > kSourceRememberedFor;
  });
}

MessageOrder::Source* MessageOrder::earliest(bool only_released) {
  Source* found = nullptr;
  for (auto& [id, source] : sources_) {
    if (source.held.empty()) continue;
    const Held& first = source.held.front();
    if (only_released && first.bundle.id.number > source.released) continue;
    if (found == nullptr || first.arrival < found->held.front().arrival) found = &source;
  }
  return found;
}

void MessageOrder::take_first(Source& source, std::vector<Bundle>& out) {
  Bundle& bundle = source.held.front().bundle;
  source.released = std::max(source.released, bundle.id.number);
  held_bytes_ -= sizeof(Held) + bundle.messages.size();
  out.push_back(std::move(bundle));
  source.held.pop_front();
}

void MessageOrder::take_released(std::vector<Bundle>& out) {
  while (Source* source = earliest(true)) take_first(*source, out);
}

bool MessageOrder::waits_for(BundleId id, Monotonic since, Monotonic now) {
  Source& source = source_of(id, now);
  if (source.arrived >= id.number || source.arrived < source.missed) return false;
  if (now - since < kMessageTimeout && releases_.size() <= kPendingReleasesMax) return true;
  source.missed = id.number;
  return false;
}

void MessageOrder::follow_releases(Monotonic now, std::vector<Bundle>& out) {
  for (; !releases_.empty(); releases_.erase(releases_.begin())) {
    const Pending& pending = releases_.begin()->second;
    for (const BundleId& id : pending.release.ids) {
      const bool will_arrive = !pending.release.is_summary || id.source == kLogSource;
      if (will_arrive && waits_for(id, pending.since, now)) return;
    }
    for (const BundleId& id : pending.release.ids) {
      Source& source = source_of(id, now);
      source.released = std::max(source.released, id.number);
    }
    take_released(out);
  }
}

// A script may have been answered as soon as it was committed, but a PUBLISH that is held here has
// not been answered. So scripts go first.
void MessageOrder::lead(Monotonic now, std::vector<Bundle>& out) {
  Source& scripts = source_of({kLogSource, 0}, now);
  while (!scripts.held.empty()) take_first(scripts, out);
  while (Source* source = earliest(false)) {
    const Held& first = source->held.front();
    const uint64_t index = std::max(first.bundle.follows, followed_index_);
    if (waits_for({kLogSource, index}, first.since, now)) return;
    take_first(*source, out);
  }
}

BundleRelease MessageOrder::summary() const {
  BundleRelease all{{}, true};
  for (const auto& [id, source] : sources_) {
    const bool is_through = id == kLogSource && source.held.empty();
    all.ids.push_back({id, std::max(source.released, is_through ? source.arrived : 0)});
  }
  return all;
}

bool MessageOrder::has_passed(uint64_t arrivals) const {
  return std::ranges::all_of(sources_, [arrivals](const auto& each) {
    return each.second.held.empty() || each.second.held.front().arrival > arrivals;
  });
}

}  // namespace kvorum::server

#include "identity/rivals.h"

#include <utility>

#include "base/logger.h"
#include "raft/quorum.h"

namespace kvorum::identity {

namespace {

// Long enough for a few probes to get lost.
constexpr std::chrono::seconds kRivalRemembered{25};
constexpr std::chrono::seconds kRivalLoggedEvery{60};
constexpr size_t kRivalsMax = 16;

}  // namespace

// A claim may be old, so it only decides whether to try. The log decides whether this cluster has
// accepted a write. A cluster without a leader may be a remnant, for which no other one stops.
void Rivals::met(const Claim& other) {
  const Claim own = context_.claim();
  if (!own.serves() || !other.serves() || other.has_yielded() || own.has_yielded()) return;
  if (yields_to(other, own)) return;
  if (!yields_to(own, other)) return stand_beside(other);
  if (std::exchange(asks_to_yield_, true)) return;
  context_.change(replica::YieldCluster{other.lineage.cluster},
                  [this](const Answer&) { asks_to_yield_ = false; });
}

void Rivals::stand_beside(const Claim& other) {
  const std::string& cluster = other.lineage.cluster;
  if (!other.serves() || !context_.claim().serves()) return;
  if (sightings_.size() >= kRivalsMax && !sightings_.contains(cluster)) return;
  Sighting& sighting = sightings_[cluster];
  sighting.seen = context_.facts().now;
  if (!other.address.empty()) sighting.address = other.address;
  if (sighting.logged && sighting.seen < *sighting.logged + kRivalLoggedEvery) return;
  sighting.logged = sighting.seen;
  log_error(
      "two clusters serve the same data: this one, {0}, and {1} at {2}. Either may have writes "
      "that the other lacks, so neither stops. Choose one. To stop this one, send 'RAFT TAKEOVER "
      "YIELD {1} YES' to this node. To keep it, send 'RAFT TAKEOVER YIELD {0} YES' to the other",
      context_.cluster(), cluster, sighting.address.empty() ? "another address" : sighting.address);
}

// Such a cluster commits nothing, not even that it yields.
bool Rivals::has_lost_voters_to(const Lineage& other) const {
  const Standing& own = context_.facts().standing;
  if (context_.is_established() || own.hears_leader || !other.takeover ||
      other.decided_at <= context_.lineage().decided_at ||
      own.last.index < context_.lineage().takeover->begins_at) {
    return false;
  }
  const auto vote = [&kept = other.takeover->kept, this](raft::NodeId id) {
    return id != context_.self() && raft::contains(kept, id) ? raft::Vote::kDenied
                                                             : raft::Vote::kGranted;
  };
  return raft::count_votes(own.configuration, vote) != raft::VoteOutcome::kWon;
}

void Rivals::look() {
  std::erase_if(sightings_, [now = context_.facts().now](const auto& each) {
    if (now < each.second.seen + kRivalRemembered) return false;
    log_info("cluster {} no longer serves within reach of this node", each.first);
    return true;
  });
}

std::map<std::string, std::string> Rivals::standing() const {
  std::map<std::string, std::string> addresses;
  for (const auto& [cluster, sighting] : sightings_) addresses[cluster] = sighting.address;
  return addresses;
}

}  // namespace kvorum::identity

// MessageOrder: holds the bundles that have reached a node until it is their turn. Each bundle
// comes out exactly once, and those of one source keep their order, whatever the releases say. So a
// missing or wrong release can only delay bundles, or reorder those of different sources. No I/O;
// used by one thread.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <vector>

#include "server/channel/bundle.h"

namespace kvorum::server {

// A leader's word that these bundles, and the earlier ones of their sources, come next.
struct BundleRelease {
  std::vector<BundleId> ids;
  // It repeats all that the leader has delivered, of which some may never arrive here.
  bool is_summary = false;
};

class MessageOrder {
 public:
  enum class Role : uint8_t {
    kSettling,  // releases of the former leader may still arrive
    kFollowing,
    kLeading,
    kLeaderless,  // bundles come out as they arrived
  };

  void hold(Bundle bundle, Monotonic now);
  // No more bundles up to this one will arrive.
  void note_arrived(BundleId id, Monotonic now);
  // The bundle was delivered without being held.
  void note_delivered(BundleId id, Monotonic now);
  void release(uint64_t term, BundleRelease release, Monotonic now);
  // As a leader, puts all bundles behind the scripts up to this index.
  void follow_index(uint64_t index) { followed_index_ = index; }

  // Appends the bundles whose turn has come.
  void take(Role role, Monotonic now, std::vector<Bundle>& out);

  bool empty() const { return held_bytes_ == 0 && releases_.empty(); }
  BundleRelease summary() const;
  // The number of calls of hold() so far, and whether that many first bundles have come out.
  uint64_t arrivals() const { return arrivals_; }
  bool has_passed(uint64_t arrivals) const;

 private:
  struct Held {
    Bundle bundle;
    uint64_t arrival = 0;
    Monotonic since{0};
  };
  struct Source {
    std::deque<Held> held;
    uint64_t arrived = 0;
    uint64_t released = 0;
    uint64_t missed = 0;  // was awaited in vain; nothing waits for this source until it arrives
    Monotonic used_at{0};
  };
  struct Pending {
    BundleRelease release;
    Monotonic since{0};
  };

  Source& source_of(BundleId id, Monotonic now);
  // The source of the bundle that arrived first; null if there is none.
  Source* earliest(bool only_released);
  void take_first(Source& source, std::vector<Bundle>& out);
  void take_released(std::vector<Bundle>& out);
  bool waits_for(BundleId id, Monotonic since, Monotonic now);
  void follow_releases(Monotonic now, std::vector<Bundle>& out);
  void lead(Monotonic now, std::vector<Bundle>& out);

  std::map<uint64_t, Source> sources_;
  std::multimap<uint64_t, Pending> releases_;  // by term, then as they arrived
  uint64_t followed_index_ = 0;
  uint64_t arrivals_ = 0;
  size_t held_bytes_ = 0;
};

}  // namespace kvorum::server

// Mirror: the copy of etcd's keys in the target. Main thread only.
// No key has a TTL before start_ttls(). Until then, etcd alone decides when a lease ends.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "cli/import/etcd/view.h"
#include "cli/import/source.h"

namespace kvorum::import::etcd {

// Begins the position while the target equals no revision.
inline constexpr std::string_view kNoRevision = "copying ";

class Mirror {
 public:
  Mirror(Target& target, Progress& progress, Report& report)
      : target_(target), progress_(progress), report_(report) {}

  // copy() and start_ttls() store this after kNoRevision, to identify the source.
  void set_origin(const std::string& origin) {
    interim_position_ = std::string(kNoRevision) + origin;
  }

  // Makes the target equal to the view, and writes only what differs. Returns the number of keys.
  Result<uint64_t> copy(View& view);
  Status verify(View& view);
  // Gives each key the time that its lease has left.
  Status start_ttls(View& view);

  // Queues a command whose first argument is a key.
  void add(Request request);
  bool empty() const { return batch_.empty(); }
  bool full() const;
  // Executes the queued commands and stores the position, atomically.
  Status commit(const std::string& position);

 private:
  // `wanted` is null for a key that etcd does not have.
  using OnDifference =
      std::function<Status(const std::string& key, const KeyValue* wanted, std::string_view how)>;
  using KeysByLease = std::map<int64_t, std::vector<std::string>>;

  Status compare(View& view, const VisitPage& on_page, const OnDifference& on_difference);
  Status compare_page(Page page, const OnDifference& on_difference);
  Status expire(View& view, const KeysByLease& keys);
  // For changes after which the target equals no revision, so that a resumed import copies again.
  Status add_outside_history(Request request);

  Target& target_;
  Progress& progress_;
  Report& report_;
  std::string interim_position_{kNoRevision};
  Requests batch_;
  size_t batch_bytes_ = 0;
};

}  // namespace kvorum::import::etcd

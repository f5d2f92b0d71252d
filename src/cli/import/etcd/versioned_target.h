// VersionedTarget: the database of etcd's API in the target, which RAFT IMPORT STEP fills. Steps
// are numbered, so each takes effect once, however often it is sent. A step fails as soon as
// another importer has taken over. Main thread only.
#pragma once

#include <cstdint>
#include <string>

#include "cli/import/target.h"
#include "etcd/import_steps.h"

namespace kvorum::import::etcd {

using kvorum::etcd::ImportReply;
using kvorum::etcd::ImportStep;

class VersionedTarget {
 public:
  explicit VersionedTarget(Target& target);

  // Fails if the target has this cluster id in etcd's API. It would delete its own source.
  Status check_is_not(uint64_t cluster_id);
  // Takes over an unfinished import of `source`, or starts a new one. With `replaces`, nothing
  // changes before clear().
  Status claim(const std::string& source, bool replaces);
  bool is_claimed() const { return is_claimed_; }
  // Leaves the database without keys and leases.
  Status clear();
  // Fills in the owner and the sequence.
  Status send(ImportStep step);
  const ImportReply& last_reply() const { return reply_; }

 private:
  Status exchange(const ImportStep& step);

  Target& target_;
  uint64_t owner_;
  uint64_t sequence_ = 0;
  std::string source_;
  bool is_claimed_ = false;
  ImportReply reply_;
};

}  // namespace kvorum::import::etcd

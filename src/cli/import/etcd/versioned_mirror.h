// VersionedMirror: the copy of etcd's keys in the database of etcd's API, with their revisions and
// leases. No client sees that database before finish(). Main thread only.
#pragma once

#include <string>

#include "cli/import/etcd/mirror.h"
#include "cli/import/etcd/versioned_target.h"

namespace kvorum::import::etcd {

class VersionedMirror final : public Mirror {
 public:
  VersionedMirror(VersionedTarget& target, Progress& progress, Report& report)
      : target_(target), progress_(progress), report_(report) {}

  const std::string& position() const override { return target_.last_reply().position; }
  // Deletes an earlier copy first.
  Result<uint64_t> copy(View& view) override;
  // Fails if there is a difference, so that clients never get a wrong copy.
  Status verify(View& view) override;
  Status finish(View& view) override;

  Status add(const KeyValue& change) override;
  bool empty() const override { return batch_.empty(); }
  bool full() const override;
  Status commit(const std::string& position) override;

 private:
  Status compare(Page page);
  Status copy_leases(View& view);

  VersionedTarget& target_;
  Progress& progress_;
  Report& report_;
  std::string batch_;
  size_t batch_keys_ = 0;
};

}  // namespace kvorum::import::etcd

// RedisMirror: the copy of etcd's keys in a Redis database. Main thread only.
// No key has a TTL before finish(). Until then, etcd alone decides when a lease ends.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "cli/import/etcd/mirror.h"

namespace kvorum::import::etcd {

class RedisMirror final : public Mirror {
 public:
  RedisMirror(Target& target, Progress& progress, Report& report)
      : target_(target), progress_(progress), report_(report) {}

  const std::string& position() const override { return target_.position(); }
  // Writes only what differs.
  Result<uint64_t> copy(View& view) override;
  Status verify(View& view) override;
  // Gives each key the time that its lease has left.
  Status finish(View& view) override;

  Status add(const KeyValue& change) override;
  bool empty() const override { return batch_.empty(); }
  bool full() const override;
  Status commit(const std::string& position) override;

 private:
  // `wanted` is null for a key that etcd does not have.
  using OnDifference =
      std::function<Status(const std::string& key, const KeyValue* wanted, std::string_view how)>;
  using KeysByLease = std::map<int64_t, std::vector<std::string>>;

  Status compare(View& view, const VisitPage& on_page, const OnDifference& on_difference);
  Status compare_page(Page page, const OnDifference& on_difference);
  Status look_up_own(const std::vector<std::string>& keys);
  bool is_own(std::string_view key) const;
  Status expire(View& view, const KeysByLease& keys);
  // The first argument of the command is a key.
  void queue(Request request);
  // For changes after which the target equals no revision, so that a resumed import copies again.
  Status add_outside_history(Request request);

  Target& target_;
  Progress& progress_;
  Report& report_;
  Requests batch_;
  size_t batch_bytes_ = 0;
};

}  // namespace kvorum::import::etcd

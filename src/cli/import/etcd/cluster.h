// Cluster: the keys under a prefix in a running etcd, through the read-only part of its v3 API.
// Main thread only. Reads and watches fail with compacted() if their revision is too old.
#pragma once

#include "cli/import/etcd/client.h"
#include "cli/import/etcd/view.h"

namespace kvorum::import::etcd {

struct Head {
  uint64_t cluster_id = 0;
  int64_t revision = 0;
};

class Cluster final : public View {
 public:
  Cluster(Client client, const std::string& prefix);

  bool has_prefix() const { return !prefix_.empty(); }
  // Linearizable.
  Result<Head> head();
  Result<uint64_t> count_keys(int64_t revision);

  // Chooses the revision that scan() reads.
  View& at(int64_t revision);
  Status scan(const VisitPage& visit) override;
  int64_t revision() const override { return revision_; }
  Result<std::vector<int64_t>> lease_ids() override;
  Result<std::vector<Lease>> leases(std::span<const int64_t> ids) override;

  // Only directly after a successful head(). Any later call may lose the watch.
  void start_watch(int64_t first_revision);
  bool watching() const { return client_.watching(); }
  void end_watch() { client_.disconnect(); }
  // The changes of whole revisions, valid until the next call. Empty if none arrive in time.
  Result<std::vector<KeyValue>> changes(cli::Deadline deadline);

 private:
  std::string first_key() const { return has_prefix() ? prefix_ : std::string(1, '\0'); }

  Client client_;
  std::string prefix_;
  int64_t revision_ = 0;
  std::string watch_response_;
};

}  // namespace kvorum::import::etcd

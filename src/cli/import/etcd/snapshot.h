// Snapshot: the newest revision in a file written by `etcdctl snapshot save`. The file is
// untrusted, and parse() finds every error in it. Main thread only.
#pragma once

#include <map>

#include "cli/import/etcd/view.h"

namespace kvorum::import::etcd {

class Snapshot final : public View {
 public:
  // `file` must outlive the result.
  static Result<Snapshot> parse(std::string_view file, std::string_view prefix);

  Status scan(const VisitPage& visit) override;
  int64_t revision() const override { return revision_; }
  Result<std::vector<int64_t>> lease_ids() override;
  Result<std::vector<Lease>> leases(std::span<const int64_t> ids) override;

 private:
  Status note_revision(std::string_view revision);
  Status add_lease(std::string_view encoded);
  Status add_change(std::string_view revision, std::string_view encoded, std::string_view prefix);

  std::map<std::string_view, KeyValue> keys_;
  std::map<int64_t, Lease> leases_;  // contains the leases of all keys
  int64_t revision_ = 1;
};

}  // namespace kvorum::import::etcd

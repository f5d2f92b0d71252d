//   file           := bbolt sha256(bbolt)
//   bucket "key"   := { revision:u64be "_" change:u64be ["t", for a deletion] -> KeyValue }
//   bucket "lease" := { id:u64be -> Lease(1: id, 2: granted seconds, 3: seconds left) }
#include "cli/import/etcd/snapshot.h"

#include <openssl/sha.h>

#include <algorithm>

#include "cli/import/etcd/bolt.h"
#include "grpc/message_view.h"

namespace kvorum::import::etcd {

namespace {

constexpr size_t kRevisionBytes = 17;
constexpr size_t kSnapshotPageKeysMax = 1000;
constexpr size_t kSnapshotPageBytesMax = size_t{4} << 20;

Result<std::string_view> without_checksum(std::string_view file) {
  std::string checksum(SHA256_DIGEST_LENGTH, '\0');
  if (file.size() < checksum.size()) return fail("it is too short");
  const std::string_view database = file.substr(0, file.size() - checksum.size());
  SHA256(reinterpret_cast<const uint8_t*>(database.data()), database.size(),
         reinterpret_cast<uint8_t*>(checksum.data()));
  if (!file.ends_with(checksum)) return fail("its checksum is wrong or missing");
  return database;
}

}  // namespace

Result<Snapshot> Snapshot::parse(std::string_view file, std::string_view prefix) {
  const auto database = without_checksum(file);
  if (!database) return tl::unexpected(database.error());
  Snapshot snapshot;
  Status status = read_bucket(*database, "lease", [&](std::string_view, std::string_view lease) {
    return snapshot.add_lease(lease);
  });
  if (!status) return tl::unexpected(status.error());
  status = read_bucket(*database, "key", [&](std::string_view revision, std::string_view change) {
    return snapshot.add_change(revision, change, prefix);
  });
  if (!status) return tl::unexpected(status.error());
  return snapshot;
}

Status Snapshot::add_lease(std::string_view encoded) {
  const auto lease = grpc::MessageView::parse(encoded);
  if (!lease) return tl::unexpected(lease.error());
  // etcd stores the time that is left only if lease checkpoints are enabled.
  const int64_t seconds = lease->number(3) > 0 ? lease->number(3) : lease->number(2);
  lease_seconds_[lease->number(1)] = std::clamp<int64_t>(seconds, 1, kLeaseSecondsMax);
  return ok();
}

Status Snapshot::add_change(std::string_view revision, std::string_view encoded,
                            std::string_view prefix) {
  const bool deleted = revision.size() == kRevisionBytes + 1 && revision.back() == 't';
  if (!deleted && revision.size() != kRevisionBytes) return fail("a revision is malformed");
  auto pair = KeyValue::parse(encoded);
  if (!pair) return tl::unexpected(pair.error());
  // A restored etcd also keeps a key whose lease it does not know.
  if (!lease_seconds_.contains(pair->lease)) pair->lease = 0;
  if (deleted) {
    keys_.erase(pair->key);
  } else if (pair->key.starts_with(prefix)) {
    keys_[pair->key] = *pair;
  }
  return ok();
}

Status Snapshot::scan(const VisitPage& visit) {
  std::vector<KeyValue> page;
  size_t bytes = 0;
  for (const auto& [key, pair] : keys_) {
    page.push_back(pair);
    bytes += key.size() + pair.value.size();
    if (page.size() < kSnapshotPageKeysMax && bytes < kSnapshotPageBytesMax) continue;
    if (Status status = visit(page); !status) return status;
    page.clear();
    bytes = 0;
  }
  return page.empty() ? ok() : visit(page);
}

Result<std::vector<int64_t>> Snapshot::seconds_left(std::span<const int64_t> leases) {
  std::vector<int64_t> seconds;
  for (const int64_t lease : leases) seconds.push_back(lease_seconds_.at(lease));
  return seconds;
}

}  // namespace kvorum::import::etcd

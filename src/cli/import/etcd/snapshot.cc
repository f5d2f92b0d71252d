//   file           := bbolt sha256(bbolt)
//   bucket "key"   := { revision:u64be "_" change:u64be ["t", for a deletion] -> KeyValue }
//   bucket "lease" := { id:u64be -> Lease(1: id, 2: granted seconds, 3: seconds left) }
//   bucket "meta" := { "scheduledCompactRev" | "finishedCompactRev" -> revision, as above; ... }
#include "cli/import/etcd/snapshot.h"

#include <openssl/sha.h>

#include <algorithm>

#include "base/bytes.h"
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
  // A compaction may have removed the last change, if that was a deletion.
  status = read_bucket(*database, "meta", [&](std::string_view name, std::string_view revision) {
    return name.ends_with("CompactRev") ? snapshot.note_revision(revision) : ok();
  });
  if (!status) return tl::unexpected(status.error());
  return snapshot;
}

Status Snapshot::note_revision(std::string_view revision) {
  if (revision.size() != kRevisionBytes) return fail("a revision is malformed");
  revision_ = std::max(revision_, static_cast<int64_t>(get_u64_be(revision.data())));
  return ok();
}

Status Snapshot::add_lease(std::string_view encoded) {
  const auto lease = grpc::MessageView::parse(encoded);
  if (!lease) return tl::unexpected(lease.error());
  // etcd stores the time that is left only if lease checkpoints are enabled.
  const int64_t seconds = lease->number(3) > 0 ? lease->number(3) : lease->number(2);
  const int64_t id = lease->number(1);
  const int64_t granted = std::clamp<int64_t>(lease->number(2), 1, kLeaseSecondsMax);
  leases_[id] = {id, granted, std::clamp<int64_t>(seconds, 1, granted)};
  return ok();
}

Status Snapshot::add_change(std::string_view revision, std::string_view encoded,
                            std::string_view prefix) {
  const bool deleted = revision.size() == kRevisionBytes + 1 && revision.back() == 't';
  if (deleted) revision.remove_suffix(1);
  if (Status noted = note_revision(revision); !noted) return noted;
  auto pair = KeyValue::parse(encoded);
  if (!pair) return tl::unexpected(pair.error());
  // A restored etcd also keeps a key whose lease it does not know.
  if (!leases_.contains(pair->lease)) pair->lease = 0;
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

Result<std::vector<int64_t>> Snapshot::lease_ids() {
  std::vector<int64_t> ids;
  for (const auto& [id, lease] : leases_) ids.push_back(id);
  return ids;
}

Result<std::vector<Lease>> Snapshot::leases(std::span<const int64_t> ids) {
  std::vector<Lease> leases;
  for (const int64_t id : ids) leases.push_back(leases_.at(id));
  return leases;
}

}  // namespace kvorum::import::etcd

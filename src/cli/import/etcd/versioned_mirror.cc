#include "cli/import/etcd/versioned_mirror.h"

#include <algorithm>
#include <utility>

#include "cli/subcommands.h"

namespace kvorum::import::etcd {

namespace {

// All other writes of the cluster wait for a step.
constexpr size_t kStepKeysMax = 2048;

void append_imported(std::string& out, const KeyValue& pair, std::string_view value) {
  kvorum::etcd::ImportedKey{pair.key,     pair.create_revision, pair.revision,
                            pair.version, pair.lease,           value}
      .append_to(out);
}

}  // namespace

Result<uint64_t> VersionedMirror::copy(View& view) {
  uint64_t keys = 0;
  progress_.copying(keys);
  // The old keys stay until the source has proved readable.
  Status status = view.scan([&](Page page) {
    Status copied = keys == 0 ? target_.clear() : ok();
    for (size_t i = 0; copied && i < page.size(); ++i) copied = add(page[i]);
    keys += page.size();
    progress_.copying(keys);
    return copied;
  });
  if (status && keys == 0) status = target_.clear();
  if (status) status = commit(interim_position());
  if (!status) return tl::unexpected(status.error());
  return keys;
}

// If the target has all keys of the view, and as many, then it has no other key.
Status VersionedMirror::verify(View& view) {
  uint64_t keys = 0;
  Status status = view.scan([&](Page page) {
    keys += page.size();
    progress_.show("verifying", fmt::format("{} keys", keys));
    return compare(page);
  });
  if (!status) return status;
  report_.add_compared(keys);
  const uint64_t stored = target_.last_reply().keys;
  if (report_.clean() && stored == keys) return ok();
  return fail("the copy of {} keys differs from etcd's {} keys; start again with --replace", stored,
              keys);
}

Status VersionedMirror::compare(Page page) {
  std::string items;
  for (const KeyValue& pair : page) {
    append_imported(items, pair, kvorum::etcd::value_digest(pair.value));
  }
  Status status = target_.send({.kind = ImportStep::Kind::kCompare, .items = items});
  if (!status) return status;
  for (const uint64_t index : target_.last_reply().differences) {
    if (index >= page.size()) return fail("kvorum has compared a key that it did not get");
    report_.differs(page[index].key, "it is missing in kvorum, or has other fields there");
  }
  return ok();
}

Status VersionedMirror::finish(View& view) {
  const Status finished = copy_leases(view).and_then([&] {
    return target_.send({.kind = ImportStep::Kind::kFinish, .revision = view.revision()});
  });
  if (!finished) return tl::unexpected(finished.error());
  const int64_t revision = target_.last_reply().revision;
  if (revision == view.revision()) {
    cli::report(fmt::format("the etcd port serves revision {}", revision));
  } else {
    cli::report(fmt::format(
        "the etcd port serves revision {} in place of {}, because its revision never goes back; "
        "the keys have kept their revisions, and watchers will list them again",
        revision, view.revision()));
  }
  return ok();
}

Status VersionedMirror::copy_leases(View& view) {
  const auto ids = view.lease_ids();
  if (!ids) return tl::unexpected(ids.error());
  for (std::span<const int64_t> rest = *ids; !rest.empty();) {
    progress_.show("copying leases",
                   fmt::format("{} of {}", ids->size() - rest.size(), ids->size()));
    const auto leases = view.leases(rest.first(std::min(rest.size(), kConcurrentLeasesMax)));
    if (!leases) return tl::unexpected(leases.error());
    rest = rest.subspan(leases->size());
    std::string items;
    for (const Lease& lease : *leases) {
      kvorum::etcd::ImportedLease{lease.id, lease.granted_seconds, lease.seconds_left}.append_to(
          items);
    }
    Status status = target_.send({.kind = ImportStep::Kind::kLeases, .items = items});
    if (!status) return status;
  }
  return ok();
}

// Nobody sees the keys yet, so a step may end within a revision. A resumed import then copies
// again.
Status VersionedMirror::add(const KeyValue& change) {
  if (batch_keys_ >= 2 * kStepKeysMax || batch_.size() >= 2 * kBatchBytesMax) {
    if (Status status = commit(interim_position()); !status) return status;
  }
  append_imported(batch_, change, change.value);
  ++batch_keys_;
  return ok();
}

bool VersionedMirror::full() const {
  return batch_keys_ >= kStepKeysMax || batch_.size() >= kBatchBytesMax;
}

Status VersionedMirror::commit(const std::string& position) {
  const std::string items = std::exchange(batch_, {});
  batch_keys_ = 0;
  return target_.send({.kind = ImportStep::Kind::kKeys, .text = position, .items = items});
}

}  // namespace kvorum::import::etcd

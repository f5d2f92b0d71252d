#include "cli/import/etcd/redis_mirror.h"

#include <algorithm>
#include <utility>

namespace kvorum::import::etcd {

namespace {

// Empty if there is no difference.
std::string_view difference(const KeyValue& wanted, const resp::Value& value,
                            const resp::Value& ttl) {
  if (value.is_null()) return "it is missing in kvorum";
  if (value.is_error()) return value.text;
  if (value.text != wanted.value) return "the values differ";
  return ttl.integer == -1 ? "" : "it has an unexpected TTL in kvorum";
}

}  // namespace

Result<uint64_t> RedisMirror::copy(View& view) {
  uint64_t keys = 0;
  progress_.copying(keys);
  const auto count = [&](Page page) {
    keys += page.size();
    progress_.copying(keys);
    return ok();
  };
  const auto repair = [&](const std::string& key, const KeyValue* wanted, std::string_view) {
    if (wanted == nullptr) return add_outside_history({"DEL", key});
    return add_outside_history({"SET", key, std::string(wanted->value)});
  };
  Status status = compare(view, count, repair);
  if (status) status = commit(interim_position());
  if (!status) return tl::unexpected(status.error());
  return keys;
}

Status RedisMirror::verify(View& view) {
  uint64_t keys = 0;
  const auto count = [&](Page page) {
    keys += page.size();
    progress_.show("verifying", fmt::format("{} keys", keys));
    return ok();
  };
  const auto report = [&](const std::string& key, const KeyValue*, std::string_view how) {
    report_.differs(key, how);
    return ok();
  };
  if (Status status = compare(view, count, report); !status) return status;
  report_.add_compared(keys);
  return ok();
}

Status RedisMirror::finish(View& view) {
  KeysByLease leased;
  const Status scanned = view.scan([&](Page page) {
    for (const KeyValue& pair : page) {
      if (pair.lease != 0) leased[pair.lease].emplace_back(pair.key);
    }
    progress_.show("starting TTLs", fmt::format("{} leases", leased.size()));
    return ok();
  });
  return scanned.and_then([&] { return expire(view, leased); });
}

Status RedisMirror::compare(View& view, const VisitPage& on_page,
                            const OnDifference& on_difference) {
  std::vector<std::string> names;  // sorted
  Status forward = view.scan([&](Page page) {
    for (const KeyValue& pair : page) names.emplace_back(pair.key);
    return compare_page(page, on_difference).and_then([&] { return on_page(page); });
  });
  if (forward) forward = target_.clear_if_replacing();  // an empty view may have no page
  if (!forward) return forward;
  return target_.scan(target_.db(), [&](const std::vector<std::string>& keys) {
    if (Status known = look_up_own(keys); !known) return known;
    for (const std::string& key : keys) {
      if (std::binary_search(names.begin(), names.end(), key) || is_own(key)) continue;
      // An agent may have removed it since the scan, together with its record.
      if (target_.own_keys().may_contain(key)) {
        const auto exists = target_.read({{"EXISTS", key}});
        if (!exists) return Status(tl::unexpected(exists.error()));
        if (exists->front().integer == 0) continue;
      }
      if (Status status = on_difference(key, nullptr, "it exists only in kvorum"); !status) {
        return status;
      }
    }
    return ok();
  });
}

Status RedisMirror::compare_page(Page page, const OnDifference& on_difference) {
  if (Status cleared = target_.clear_if_replacing(); !cleared) return cleared;
  Requests reads;
  for (const KeyValue& pair : page) {
    target_.own_keys().note(pair.key, pair.value);
    reads.push_back({"GET", std::string(pair.key)});
    reads.push_back({"PTTL", std::string(pair.key)});
  }
  const auto replies = target_.read(reads);
  if (!replies) return tl::unexpected(replies.error());
  for (size_t i = 0; i < page.size(); ++i) {
    const std::string_view how = difference(page[i], (*replies)[2 * i], (*replies)[2 * i + 1]);
    if (how.empty() || is_own(page[i].key)) continue;
    Status status = on_difference(std::string(page[i].key), &page[i], how);
    if (!status) return status;
  }
  return ok();
}

Status RedisMirror::look_up_own(const std::vector<std::string>& keys) {
  return target_.db() == 0 ? target_.own_keys().look_up(keys, 0, target_.reader()) : ok();
}

bool RedisMirror::is_own(std::string_view key) const {
  return target_.db() == 0 && target_.own_keys().contains(key);
}

Status RedisMirror::expire(View& view, const KeysByLease& keys) {
  for (auto next = keys.begin(); next != keys.end();) {
    std::vector<int64_t> ids;
    for (; next != keys.end() && ids.size() < kConcurrentLeasesMax; ++next) {
      ids.push_back(next->first);
    }
    const auto leases = view.leases(ids);
    if (!leases) return tl::unexpected(leases.error());
    for (const Lease& lease : *leases) {
      for (const std::string& key : keys.at(lease.id)) {
        Status status = add_outside_history({"EXPIRE", key, std::to_string(lease.seconds_left)});
        if (!status) return status;
      }
    }
  }
  return empty() ? ok() : commit(interim_position());
}

Status RedisMirror::add(const KeyValue& change) {
  const std::string key(change.key);
  queue(change.version == 0 ? Request{"DEL", key} : Request{"SET", key, std::string(change.value)});
  return ok();
}

void RedisMirror::queue(Request request) {
  if (request[1] == kStateKey) return report_.not_copied(kStateKey, "the name is reserved");
  if (target_.db() == 0 && !target_.own_keys().spare(request)) return;
  for (const std::string& argument : request) batch_bytes_ += argument.size();
  batch_.push_back(std::move(request));
}

Status RedisMirror::add_outside_history(Request request) {
  queue(std::move(request));
  return full() ? commit(interim_position()) : ok();
}

bool RedisMirror::full() const {
  return batch_.size() >= kBatchRequestsMax || batch_bytes_ >= kBatchBytesMax;
}

Status RedisMirror::commit(const std::string& position) {
  const Requests requests = std::exchange(batch_, {});
  batch_bytes_ = 0;
  const auto refusals = target_.write(requests, position);
  if (!refusals) return tl::unexpected(refusals.error());
  for (const Refusal& refusal : *refusals) {
    report_.not_copied(requests[refusal.index][1], refusal.error);
  }
  return ok();
}

}  // namespace kvorum::import::etcd

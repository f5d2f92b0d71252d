#include "cli/import/etcd/mirror.h"

#include <algorithm>
#include <utility>

namespace kvorum::import::etcd {

namespace {

constexpr size_t kConcurrentLeasesMax = 100;

// Empty if there is no difference.
std::string_view difference(const KeyValue& wanted, const resp::Value& value,
                            const resp::Value& ttl) {
  if (value.is_null()) return "it is missing in kvorum";
  if (value.is_error()) return value.text;
  if (value.text != wanted.value) return "the values differ";
  return ttl.integer == -1 ? "" : "it has an unexpected TTL in kvorum";
}

}  // namespace

Result<uint64_t> Mirror::copy(View& view) {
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
  if (status) status = commit(interim_position_);
  if (!status) return tl::unexpected(status.error());
  return keys;
}

Status Mirror::verify(View& view) {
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

Status Mirror::start_ttls(View& view) {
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

Status Mirror::compare(View& view, const VisitPage& on_page, const OnDifference& on_difference) {
  std::vector<std::string> names;  // sorted
  Status forward = view.scan([&](Page page) {
    for (const KeyValue& pair : page) names.emplace_back(pair.key);
    return compare_page(page, on_difference).and_then([&] { return on_page(page); });
  });
  if (forward) forward = target_.clear_if_replacing();  // an empty view may have no page
  if (!forward) return forward;
  return target_.scan(target_.db(), [&](const std::vector<std::string>& keys) {
    for (const std::string& key : keys) {
      if (std::binary_search(names.begin(), names.end(), key)) continue;
      if (Status status = on_difference(key, nullptr, "it exists only in kvorum"); !status) {
        return status;
      }
    }
    return ok();
  });
}

Status Mirror::compare_page(Page page, const OnDifference& on_difference) {
  if (Status cleared = target_.clear_if_replacing(); !cleared) return cleared;
  Requests reads;
  for (const KeyValue& pair : page) {
    reads.push_back({"GET", std::string(pair.key)});
    reads.push_back({"PTTL", std::string(pair.key)});
  }
  const auto replies = target_.read(reads);
  if (!replies) return tl::unexpected(replies.error());
  for (size_t i = 0; i < page.size(); ++i) {
    const std::string_view how = difference(page[i], (*replies)[2 * i], (*replies)[2 * i + 1]);
    if (how.empty()) continue;
    Status status = on_difference(std::string(page[i].key), &page[i], how);
    if (!status) return status;
  }
  return ok();
}

Status Mirror::expire(View& view, const KeysByLease& keys) {
  for (auto next = keys.begin(); next != keys.end();) {
    std::vector<int64_t> leases;
    for (; next != keys.end() && leases.size() < kConcurrentLeasesMax; ++next) {
      leases.push_back(next->first);
    }
    const auto seconds = view.seconds_left(leases);
    if (!seconds) return tl::unexpected(seconds.error());
    for (size_t i = 0; i < leases.size(); ++i) {
      for (const std::string& key : keys.at(leases[i])) {
        Status status = add_outside_history({"EXPIRE", key, std::to_string((*seconds)[i])});
        if (!status) return status;
      }
    }
  }
  return empty() ? ok() : commit(interim_position_);
}

void Mirror::add(Request request) {
  if (request[1] == kStateKey) return report_.not_copied(kStateKey, "the name is reserved");
  for (const std::string& argument : request) batch_bytes_ += argument.size();
  batch_.push_back(std::move(request));
}

Status Mirror::add_outside_history(Request request) {
  add(std::move(request));
  return full() ? commit(interim_position_) : ok();
}

bool Mirror::full() const {
  return batch_.size() >= kBatchRequestsMax || batch_bytes_ >= kBatchBytesMax;
}

Status Mirror::commit(const std::string& position) {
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

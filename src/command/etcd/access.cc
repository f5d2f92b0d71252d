#include "command/etcd/access.h"

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "base/key_selection.h"
#include "command/acl/permissions.h"
#include "command/etcd/etcd_commands.h"
#include "etcd/commands.h"
#include "state/mvcc/leases.h"

namespace kvorum::command::mvcc {

namespace {

// The keys to which patterns give one kind of access.
class PermittedRanges {
 public:
  PermittedRanges(const acl::Patterns& patterns, acl::Access access)
      : patterns_(patterns), access_(access) {}

  bool cover(etcd::KeyRange range) {
    if (range.is_single()) return patterns_.allow(range.key, access_);
    if (!intervals_) find_intervals();
    std::string_view uncovered = range.key;
    for (const auto& [first, end] : *intervals_) {
      if (first > uncovered) break;
      if (end.empty()) return true;
      uncovered = std::max<std::string_view>(uncovered, end);
    }
    return !range.contains(uncovered);
  }

 private:
  // Only names and prefixes are intervals. Other patterns leave gaps everywhere.
  void find_intervals() {
    intervals_.emplace();
    for (const acl::Pattern& pattern : patterns_.some) {
      if ((pattern.access & access_) == 0) continue;
      const LiteralPrefix prefix = literal_prefix(pattern.text);
      if (!prefix.is_literal() && !prefix.is_prefix()) continue;
      intervals_->push_back(KeySelection::of_glob(pattern.text).bounds());
    }
    std::ranges::sort(*intervals_, {}, &KeyBounds::from);
  }

  const acl::Patterns& patterns_;
  const acl::Access access_;
  std::optional<std::vector<KeyBounds>> intervals_;  // most requests name single keys
};

class RequestCheck {
 public:
  explicit RequestCheck(const acl::Patterns& allowed)
      : readable_(allowed, acl::kMayRead), writable_(allowed, acl::kMayWrite) {}

  bool allows_command(std::string_view name, std::string_view argument) {
    static constexpr std::string_view kWithoutKeys[] = {
        etcd::kGrant,  etcd::kRevoke,  etcd::kKeepAlive, etcd::kTimeToLive,
        etcd::kLeases, etcd::kMembers, etcd::kSummary};
    if (name == etcd::kQuickRange || name == etcd::kLongRange) {
      return allows<etcd::RangeRequest>(argument);
    }
    if (name == etcd::kTxn || name == etcd::kQuickReadTxn || name == etcd::kLongReadTxn) {
      return allows<etcd::TxnRequest>(argument);
    }
    if (name == etcd::kPut) return allows<etcd::PutRequest>(argument);
    if (name == etcd::kDeleteRange) return allows<etcd::DeleteRequest>(argument);
    if (name != etcd::kMayWatch) return std::ranges::count(kWithoutKeys, name) > 0;
    const std::optional<etcd::WatchedRanges> watched = etcd::WatchedRanges::decode(argument);
    return watched && std::ranges::all_of(watched->ranges,
                                          [this](etcd::KeyRange range) { return may_read(range); });
  }
  std::string_view last_key() const { return last_key_; }

  bool operator()(std::monostate) { return true; }
  bool operator()(const etcd::RangeRequest& request) { return may_read(request.range); }
  bool operator()(const etcd::PutRequest& put) { return may_write({put.key, {}}, put.prev_kv); }
  bool operator()(const etcd::DeleteRequest& removal) {
    return may_write(removal.range, removal.prev_kv);
  }
  bool operator()(const etcd::TxnRequest& txn) {
    const auto allows_op = [this](const etcd::Op& op) { return std::visit(*this, op.request); };
    return std::ranges::all_of(txn.compares,
                               [this](const auto& compare) { return may_read(compare.range); }) &&
           std::ranges::all_of(txn.success, allows_op) &&
           std::ranges::all_of(txn.failure, allows_op);
  }

 private:
  // A malformed request passes, because its handler refuses it.
  template <class Request>
  bool allows(std::string_view argument) {
    const etcd::Checked<Request> request = etcd::decode<Request>(argument);
    return !request || (*this)(*request);
  }
  bool may_read(etcd::KeyRange range) {
    last_key_ = range.key;
    return readable_.cover(range);
  }
  bool may_write(etcd::KeyRange range, bool also_reads) {
    last_key_ = range.key;
    return writable_.cover(range) && (!also_reads || may_read(range));
  }

  PermittedRanges readable_;
  PermittedRanges writable_;
  std::string_view last_key_ = "*";
};

bool may_use_first_leased_keys(Reader& reader, int64_t lease, acl::Access access, uint64_t keys) {
  // No rule names this database, so only selectors for all databases count.
  constexpr uint32_t kOwnDatabase = UINT32_MAX;
  const acl::User* user = reader.body().keys().script().user;
  if (user == nullptr) return true;
  const std::span<const CommandSpec> rows = etcd_commands();
  const CommandSpec& row = *std::ranges::find(
      rows, access == acl::kMayRead ? etcd::kLongRange : etcd::kRevoke, &CommandSpec::name);
  const acl::Patterns allowed = acl::keys_allowed_with(*user, row, access, kOwnDatabase);
  if (allowed.all) return true;
  bool is_allowed = true;
  const Joined prefix = lease_key(lease);
  reader.body().for_each(kLeasedKeys, prefix, [&](std::string_view name, std::string_view) {
    if (!name.starts_with(prefix.view())) return false;
    is_allowed = allowed.allow(name.substr(prefix.view().size()), access);
    return is_allowed && --keys > 0;
  });
  return is_allowed;
}

}  // namespace

std::optional<std::string> denied_key(const acl::Patterns& allowed, const CommandSpec& spec,
                                      std::string_view argument) {
  if (allowed.contain("*", is_write(spec) ? acl::kMayBoth : acl::kMayRead)) return std::nullopt;
  RequestCheck check(allowed);
  if (check.allows_command(spec.name, argument)) return std::nullopt;
  return std::string(check.last_key());
}

bool may_use_leased_keys(Reader& reader, int64_t lease, acl::Access access) {
  return may_use_first_leased_keys(reader, lease, access, UINT64_MAX);
}

bool may_share_lease(Reader& reader, int64_t lease) {
  return may_use_first_leased_keys(reader, lease, acl::kMayWrite, 1);
}

}  // namespace kvorum::command::mvcc

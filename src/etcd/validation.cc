#include "etcd/validation.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <set>

namespace kvorum::etcd {

namespace {

constexpr int64_t kLeaseTtlMaxSeconds = 9'000'000'000;

std::optional<Fault> fault_of_ops(const TxnRequest& txn, size_t ops_max);

std::optional<Fault> fault_of_op(const Op& op, size_t ops_max) {
  if (const auto* range = std::get_if<RangeRequest>(&op.request)) return fault_of(*range);
  if (const auto* put = std::get_if<PutRequest>(&op.request)) return fault_of(*put);
  if (const auto* removal = std::get_if<DeleteRequest>(&op.request)) return fault_of(*removal);
  if (const auto* txn = std::get_if<TxnRequest>(&op.request)) return fault_of_ops(*txn, ops_max);
  return Fault::kKeyNotFound;
}

// A nested transaction may have what the longest list of its parent has left over.
std::optional<Fault> fault_of_ops(const TxnRequest& txn, size_t ops_max) {
  const size_t ops = std::max({txn.compares.size(), txn.success.size(), txn.failure.size()});
  if (ops > ops_max) return Fault::kTooManyOps;
  for (const Compare& compare : txn.compares) {
    if (compare.range.key.empty()) return Fault::kEmptyKey;
  }
  for (const std::vector<Op>* branch : {&txn.success, &txn.failure}) {
    for (const Op& op : *branch) {
      if (const auto fault = fault_of_op(op, ops_max - ops)) return fault;
    }
  }
  return std::nullopt;
}

// The keys that a branch may write, with those of the transactions in it.
class WrittenKeys {
 public:
  // False if the branch may write a key twice.
  bool collect(const std::vector<Op>& branch) {
    for (const Op& op : branch) {
      if (const auto* removal = std::get_if<DeleteRequest>(&op.request)) add(removal->range);
    }
    const auto adds_txn = [this](const Op& op) {
      const auto* txn = std::get_if<TxnRequest>(&op.request);
      return txn == nullptr || add_nested(*txn);
    };
    const auto adds_put = [this](const Op& op) {
      const auto* put = std::get_if<PutRequest>(&op.request);
      return put == nullptr || add_put(put->key);
    };
    return std::ranges::all_of(branch, adds_txn) && std::ranges::all_of(branch, adds_put);
  }

 private:
  bool add_nested(const TxnRequest& txn) {
    WrittenKeys success;
    WrittenKeys failure;
    if (!success.collect(txn.success) || !failure.collect(txn.failure)) return false;
    success.puts_.merge(failure.puts_);  // only one of the branches runs
    for (const std::string_view key : success.puts_) {
      if (!add_put(key)) return false;
    }
    for (WrittenKeys* branch : {&success, &failure}) {
      deleted_keys_.merge(branch->deleted_keys_);
      for (const auto& [key, end] : branch->deleted_ranges_) add({key, end});
    }
    return true;
  }

  bool add_put(std::string_view key) {
    const auto after = deleted_ranges_.upper_bound(key);
    const bool in_range = after != deleted_ranges_.begin() && key < std::prev(after)->second;
    return !in_range && !deleted_keys_.contains(key) && puts_.insert(key).second;
  }

  // etcd takes a range without an end for an empty one here, so programs may rely on that.
  void add(KeyRange range) {
    if (range.is_single()) return void(deleted_keys_.insert(range.key));
    if (range.end <= range.key) return;
    auto at = deleted_ranges_.upper_bound(range.key);
    if (at != deleted_ranges_.begin() && std::prev(at)->second >= range.key) --at;
    for (; at != deleted_ranges_.end() && at->first <= range.end; at = deleted_ranges_.erase(at)) {
      range = {std::min(range.key, at->first), std::max(range.end, at->second)};
    }
    deleted_ranges_.emplace(range.key, range.end);
  }

  std::set<std::string_view> puts_;
  std::set<std::string_view> deleted_keys_;
  std::map<std::string_view, std::string_view> deleted_ranges_;  // they do not overlap
};

bool may_write_twice(const std::vector<Op>& branch) {
  if (branch.size() == 1 && !std::holds_alternative<TxnRequest>(branch[0].request)) return false;
  return !WrittenKeys().collect(branch);
}

}  // namespace

std::optional<Fault> fault_of(const RangeRequest& request) {
  using Order = RangeRequest::Order;
  using Target = RangeRequest::Target;
  if (request.range.key.empty()) return Fault::kEmptyKey;
  if (request.order < Order::kNone || request.order > Order::kDescend ||
      request.target < Target::kKey || request.target > Target::kValue) {
    return Fault::kInvalidSort;
  }
  return std::nullopt;
}

std::optional<Fault> fault_of(const PutRequest& request) {
  if (request.key.empty()) return Fault::kEmptyKey;
  if (request.ignore_value && !request.value.empty()) return Fault::kValueProvided;
  if (request.ignore_lease && request.lease != 0) return Fault::kLeaseProvided;
  return std::nullopt;
}

std::optional<Fault> fault_of(const DeleteRequest& request) {
  return request.range.key.empty() ? std::optional(Fault::kEmptyKey) : std::nullopt;
}

std::optional<Fault> fault_of(const TxnRequest& request) {
  if (const auto fault = fault_of_ops(request, kTxnOpsMax)) return fault;
  if (may_write_twice(request.success) || may_write_twice(request.failure)) {
    return Fault::kDuplicateKey;
  }
  return std::nullopt;
}

std::optional<Fault> fault_of(const GrantRequest& request) {
  return request.ttl_s > kLeaseTtlMaxSeconds ? std::optional(Fault::kLeaseTooLong) : std::nullopt;
}

}  // namespace kvorum::etcd

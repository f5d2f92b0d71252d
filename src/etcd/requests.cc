#include "etcd/requests.h"

#include <type_traits>

#include "etcd/schema.h"
#include "etcd/validation.h"
#include "grpc/protobuf.h"

namespace kvorum::etcd {

namespace {

using grpc::Field;

// Of a transaction and all that are nested in it. Each takes far more memory than its encoding.
constexpr size_t kNestedOpsMax = 1 << 16;

// These fail if the field has another type.
bool take(const Field& field, std::string_view& into) {
  into = field.bytes;
  return field.wire == Field::Wire::kBytes;
}
template <class Number>
bool take(const Field& field, Number& into) {
  into = static_cast<Number>(field.number);
  return field.wire == Field::Wire::kNumber;
}

// The members are in the order of the table's fields. Unknown fields are skipped.
template <const schema::Message& table, class... Members>
bool read_fields(std::string_view message, Members&... members) {
  static_assert(table.fields.size() == sizeof...(members));
  return grpc::for_each_field(message, [&](const Field& field) {
    size_t row = 0;
    return ((table.fields[row++].tag != field.tag || take(field, members)) && ...);
  });
}

bool read(std::string_view message, RangeRequest& r) {
  return read_fields<schema::kRangeRequest>(
      message, r.range.key, r.range.end, r.limit, r.revision, r.order, r.target, r.serializable,
      r.keys_only, r.count_only, r.min_mod, r.max_mod, r.min_create, r.max_create);
}
bool read(std::string_view message, PutRequest& r) {
  return read_fields<schema::kPutRequest>(message, r.key, r.value, r.lease, r.prev_kv,
                                          r.ignore_value, r.ignore_lease);
}
bool read(std::string_view message, DeleteRequest& r) {
  return read_fields<schema::kDeleteRequest>(message, r.range.key, r.range.end, r.prev_kv);
}
bool read(std::string_view message, CompactRequest& r) {
  return read_fields<schema::kCompactRequest>(message, r.revision, r.physical);
}
bool read(std::string_view message, GrantRequest& r) {
  return read_fields<schema::kGrantRequest>(message, r.ttl_s, r.id);
}
bool read(std::string_view message, LeaseRequest& r) {
  return read_fields<schema::kLeaseId>(message, r.id);
}
bool read(std::string_view message, TimeToLiveRequest& r) {
  return read_fields<schema::kTimeToLiveRequest>(message, r.id, r.keys);
}
bool read(std::string_view message, MemberListRequest& r) {
  return read_fields<schema::kMemberListRequest>(message, r.linearizable);
}
bool read(std::string_view message, AlarmRequest& r) {
  int64_t member = 0;
  return read_fields<schema::kAlarmRequest>(message, r.action, member, r.type);
}
bool read(std::string_view message, AuthenticateRequest& r) {
  return read_fields<schema::kAuthenticateRequest>(message, r.name, r.password);
}
bool read(std::string_view message, MoveLeaderRequest& r) {
  return read_fields<schema::kMoveLeaderRequest>(message, r.target);
}
bool read(std::string_view message, EmptyRequest&) {
  return grpc::for_each_field(message, [](const Field&) { return true; });
}

// The operand is a oneof, with a field for each target. One of another target counts as zero.
bool read(std::string_view message, Compare& compare) {
  constexpr uint32_t kResult = schema::kCompare.tag("result");
  constexpr uint32_t kTarget = schema::kCompare.tag("target");
  constexpr uint32_t kKey = schema::kCompare.tag("key");
  constexpr uint32_t kFirstOperand = schema::kCompare.tag("version");
  constexpr uint32_t kValue = schema::kCompare.tag("value");
  constexpr uint32_t kLastOperand = schema::kCompare.tag("lease");
  constexpr uint32_t kRangeEnd = schema::kCompare.tag("range_end");
  Field operand;
  const bool ok = grpc::for_each_field(message, [&](const Field& field) {
    if (field.tag == kResult) return take(field, compare.result);
    if (field.tag == kTarget) return take(field, compare.target);
    if (field.tag == kKey) return take(field, compare.range.key);
    if (field.tag == kRangeEnd) return take(field, compare.range.end);
    if (field.tag > kLastOperand) return true;
    operand = field;
    return field.wire == (field.tag == kValue ? Field::Wire::kBytes : Field::Wire::kNumber);
  });
  if (int64_t{operand.tag} - kFirstOperand == static_cast<int64_t>(compare.target)) {
    compare.number = operand.number;
    compare.value = operand.bytes;
  }
  return ok;
}

// Stops as soon as a transaction is certain to be too large, which bounds its stack and memory.
class TxnReader {
 public:
  bool read_txn(std::string_view message, TxnRequest& txn, size_t depth) {
    constexpr uint32_t kCompare = schema::kTxnRequest.tag("compare");
    constexpr uint32_t kSuccess = schema::kTxnRequest.tag("success");
    constexpr uint32_t kFailure = schema::kTxnRequest.tag("failure");
    return grpc::for_each_field(message, [&](const Field& field) {
      if (field.tag > kFailure) return true;
      if (field.wire != Field::Wire::kBytes) return false;
      is_too_large_ = depth > kTxnOpsMax || ++ops_ > kNestedOpsMax;
      if (is_too_large_) return false;
      if (field.tag == kCompare) return read(field.bytes, txn.compares.emplace_back());
      std::vector<Op>& branch = field.tag == kSuccess ? txn.success : txn.failure;
      return read_op(field.bytes, branch.emplace_back(), depth);
    });
  }
  bool is_too_large() const { return is_too_large_; }

 private:
  bool read_op(std::string_view message, Op& op, size_t depth) {
    constexpr uint32_t kRange = schema::kRequestOp.tag("request_range");
    constexpr uint32_t kPut = schema::kRequestOp.tag("request_put");
    constexpr uint32_t kDeleteRange = schema::kRequestOp.tag("request_delete_range");
    constexpr uint32_t kTxn = schema::kRequestOp.tag("request_txn");
    return grpc::for_each_field(message, [&](const Field& field) {
      if (field.tag > kTxn) return true;
      if (field.wire != Field::Wire::kBytes) return false;
      if (field.tag == kRange) return read(field.bytes, op.request.emplace<RangeRequest>());
      if (field.tag == kPut) return read(field.bytes, op.request.emplace<PutRequest>());
      if (field.tag == kDeleteRange) {
        return read(field.bytes, op.request.emplace<DeleteRequest>());
      }
      return read_txn(field.bytes, op.request.emplace<TxnRequest>(), depth + 1);
    });
  }

  size_t ops_ = 0;
  bool is_too_large_ = false;
};

// The repeated field `filters`, packed or not.
struct WatchFilters {
  WatchRequest& request;

  void add(int64_t filter) const {
    request.no_put |= filter == 0;
    request.no_delete |= filter == 1;
  }
  friend bool take(const Field& field, WatchFilters& filters) {
    if (field.wire == Field::Wire::kBytes) {
      return grpc::for_each_packed(field.bytes, [&](int64_t filter) { filters.add(filter); });
    }
    filters.add(field.number);
    return field.wire == Field::Wire::kNumber;
  }
};

bool read(std::string_view message, WatchRequest& r) {
  using Kind = WatchRequest::Kind;
  constexpr uint32_t kCreate = schema::kWatchRequest.tag("create_request");
  constexpr uint32_t kCancel = schema::kWatchRequest.tag("cancel_request");
  constexpr uint32_t kProgress = schema::kWatchRequest.tag("progress_request");
  return grpc::for_each_field(message, [&r](const Field& field) {
    if (field.tag > kProgress) return true;
    if (field.wire != Field::Wire::kBytes) return false;
    r = {};
    r.kind = field.tag == kCreate   ? Kind::kCreate
             : field.tag == kCancel ? Kind::kCancel
                                    : Kind::kProgress;
    if (r.kind == Kind::kCancel) return read_fields<schema::kWatchCancelRequest>(field.bytes, r.id);
    if (EmptyRequest nothing; r.kind == Kind::kProgress) return read(field.bytes, nothing);
    WatchFilters filters{r};
    return read_fields<schema::kWatchCreateRequest>(field.bytes, r.range.key, r.range.end,
                                                    r.start_revision, r.progress_notify, filters,
                                                    r.prev_kv, r.id, r.fragment);
  });
}

struct TraitsCollector {
  void operator()(std::monostate) {}
  void operator()(const RangeRequest& range) {
    (range.serializable ? allows_stale : needs_current) = true;
    traits.is_brief &= range.range.is_single() && range.revision == 0;
  }
  void operator()(const PutRequest& put) {
    traits.writes = true;
    traits.is_brief &= !put.ignore_value;
  }
  void operator()(const DeleteRequest& removal) {
    traits.writes = true;
    traits.is_brief &= removal.range.is_single();
  }
  void operator()(const TxnRequest& txn) {
    for (const Compare& compare : txn.compares) traits.is_brief &= compare.range.is_single();
    for (const Op& op : txn.success) std::visit(*this, op.request);
    for (const Op& op : txn.failure) std::visit(*this, op.request);
  }

  TxnTraits traits;
  bool allows_stale = false;
  bool needs_current = false;
};

}  // namespace

template <class Request>
Checked<Request> decode(std::string_view message) {
  Request request;
  if constexpr (std::is_same_v<Request, TxnRequest>) {
    if (TxnReader reader; !reader.read_txn(message, request, 0)) {
      return tl::unexpected(reader.is_too_large() ? Fault::kTooManyOps : Fault::kMalformed);
    }
  } else if (!read(message, request)) {
    return tl::unexpected(Fault::kMalformed);
  }
  if constexpr (requires { fault_of(request); }) {
    if (const std::optional<Fault> fault = fault_of(request)) return tl::unexpected(*fault);
  }
  return request;
}

template Checked<RangeRequest> decode(std::string_view);
template Checked<PutRequest> decode(std::string_view);
template Checked<DeleteRequest> decode(std::string_view);
template Checked<TxnRequest> decode(std::string_view);
template Checked<CompactRequest> decode(std::string_view);
template Checked<GrantRequest> decode(std::string_view);
template Checked<LeaseRequest> decode(std::string_view);
template Checked<TimeToLiveRequest> decode(std::string_view);
template Checked<MemberListRequest> decode(std::string_view);
template Checked<AlarmRequest> decode(std::string_view);
template Checked<AuthenticateRequest> decode(std::string_view);
template Checked<MoveLeaderRequest> decode(std::string_view);
template Checked<EmptyRequest> decode(std::string_view);
template Checked<WatchRequest> decode(std::string_view);

// A transaction with nothing but compares has not asked for stale data.
TxnTraits traits_of(const TxnRequest& request) {
  TraitsCollector collector;
  collector(request);
  collector.traits.serializable =
      collector.allows_stale && !collector.needs_current && !collector.traits.writes;
  return collector.traits;
}

}  // namespace kvorum::etcd

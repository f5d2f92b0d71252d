// The calls of etcd's service KV.

#include <algorithm>
#include <compare>
#include <string>
#include <vector>

#include "command/etcd/access.h"
#include "command/etcd/handlers.h"
#include "state/mvcc/compaction.h"
#include "state/mvcc/leases.h"

namespace kvorum::command::mvcc {

namespace {

using etcd::Compare;
using etcd::Fault;
using etcd::Op;
using etcd::TxnRequest;

// How long compacted changes stay for the responses and watches that are under way. A client that
// asks for a physical compaction waits for their removal.
constexpr UnixMillis kRemovalDelayMs = 10'000;
constexpr UnixMillis kPhysicalRemovalDelayMs = 250;

// Thousands of nested operations could each pass all keys, and hold up the node for hours.
uint64_t txn_rows_max(const Reader& reader) {
  constexpr uint64_t kPassesMax = 8;
  constexpr uint64_t kRowsMin = 1 << 21;
  return kRowsMin + kPassesMax * reader.state().keys;
}

Outcome check_revision(const Reader& reader, int64_t revision) {
  if (revision > reader.revision()) return Fault::kFutureRevision;
  return revision < reader.state().floor ? Outcome(Fault::kCompacted) : std::nullopt;
}

Outcome check_lease(Reader& reader, const etcd::PutRequest& put) {
  if (put.lease == 0) return std::nullopt;
  if (!find_lease(reader.body().keys(), put.lease)) return Fault::kLeaseNotFound;
  return may_share_lease(reader, put.lease) ? std::nullopt : Outcome(Fault::kDenied);
}

bool lacks_key(Reader& reader, const etcd::PutRequest& put) {
  return (put.ignore_value || put.ignore_lease) && !reader.find(put.key);
}

void apply_put(Writer& writer, const etcd::PutRequest& put, Responder& out) {
  const std::optional<Record> old = writer.find(put.key);
  if (old && put.prev_kv) out.add(etcd::field::put::kPrevKv, etcd::Form::kKeyValue, put.key, *old);
  const int64_t lease = old && put.ignore_lease ? old->lease : put.lease;
  if (!old || !put.ignore_value) return writer.put(put.key, old, put.value, lease);
  writer.put(put.key, old, std::string(writer.value(*old).value_or("")), lease);
}

void apply_delete(Writer& writer, const etcd::DeleteRequest& request, Responder& out) {
  namespace field = etcd::field::delete_range;
  if (request.prev_kv && out.is_wanted()) {
    writer.for_each(request.range, writer.revision(), Reader::Direction::kAscending,
                    [&out](std::string_view key, const Record& record) {
                      out.add(field::kPrevKvs, etcd::Form::kKeyValue, key, record);
                      return out.is_wanted();
                    });
  }
  out.fields().number(field::kDeleted, static_cast<int64_t>(writer.remove(request.range)));
}

bool holds_for(Reader& reader, const Compare& compare, const Record& record) {
  using Target = Compare::Target;
  constexpr uint64_t kComparedBytesPerRow = 4096;
  std::strong_ordering order = std::strong_ordering::equal;
  if (compare.target == Target::kVersion) order = record.version <=> compare.number;
  if (compare.target == Target::kCreate) order = record.create_revision <=> compare.number;
  if (compare.target == Target::kMod) order = record.revision() <=> compare.number;
  if (compare.target == Target::kLease) order = record.lease <=> compare.number;
  if (compare.target == Target::kValue &&
      reader.visit_rows(record.value_bytes / kComparedBytesPerRow)) {
    order = reader.value(record).value_or("") <=> compare.value;
  }
  switch (compare.result) {
    case Compare::Result::kEqual:
      return std::is_eq(order);
    case Compare::Result::kGreater:
      return std::is_gt(order);
    case Compare::Result::kLess:
      return std::is_lt(order);
    case Compare::Result::kNotEqual:
      return std::is_neq(order);
  }
  return true;
}

// It must hold for each key. A missing key compares as zeros, but has no value.
bool holds(Reader& reader, const Compare& compare) {
  std::optional<bool> result;
  reader.for_each(compare.range, reader.revision(), Reader::Direction::kAscending,
                  [&](std::string_view, const Record& record) {
                    return *(result = holds_for(reader, compare, record));
                  });
  if (result) return *result;
  return compare.target != Compare::Target::kValue && holds_for(reader, compare, Record());
}

// All compares, also nested ones, see the state before the transaction. So the branches are chosen
// and checked first, and then nothing can fail.
class TxnRun {
 public:
  // `writer` is null for a transaction that only reads.
  TxnRun(Reader& reader, Writer* writer, Responder& out)
      : reader_(reader), writer_(writer), out_(out) {}

  Outcome run(const TxnRequest& txn) {
    if (!within_limit([&] { choose(txn); })) return Fault::kTakesLong;
    if (put_fault_ || range_fault_) return put_fault_ ? put_fault_ : range_fault_;
    apply(txn);
    return std::nullopt;
  }

 private:
  // False if `read` has ended early. A transaction that only reads has its limit throughout.
  bool within_limit(FunctionRef<void()> read) {
    if (writer_ != nullptr) reader_.limit_rows(rows_left_);
    read();
    const bool is_whole = !reader_.is_exhausted();
    rows_left_ = reader_.rows_left();
    if (writer_ != nullptr) reader_.limit_rows(std::nullopt);
    return is_whole;
  }

  void choose(const TxnRequest& txn) {
    const bool succeeds = std::ranges::all_of(
        txn.compares, [this](const Compare& compare) { return holds(reader_, compare); });
    path_.push_back(succeeds);
    for (const Op& op : succeeds ? txn.success : txn.failure) {
      if (const auto* nested = std::get_if<TxnRequest>(&op.request)) choose(*nested);
      const auto* put = std::get_if<etcd::PutRequest>(&op.request);
      if (put != nullptr && !put_fault_) {
        put_fault_ = check_lease(reader_, *put);
        if (lacks_key(reader_, *put)) put_fault_ = Fault::kKeyNotFound;
      }
      const auto* range = std::get_if<etcd::RangeRequest>(&op.request);
      if (range != nullptr && range->revision != 0 && !range_fault_) {
        range_fault_ = check_revision(reader_, range->revision);
      }
    }
  }

  void apply(const TxnRequest& txn) {
    const bool succeeds = path_[applied_++];
    out_.fields().flag(etcd::field::txn::kSucceeded, succeeds);
    for (const Op& op : succeeds ? txn.success : txn.failure) {
      const etcd::Body::Mark begin = out_.body().mark();
      const uint32_t tag = apply_op(op);
      if (!out_.is_wanted()) continue;
      std::string header;
      etcd::Header{.revision = tag == etcd::field::op::kTxn ? 0 : reader_.revision()}.append_to(
          header);
      out_.body().nest(begin, tag, header);
      out_.body().nest(begin, etcd::field::txn::kResponses);
    }
  }

  // Returns the field of its response.
  uint32_t apply_op(const Op& op) {
    if (const auto* range = std::get_if<etcd::RangeRequest>(&op.request)) {
      if (!within_limit([&] { respond_to_range(reader_, *range, out_); })) out_.give_up();
      return etcd::field::op::kRange;
    }
    if (const auto* put = std::get_if<etcd::PutRequest>(&op.request)) {
      apply_put(*writer_, *put, out_);
      return etcd::field::op::kPut;
    }
    if (const auto* removal = std::get_if<etcd::DeleteRequest>(&op.request)) {
      apply_delete(*writer_, *removal, out_);
      return etcd::field::op::kDeleteRange;
    }
    apply(std::get<TxnRequest>(op.request));
    return etcd::field::op::kTxn;
  }

  Reader& reader_;
  Writer* const writer_;
  Responder& out_;
  std::vector<bool> path_;  // whether each transaction succeeds, in the order of execution
  size_t applied_ = 0;
  uint64_t rows_left_ = txn_rows_max(reader_);
  Outcome put_fault_;  // it is reported before one of a range
  Outcome range_fault_;
};

}  // namespace

Outcome run_range(Reader& reader, const etcd::RangeRequest& request, Responder& out) {
  const Outcome fault = request.revision > 0 ? check_revision(reader, request.revision) : Outcome();
  if (!fault) respond_to_range(reader, request, out);
  return fault;
}

Outcome run_put(Writer& writer, const etcd::PutRequest& request, Responder& out) {
  if (const Outcome fault = check_lease(writer, request)) return fault;
  if (lacks_key(writer, request)) return Fault::kKeyNotFound;
  apply_put(writer, request, out);
  return std::nullopt;
}

Outcome run_delete(Writer& writer, const etcd::DeleteRequest& request, Responder& out) {
  apply_delete(writer, request, out);
  return std::nullopt;
}

Outcome run_read_txn(Reader& reader, const TxnRequest& request, Responder& out) {
  if (etcd::traits_of(request).writes) return Fault::kMalformed;
  reader.limit_rows(std::min(txn_rows_max(reader), reader.rows_left()));
  return TxnRun(reader, nullptr, out).run(request);
}

Outcome run_txn(Writer& writer, const TxnRequest& request, Responder& out) {
  return TxnRun(writer, &writer, out).run(request);
}

Outcome run_compact(Writer& writer, const etcd::CompactRequest& request, Responder&) {
  if (request.revision <= writer.state().floor) return Fault::kCompacted;
  if (request.revision > writer.revision()) return Fault::kFutureRevision;
  compact(writer.body().keys(), request.revision,
          request.physical ? kPhysicalRemovalDelayMs : kRemovalDelayMs);
  return std::nullopt;
}

}  // namespace kvorum::command::mvcc

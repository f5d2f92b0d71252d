#include "tests/sim/etcd/model.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "etcd/messages.h"
#include "grpc/protobuf.h"
#include "resp/reply_parser.h"

namespace kvorum::sim {

namespace {

constexpr uint32_t kRevisionInHeader = 3;

int64_t number_in_message(std::string_view message, uint32_t tag) {
  int64_t number = 0;
  const bool is_valid = grpc::for_each_field(message, [&](const grpc::Field& field) {
    if (field.tag == tag) number = field.number;
    return true;
  });
  CHECK(is_valid, "a response of etcd is malformed");
  return number;
}

std::vector<std::string> etcd_keys_in(const EtcdKeys& keys, const EtcdRange& range) {
  std::vector<std::string> found;
  for (const auto& [key, entry] : keys) {
    if (range.contains(key)) found.push_back(key);
  }
  return found;
}

// The operations of one request. Each returns the fields of its response, in the node's order.
struct EtcdExecution {
  std::string run(const EtcdOp& op) {
    if (op.kind == EtcdOp::Kind::kRange) return range(op);
    return op.kind == EtcdOp::Kind::kPut ? put(op) : remove(op);
  }

  std::string range(const EtcdOp& op) const {
    namespace field = etcd::field::range;
    std::vector<std::string> found = etcd_keys_in(keys, op.range);
    const auto count = static_cast<int64_t>(found.size());
    const bool has_more = op.limit > 0 && count > op.limit;
    if (op.descends) std::reverse(found.begin(), found.end());
    if (has_more) found.resize(static_cast<size_t>(op.limit));
    if (op.count_only) found.clear();
    std::string fields;
    grpc::MessageWriter out(fields);
    for (const std::string& key : found) out.nested(field::kKvs, keys.at(key).encode(key));
    out.flag(field::kMore, has_more).number(field::kCount, count);
    return fields;
  }

  std::string put(const EtcdOp& op) {
    const std::string& key = op.range.key;
    std::string fields;
    if (op.prev_kv && keys.contains(key)) {
      grpc::MessageWriter(fields).nested(etcd::field::put::kPrevKv, keys.at(key).encode(key));
    }
    change({key, op.value, op.lease});
    return fields;
  }

  std::string remove(const EtcdOp& op) {
    namespace field = etcd::field::delete_range;
    const std::vector<std::string> found = etcd_keys_in(keys, op.range);
    std::string fields;
    grpc::MessageWriter out(fields);
    for (const std::string& key : found) {
      if (op.prev_kv) out.nested(field::kPrevKvs, keys.at(key).encode(key));
      change({key});
    }
    out.number(field::kDeleted, static_cast<int64_t>(found.size()));
    return fields;
  }

  std::string run_in_txn(const EtcdOp& op) {
    const std::string fields = run(op);
    std::string header;
    grpc::MessageWriter(header).number(kRevisionInHeader, before + (changes.empty() ? 0 : 1));
    std::string response;
    grpc::MessageWriter(response).nested(etcd::field::kHeader, header);
    std::string wrapped;
    grpc::MessageWriter(wrapped).nested(static_cast<uint32_t>(op.kind), response + fields);
    return wrapped;
  }

  void change(EtcdChange made) { changes.emplace_back(std::move(made)).apply_to(keys, before + 1); }

  EtcdKeys keys;
  int64_t before = 0;  // the revision
  EtcdChanges changes = {};
};

}  // namespace

std::string EtcdEntry::encode(std::string_view key) const {
  std::string bytes;
  grpc::MessageWriter out(bytes);
  out.bytes(1, key).number(2, create_revision).number(3, mod_revision).number(4, version);
  out.bytes(5, value).number(6, lease);
  return bytes;
}

void EtcdChange::apply_to(EtcdKeys& keys, int64_t revision) const {
  if (!value) {
    keys.erase(key);
    return;
  }
  EtcdEntry& entry = keys[key];
  entry = {*value, lease, entry.version == 0 ? revision : entry.create_revision, revision,
           entry.version + 1};
}

std::string EtcdOp::encode() const {
  std::string bytes;
  grpc::MessageWriter out(bytes);
  out.bytes(1, range.key);
  if (kind == Kind::kPut) out.bytes(2, value).number(3, lease).flag(4, prev_kv);
  if (kind == Kind::kDelete) out.bytes(2, range.end).flag(3, prev_kv);
  if (kind == Kind::kRange) {
    out.bytes(2, range.end).number(3, limit).number(4, revision).number(5, descends ? 2 : 0);
    out.flag(7, serializable).flag(9, count_only);
  }
  return bytes;
}

std::string_view EtcdRequest::method() const {
  if (expected_mod) return "/etcdserverpb.KV/Txn";
  if (ops[0].kind == EtcdOp::Kind::kRange) return "/etcdserverpb.KV/Range";
  return ops[0].kind == EtcdOp::Kind::kPut ? "/etcdserverpb.KV/Put"
                                           : "/etcdserverpb.KV/DeleteRange";
}

std::string EtcdRequest::encode() const {
  if (!expected_mod) return ops[0].encode();
  enum : uint32_t { kCompare = 1, kSuccess, kFailure };
  constexpr int64_t kTargetMod = 2;
  std::string compare;
  grpc::MessageWriter(compare)
      .number(2, kTargetMod)
      .bytes(3, ops[0].range.key)
      .number(6, *expected_mod);
  std::string bytes;
  grpc::MessageWriter(bytes).nested(kCompare, compare);
  const auto add = [&bytes](uint32_t branch, const EtcdOp& op) {
    std::string wrapped;
    grpc::MessageWriter(wrapped).nested(static_cast<uint32_t>(op.kind), op.encode());
    grpc::MessageWriter(bytes).nested(branch, wrapped);
  };
  for (const EtcdOp& op : ops) add(kSuccess, op);
  add(kFailure, {.range = {ops[0].range.key}});
  return bytes;
}

EtcdRequest::Outcome EtcdRequest::run(EtcdKeys keys, int64_t revision) const {
  const std::string& key = ops[0].range.key;
  const bool succeeds = expected_mod == (keys.contains(key) ? keys.at(key).mod_revision : 0);
  EtcdExecution execution{std::move(keys), revision};
  std::string fields;
  if (expected_mod) {
    grpc::MessageWriter out(fields);
    out.flag(etcd::field::txn::kSucceeded, succeeds);
    for (const EtcdOp& op : succeeds ? ops : std::vector<EtcdOp>{EtcdOp{.range = {key}}}) {
      out.nested(etcd::field::txn::kResponses, execution.run_in_txn(op));
    }
  } else {
    fields = execution.run(ops[0]);
  }
  return {std::move(execution.changes), std::move(fields)};
}

EtcdMessage::EtcdMessage(std::string_view bytes) : fields_(bytes) {
  const bool is_valid = grpc::for_each_field(bytes, [&](const grpc::Field& field) {
    if (field.tag != etcd::field::kHeader) return true;
    revision_ = number_in_message(field.bytes, kRevisionInHeader);
    fields_ = bytes.substr(grpc::MessageWriter::nested_size(field.tag, field.bytes.size()));
    return true;
  });
  CHECK(is_valid, "a response of etcd is malformed");
}

int64_t EtcdMessage::number(uint32_t tag) const {
  return number_in_message(fields_, tag);
}

std::vector<std::string> EtcdMessage::repeated(uint32_t tag) const {
  std::vector<std::string> elements;
  const bool is_valid = grpc::for_each_field(fields_, [&](const grpc::Field& field) {
    if (field.tag == tag) elements.emplace_back(field.bytes);
    return true;
  });
  CHECK(is_valid, "a response of etcd is malformed");
  return elements;
}

std::string shown_message(std::string_view bytes) {
  return resp::to_string({resp::Value::Type::kBulk, std::string(bytes)});
}

}  // namespace kvorum::sim

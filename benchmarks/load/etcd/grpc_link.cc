// etcd's API over gRPC. The numbers of the fields are those of etcd's rpc.proto and kv.proto.
#include <optional>
#include <utility>

#include "benchmarks/load/etcd/link.h"
#include "benchmarks/load/etcd_client.h"

namespace kvorum::benchmarks {
namespace {

using grpc::Field;
using grpc::MessageWriter;

// Appends a RequestOp with a PutRequest to the `success` of a TxnRequest.
void write_put_operation(MessageWriter& txn, std::string_view key, std::string_view value) {
  const size_t put_bytes =
      MessageWriter::bytes_size(1, key.size()) + MessageWriter::bytes_size(2, value.size());
  txn.begin_nested(2, MessageWriter::nested_size(2, put_bytes)).begin_nested(2, put_bytes);
  txn.bytes(1, key).bytes(2, value);
}

void write_update(MessageWriter& txn, const Request& request) {
  constexpr int64_t kTargetMod = 2;
  std::string compare;
  MessageWriter(compare).number(2, kTargetMod).bytes(3, request.key).number(6, request.revision);
  txn.nested(1, compare);
  write_put_operation(txn, request.key, request.value);
  const size_t range_bytes = MessageWriter::bytes_size(1, request.key.size());
  txn.begin_nested(3, MessageWriter::nested_size(1, range_bytes)).begin_nested(1, range_bytes);
  txn.bytes(1, request.key);
}

void write_watch(MessageWriter& watch, const Request& request) {
  std::string create;
  MessageWriter fields(create);
  fields.bytes(1, request.key).bytes(2, request.range_end).number(3, request.revision);
  fields.flag(6, true);  // prev_kv
  watch.nested(1, create);
}

void write_protobuf(const Request& request, std::string& out) {
  MessageWriter message(out);
  switch (request.method) {
    case Method::kPut:
      message.bytes(1, request.key).bytes(2, request.value).number(3, request.lease);
      return;
    case Method::kRange:
    case Method::kDeleteRange:
      message.bytes(1, request.key).bytes(2, request.range_end);
      message.number(3, request.limit).number(4, request.revision);
      return;
    case Method::kUpdate:
      return write_update(message, request);
    case Method::kPutMany:
      for (const std::string_view value : request.values) {
        write_put_operation(message, value.substr(0, kKeyBytes), value);
      }
      return;
    case Method::kCompact:
      message.number(1, request.revision);
      return;
    case Method::kLeaseGrant:
      message.number(1, request.ttl_s);
      return;
    case Method::kLeaseKeepAlive:
    case Method::kLeaseTimeToLive:
    case Method::kLeaseRevoke:
      message.number(1, request.lease);
      return;
    case Method::kStatus:
    case Method::kMemberList:
      return;
    case Method::kWatch:
      return write_watch(message, request);
  }
}

void read_pair(std::string_view pair, bool is_previous, Reply& reply) {
  std::string_view key;
  std::string_view value;
  int64_t mod_revision = 0;
  read_fields(pair, [&](const Field& field) {
    if (field.tag == 1) key = field.bytes;
    if (field.tag == 3) mod_revision = field.number;
    if (field.tag == 5) value = field.bytes;
  });
  if (value.starts_with(key)) ++reply.own_values;
  reply.value_bytes += value.size();
  if (is_previous) return;
  if (reply.pairs++ == 0) {
    reply.first_key = key;
    reply.first_mod_revision = mod_revision;
  }
  reply.last_key = key;
  reply.last_mod_revision = mod_revision;
}

void read_range_field(const Field& field, Reply& reply) {
  if (field.tag == 2) read_pair(field.bytes, false, reply);
  if (field.tag == 4) reply.count = field.number;
}

void read_txn_field(const Field& field, Reply& reply) {
  if (field.tag == 2) reply.succeeded = field.number != 0;
  if (field.tag != 3) return;
  read_fields(field_of(field.bytes, 1).bytes,
              [&](const Field& of_range) { read_range_field(of_range, reply); });
}

void read_watch_field(const Field& field, Reply& reply) {
  if (field.tag == 3) reply.succeeded = field.number != 0;
  if (field.tag == 4 && field.number != 0) reply.error = "the watch was canceled";
  if (field.tag != 11) return;
  read_fields(field.bytes, [&](const Field& of_event) {
    if (of_event.tag == 2 || of_event.tag == 3) read_pair(of_event.bytes, of_event.tag == 3, reply);
  });
}

void read_response_field(const Field& field, Reply& reply) {
  if (field.tag == 1) {
    reply.revision = field_of(field.bytes, 3).number;
    return;
  }
  switch (reply.method) {
    case Method::kRange:
      return read_range_field(field, reply);
    case Method::kDeleteRange:
      if (field.tag == 2) reply.count = field.number;
      return;
    case Method::kUpdate:
    case Method::kPutMany:
      return read_txn_field(field, reply);
    case Method::kLeaseGrant:
    case Method::kLeaseKeepAlive:
    case Method::kLeaseTimeToLive:
      if (field.tag == 2) reply.lease = field.number;
      if (field.tag == 3) reply.ttl_s = field.number;
      return;
    case Method::kStatus:
      if (field.tag == 4) reply.succeeded = field.number != 0;
      return;
    case Method::kMemberList:
      if (field.tag == 2) ++reply.count;
      return;
    case Method::kWatch:
      return read_watch_field(field, reply);
    case Method::kPut:
    case Method::kCompact:
    case Method::kLeaseRevoke:
      return;
  }
}

class GrpcLink final : public Link {
 public:
  explicit GrpcLink(bool is_encrypted)
      : client_({.authority = "etcd",
                 .is_encrypted = is_encrypted,
                 .on_message = [this](uint64_t, std::string_view bytes) { on_message(bytes); },
                 .on_end = [this](uint64_t, const grpc::Status& status) { on_end(status); }}) {}

  void call(const Request& request) override {
    message_.clear();
    write_protobuf(request, message_);
    if (stream_) return client_.send(*stream_, message_);
    method_ = request.method;
    using Kind = grpc::Client::Request;
    const auto id = client_.call(names_of(method_).grpc_path, message_, 0,
                                 request.is_stream ? Kind::kOpen : Kind::kWhole);
    require_grpc(id);
    if (request.is_stream) stream_ = *id;
  }

  void receive(std::string_view input, std::vector<Reply>& replies) override {
    require_grpc(client_.receive(input));
    for (Reply& reply : complete_) replies.push_back(std::move(reply));
    complete_.clear();
  }

  void take_output(std::string& out) override { client_.take_output(out); }

 private:
  void on_message(std::string_view message) {
    Reply reply{.method = method_};
    read_fields(message, [&](const Field& field) { read_response_field(field, reply); });
    if (stream_) return complete_.push_back(std::move(reply));
    response_ = std::move(reply);
  }

  void on_end(const grpc::Status& status) {
    if (status.ok() && response_) {
      complete_.push_back(std::move(*response_));
    } else {
      const std::string error = status.message.empty() ? "the call has ended" : status.message;
      complete_.push_back({.method = method_, .error = error});
    }
    response_.reset();
    stream_.reset();
  }

  grpc::Client client_;
  Method method_ = Method::kPut;
  std::optional<grpc::Client::CallId> stream_;
  std::optional<Reply> response_;  // waits for the call's status
  std::vector<Reply> complete_;
  std::string message_;
};

}  // namespace

std::unique_ptr<Link> new_grpc_link(bool is_encrypted) {
  return std::make_unique<GrpcLink>(is_encrypted);
}

}  // namespace kvorum::benchmarks

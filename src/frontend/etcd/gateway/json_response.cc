#include "frontend/etcd/gateway/json_response.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "base/bytes.h"
#include "base/check.h"
#include "net/base64.h"
#include "net/http_parser.h"

namespace kvorum::etcd::gateway {

namespace {

// The key of a protobuf field is its number and then three bits for its wire type.
constexpr unsigned kWireTypeBits = 3;
constexpr uint64_t kVarintWireType = 0;
constexpr uint64_t kBytesWireType = 2;

void append_in_quotes(std::string& out, std::string_view plain) {
  out.append(1, '"').append(plain).append(1, '"');
}

void append_value(const schema::Field& field, uint64_t number, std::string_view bytes,
                  std::string& out) {
  const auto digits = [](const fmt::format_int& text) {
    return std::string_view(text.data(), text.size());
  };
  switch (field.type) {
    case schema::kBool:
      out += number != 0 ? "true" : "false";
      return;
    case schema::kInt64:
      return append_in_quotes(out, digits(fmt::format_int(static_cast<int64_t>(number))));
    case schema::kUint64:
      return append_in_quotes(out, digits(fmt::format_int(number)));
    case schema::kEnum:
      if (number < field.values.size()) return append_in_quotes(out, field.values[number]);
      out += std::to_string(static_cast<int32_t>(number));
      return;
    case schema::kString:
      out += quoted_json(bytes);
      return;
    case schema::kBytes:
      return append_in_quotes(out, net::encode_base64(bytes));
    case schema::kMessage:
      out += '{';
      return;
  }
}

}  // namespace

void ResponseWriter::begin(const schema::Message& message, size_t bytes, std::string& out) {
  CHECK(is_done(), "the previous message is incomplete");
  position_ = 0;
  levels_.push_back({&message, bytes});
  out += '{';
  close_levels(out);
}

void ResponseWriter::write(std::string_view bytes, std::string& out) {
  const bool continues = !partial_.empty();
  if (continues) bytes = partial_.append(bytes);
  size_t used = 0;
  while (used < bytes.size()) {
    CHECK(!is_done(), "the message is longer than announced");
    const size_t field_bytes = write_field(bytes.substr(used), out);
    if (field_bytes == 0) break;
    used += field_bytes;
    close_levels(out);
  }
  if (!continues || used > 0) std::string(bytes.substr(used)).swap(partial_);
}

// Of a nested message, this consumes only the key and the length. 0: the field is incomplete.
size_t ResponseWriter::write_field(std::string_view bytes, std::string& out) {
  ByteReader reader(bytes);
  const uint64_t key = reader.varint();
  const uint64_t number = reader.varint();
  if (!reader.ok()) return 0;
  const uint64_t tag = key >> kWireTypeBits;
  const uint64_t wire_type = key - (tag << kWireTypeBits);
  CHECK(wire_type == kVarintWireType || wire_type == kBytesWireType);
  const std::span<const schema::Field> fields = levels_.back().message->fields;
  const auto field = std::ranges::find(fields, tag, &schema::Field::tag);
  const bool is_known = field != fields.end();
  const bool nests = is_known && field->type == schema::kMessage;
  const std::string_view content = reader.raw(wire_type == kBytesWireType && !nests ? number : 0);
  if (!reader.ok()) return 0;
  const size_t used = bytes.size() - reader.rest().size();
  position_ += used;
  if (is_known && (nests || field->is_repeated || number != 0)) {
    write_name(*field, out);
    append_value(*field, number, content, out);
  }
  if (nests) levels_.push_back({field->message, position_ + number});
  return used;
}

void ResponseWriter::write_name(const schema::Field& field, std::string& out) {
  const schema::Field* const last = std::exchange(levels_.back().last, &field);
  if (last == &field && field.is_repeated) {
    out += ',';
    return;
  }
  if (last != nullptr) out += last->is_repeated ? "]," : ",";
  append_in_quotes(out, field.name);
  out += field.is_repeated ? ":[" : ":";
}

void ResponseWriter::close_levels(std::string& out) {
  for (; !levels_.empty() && position_ >= levels_.back().end; levels_.pop_back()) {
    const schema::Field* const last = levels_.back().last;
    out += last != nullptr && last->is_repeated ? "]}" : "}";
  }
}

// As grpc-gateway maps them.
int http_status_of(grpc::Code code) {
  using grpc::Code;
  static constexpr std::pair<Code, int> kStatuses[] = {
      {Code::kOk, 200},          {Code::kInvalidArgument, 400},   {Code::kFailedPrecondition, 400},
      {Code::kOutOfRange, 400},  {Code::kUnauthenticated, 401},   {Code::kPermissionDenied, 403},
      {Code::kNotFound, 404},    {Code::kResourceExhausted, 429}, {Code::kUnimplemented, 501},
      {Code::kUnavailable, 503}, {Code::kDeadlineExceeded, 504},
  };
  const auto* found = std::ranges::find(kStatuses, code, &std::pair<Code, int>::first);
  return found == std::end(kStatuses) ? 500 : found->second;
}

// Clients of etcd 3.5 read `error`, and those of 3.6 read `message`.
std::string error_json(const grpc::Status& status) {
  return fmt::format(R"({{"error":{0},"code":{1},"message":{0}}})", quoted_json(status.message),
                     static_cast<int>(status.code));
}

// Likewise `grpc_code` and `code`.
std::string stream_error_json(const grpc::Status& status) {
  const int http_status = http_status_of(status.code);
  return fmt::format(R"({{"error":{{"grpc_code":{0},"http_code":{1},"message":{2},)"
                     R"("http_status":"{3}","code":{0}}}}})"
                     "\n",
                     static_cast<int>(status.code), http_status, quoted_json(status.message),
                     net::http_reason(http_status));
}

std::string quoted_json(std::string_view text) {
  return nlohmann::json(text).dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

}  // namespace kvorum::etcd::gateway

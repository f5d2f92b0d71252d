#include "frontend/etcd/gateway/json_request.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <cmath>
#include <nlohmann/json.hpp>
#include <optional>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/letter_case.h"
#include "grpc/protobuf.h"
#include "grpc/wire.h"
#include "net/base64.h"

namespace kvorum::etcd::gateway {

namespace {

// Only transactions nest. Each takes two levels, and the service refuses far fewer.
constexpr size_t kRequestDepthMax = 4 * kTxnOpsMax;
// The varint for the length of the largest message.
constexpr size_t kLengthBytesMax = 3;
static_assert(kMessageBytesMax <= size_t{1} << (7 * kLengthBytesMax));
// Up to here, a double holds every integer.
constexpr double kExactDoubleMax = 0x1p53;

bool is_camel_case_of(std::string_view given, std::string_view name) {
  size_t matched = 0;
  bool begins_word = false;
  for (const char letter : name) {
    const bool is_upper = std::exchange(begins_word, letter == '_');
    if (begins_word) continue;
    if (matched == given.size()) return false;
    const char found = given[matched++];
    if (is_upper ? found == letter || lower_letter(found) != letter : found != letter) return false;
  }
  return matched == given.size();
}

// Either alphabet of RFC 4648, with or without padding and line breaks.
std::optional<std::string> bytes_in(std::string& text) {
  if (text.size() % 4 == 0 && !text.ends_with("===")) {
    if (std::optional<std::string> bytes = net::decode_base64(text)) return bytes;
  }
  std::erase_if(text, [](char c) { return c == '\r' || c == '\n'; });
  std::ranges::replace(text, '-', '+');
  std::ranges::replace(text, '_', '/');
  if (std::min(text.find('='), text.size()) % 4 == 1) return std::nullopt;
  return net::decode_base64(text);
}

std::string expectation_of(const schema::Field& field) {
  switch (field.type) {
    case schema::kBool:
      return "true or false";
    case schema::kInt64:
      return "a 64-bit integer";
    case schema::kUint64:
      return "an unsigned 64-bit integer";
    case schema::kEnum:
      return fmt::format("one of {}", fmt::join(field.values, ", "));
    case schema::kString:
      return "a string";
    case schema::kBytes:
      return "a string in base64";
    case schema::kMessage:
      break;
  }
  return "an object";
}

// Takes the events of the JSON parser, so no tree is built. A result of false stops the parser.
class RequestWriter {
 public:
  explicit RequestWriter(const schema::Message& message) : root_{0, "the request"} {
    root_.message = &message;
  }

  bool null() { return is_skipped() || !is_in_list() || reject(); }
  bool boolean(bool value) {
    return is_skipped() || (expects(schema::kBool) ? put_number(value ? 1 : 0) : reject());
  }
  bool number_integer(int64_t value);
  bool number_unsigned(uint64_t value);
  bool number_float(double value, const std::string&);
  bool string(std::string& text);
  bool binary(nlohmann::json::binary_t&) { return reject(); }
  bool start_object(size_t);
  bool key(const std::string& name);
  bool end_object();
  bool start_array(size_t);
  bool end_array();
  // The parser's own text would repeat the input.
  bool parse_error(size_t position, const std::string&, const nlohmann::json::exception&) {
    return refuse(fmt::format("the request is not valid JSON at byte {}", position));
  }

  std::string out;
  grpc::Status status;

 private:
  struct Level {
    const schema::Message* message;
    size_t begin;                          // of its content in `out`
    const schema::Field* field = nullptr;  // of the latest key; null if that is unknown
    bool is_in_list = false;
  };

  const schema::Field& field() const { return levels_.empty() ? root_ : *levels_.back().field; }
  bool is_skipped() const { return !levels_.empty() && levels_.back().field == nullptr; }
  bool is_in_list() const { return !levels_.empty() && levels_.back().is_in_list; }
  bool expects(schema::Type type) const {
    return field().type == type && field().is_repeated == is_in_list();
  }
  template <class Integer>
  bool put_digits(std::string_view text);
  bool put_number(int64_t value);
  bool put_bytes(std::string_view bytes);
  bool check_size();
  bool reject();
  bool refuse(std::string_view reason);

  schema::Field root_;
  std::vector<Level> levels_;
  size_t skipped_depth_ = 0;  // within the value of an unknown field
};

bool RequestWriter::number_integer(int64_t value) {
  if (is_skipped()) return true;
  const bool fits = expects(schema::kInt64) || (expects(schema::kUint64) && value >= 0) ||
                    (expects(schema::kEnum) && std::in_range<int32_t>(value));
  return fits ? put_number(value) : reject();
}

bool RequestWriter::number_unsigned(uint64_t value) {
  if (is_skipped()) return true;
  if (expects(schema::kUint64)) return put_number(static_cast<int64_t>(value));
  return std::in_range<int64_t>(value) ? number_integer(static_cast<int64_t>(value)) : reject();
}

bool RequestWriter::number_float(double value, const std::string&) {
  if (is_skipped()) return true;
  if (std::abs(value) >= kExactDoubleMax || value != std::trunc(value)) return reject();
  return number_integer(static_cast<int64_t>(value));
}

bool RequestWriter::string(std::string& text) {
  if (is_skipped()) return true;
  if (expects(schema::kBytes)) {
    const std::optional<std::string> bytes = bytes_in(text);
    return bytes ? put_bytes(*bytes) : reject();
  }
  if (expects(schema::kString)) return put_bytes(text);
  if (expects(schema::kInt64)) return put_digits<int64_t>(text);
  if (expects(schema::kUint64)) return put_digits<uint64_t>(text);
  const std::span<const std::string_view> values = field().values;
  const auto found = std::ranges::find(values, text);
  return expects(schema::kEnum) && found != values.end() ? put_number(found - values.begin())
                                                         : reject();
}

bool RequestWriter::start_object(size_t) {
  if (is_skipped()) {
    ++skipped_depth_;
    return true;
  }
  if (!expects(schema::kMessage)) return reject();
  if (levels_.size() == kRequestDepthMax) {
    status = status_of(Fault::kTooManyOps);
    return false;
  }
  // This leaves room for the longest length.
  if (!levels_.empty()) grpc::MessageWriter(out).begin_nested(field().tag, kMessageBytesMax - 1);
  levels_.push_back({field().message, out.size()});
  return true;
}

bool RequestWriter::key(const std::string& name) {
  if (skipped_depth_ > 0) return true;
  const std::span<const schema::Field> fields = levels_.back().message->fields;
  const auto found = std::ranges::find_if(fields, [&name](const schema::Field& each) {
    return name == each.name || is_camel_case_of(name, each.name);
  });
  levels_.back().field = found == fields.end() ? nullptr : &*found;
  return true;
}

// Only a short content moves, because a long one needs all the room that was left for its length.
bool RequestWriter::end_object() {
  if (skipped_depth_ > 0) {
    --skipped_depth_;
    return true;
  }
  const size_t begin = levels_.back().begin;
  levels_.pop_back();
  if (levels_.empty()) return true;
  std::string length;
  ByteWriter(length).varint(out.size() - begin);
  out.replace(begin - kLengthBytesMax, kLengthBytesMax, length);
  return check_size();
}

bool RequestWriter::start_array(size_t) {
  if (is_skipped()) {
    ++skipped_depth_;
    return true;
  }
  if (!field().is_repeated || is_in_list()) return reject();
  levels_.back().is_in_list = true;
  return true;
}

bool RequestWriter::end_array() {
  if (skipped_depth_ > 0) {
    --skipped_depth_;
  } else {
    levels_.back().is_in_list = false;
  }
  return true;
}

template <class Integer>
bool RequestWriter::put_digits(std::string_view text) {
  Integer value = 0;
  const char* const end = text.data() + text.size();
  const auto [parsed, error] = std::from_chars(text.data(), end, value);
  return error == std::errc() && parsed == end ? put_number(static_cast<int64_t>(value)) : reject();
}

// A zero is written too, because it matters in a list and in a oneof.
bool RequestWriter::put_number(int64_t value) {
  grpc::MessageWriter(out).element(field().tag, value);
  return check_size();
}

bool RequestWriter::put_bytes(std::string_view bytes) {
  grpc::MessageWriter(out).nested(field().tag, bytes);
  return check_size();
}

bool RequestWriter::check_size() {
  if (out.size() <= kMessageBytesMax) return true;
  status = grpc::judge_prefix({.message_bytes = out.size()}, kMessageBytesMax, false);
  return false;
}

bool RequestWriter::reject() {
  const std::string_view list = field().is_repeated ? "a list, and each element " : "";
  return refuse(fmt::format("{} must be {}{}", field().name, list, expectation_of(field())));
}

bool RequestWriter::refuse(std::string_view reason) {
  status = {grpc::Code::kInvalidArgument, fmt::format("kvorum: {}", reason)};
  return false;
}

}  // namespace

tl::expected<std::string, grpc::Status> to_protobuf(std::string_view json,
                                                    const schema::Message& message) {
  if (is_blank_json(json)) return std::string();
  // The parser would take it for the end.
  if (const size_t nul = json.find('\0'); nul != std::string_view::npos) {
    return tl::unexpected(
        grpc::Status{grpc::Code::kInvalidArgument,
                     fmt::format("kvorum: the request is not valid JSON at byte {}", nul + 1)});
  }
  RequestWriter writer(message);
  if (!nlohmann::json::sax_parse(json, &writer)) return tl::unexpected(std::move(writer.status));
  return std::move(writer.out);
}

size_t JsonSplitter::measure(std::string_view input) {
  while (scanned_ < input.size()) {
    const char c = input[scanned_++];
    if (depth_ == 0 && kJsonBlanks.find(c) != std::string_view::npos) continue;
    if (depth_ == 0 && c != '{') return std::exchange(scanned_, 0);
    if (!scanner_.is_outside(c)) continue;
    if (c == '{') ++depth_;
    if (c == '}' && --depth_ == 0) return std::exchange(scanned_, 0);
  }
  return 0;
}

}  // namespace kvorum::etcd::gateway

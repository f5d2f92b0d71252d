#include "frontend/http/json.h"

#include <fmt/format.h>
#include <utf8cpp/utf8.h>

#include <algorithm>
#include <cmath>
#include <nlohmann/json.hpp>
#include <utility>

#include "frontend/http/request_text.h"
#include "net/base64.h"

namespace kvorum::http {

namespace {

// Stops at the first value that does not belong, so hostile input never becomes a tree.
class CommandReader final : public nlohmann::json::json_sax_t {
 public:
  bool start_array(size_t) override {
    if (++depth_ == 2) commands.emplace_back();
    return depth_ <= 2;
  }
  bool end_array() override { return --depth_ == 0 || !commands.back().empty(); }
  // The parser has checked that `text` is UTF-8.
  bool string(std::string& text) override {
    std::string bytes;
    for (auto at = text.begin(); at != text.end();) {
      const uint32_t code = utf8::unchecked::next(at);
      if (code > 0xff) return false;
      bytes.push_back(static_cast<char>(code));
    }
    return add(std::move(bytes));
  }
  bool number_integer(int64_t number) override { return add(std::to_string(number)); }
  bool number_unsigned(uint64_t number) override { return add(std::to_string(number)); }

  bool number_float(double, const std::string&) override { return false; }
  bool null() override { return false; }
  bool boolean(bool) override { return false; }
  bool binary(binary_t&) override { return false; }
  bool start_object(size_t) override { return false; }
  bool key(std::string&) override { return false; }
  bool end_object() override { return false; }
  bool parse_error(size_t, const std::string&, const nlohmann::json::exception&) override {
    return false;
  }

  std::vector<Command> commands;

 private:
  bool add(std::string argument) {
    if (depth_ == 2) commands.back().push_back(std::move(argument));
    return depth_ == 2;
  }

  int depth_ = 0;
};

// Escapes make a text up to six times as long, so a long one is counted in steps. This is a
// multiple of three, for base64.
constexpr size_t kStepBytes = size_t{3} * 4096;

void append_string(net::ReplyBody& body, std::string_view bytes) {
  body.text() += '"';
  for (size_t at = 0; at < bytes.size() && body.fits(); at += kStepBytes) {
    const std::string quoted = json_string(bytes.substr(at, kStepBytes));
    body.text().append(quoted, 1, quoted.size() - 2);
  }
  body.text() += '"';
}

void append_array(net::ReplyBody& body, const std::vector<resp::Value>& elements) {
  body.text() += '[';
  for (size_t i = 0; i < elements.size() && body.fits(); ++i) {
    if (i > 0) body.text() += ',';
    append_json(body, elements[i]);
  }
  body.text() += ']';
}

void append_object(net::ReplyBody& body, const std::vector<resp::Value>& elements) {
  body.text() += '{';
  for (size_t i = 0; i + 1 < elements.size() && body.fits(); i += 2) {
    if (i > 0) body.text() += ',';
    const resp::Value& key = elements[i];
    const bool is_text = key.type == resp::Value::Type::kBulk || !key.text.empty();
    append_string(body, is_text ? key.text : resp::to_string(key));
    body.text() += ':';
    append_json(body, elements[i + 1]);
  }
  body.text() += '}';
}

}  // namespace

std::optional<std::vector<Command>> parse_commands(std::string_view json) {
  CommandReader reader;
  if (!nlohmann::json::sax_parse(json, &reader)) return std::nullopt;
  return std::move(reader.commands);
}

std::string json_string(std::string_view bytes) {
  constexpr std::string_view kHex = "0123456789abcdef";
  std::string out = "\"";
  for (char c : bytes) {
    const auto byte = static_cast<uint8_t>(c);
    if (byte < 0x20 || byte >= 0x7f) {
      out.append({'\\', 'u', '0', '0', kHex[byte / 16U], kHex[byte % 16U]});
      continue;
    }
    if (c == '"' || c == '\\') out += '\\';
    out += c;
  }
  out += '"';
  return out;
}

std::string json_text(std::string_view bytes) {
  if (utf8::is_valid(bytes)) return nlohmann::json(std::string(bytes)).dump();
  return fmt::format(R"({{"base64":"{}"}})", net::encode_base64(bytes));
}

void append_text(net::ReplyBody& body, std::string_view bytes) {
  const bool is_text = utf8::is_valid(bytes);
  body.text() += is_text ? "\"" : R"({"base64":")";
  while (!bytes.empty() && body.fits()) {
    size_t size = std::min(bytes.size(), kStepBytes);
    // A step must not end within a character.
    while (is_text && size < bytes.size() && (bytes[size] & 0xc0) == 0x80) ++size;
    if (is_text) {
      const std::string quoted = nlohmann::json(bytes.substr(0, size)).dump();
      body.text().append(quoted, 1, quoted.size() - 2);
    } else {
      body.text() += net::encode_base64(bytes.substr(0, size));
    }
    bytes.remove_prefix(size);
  }
  body.text() += is_text ? "\"" : "\"}";
}

void append_item(std::string& items, std::string_view json) {
  if (!items.empty()) items += ',';
  items += json;
}

std::string json_error(std::string_view message) {
  return fmt::format(R"({{"error":{}}})", json_string(message));
}

void append_json(net::ReplyBody& body, const resp::Value& value) {
  using Type = resp::Value::Type;
  std::string& out = body.text();
  switch (value.type) {
    case Type::kArray:
    case Type::kSet:
    case Type::kPush:
      return append_array(body, value.elements);
    case Type::kMap:
      return append_object(body, value.elements);
    case Type::kSimple:
    case Type::kBulk:
    case Type::kBigNumber:
    case Type::kVerbatim:
      return append_string(body, value.text);
    case Type::kError:
      out += json_error(value.text);
      return;
    case Type::kInteger:
      out += std::to_string(value.integer);
      return;
    case Type::kReal:
      out += fmt::format("{1}{0}{1}", value.real, std::isfinite(value.real) ? "" : "\"");
      return;
    case Type::kBoolean:
      out += value.integer != 0 ? "true" : "false";
      return;
    case Type::kNull:
    case Type::kNullArray:
      out += "null";
      return;
  }
}

}  // namespace kvorum::http

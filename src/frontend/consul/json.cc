#include "frontend/consul/json.h"

#include <algorithm>

#include "base/time_text.h"

namespace kvorum::consul {

namespace {

constexpr int kJsonDepthMax = 32;

// `name` has only letters and digits.
bool names_field(std::string_view given, std::string_view name) {
  constexpr char kLowerCaseBit = 0x20;
  size_t matched = 0;
  for (const char c : given) {
    if (c == '_') continue;
    if (matched == name.size()) return false;
    if ((c | kLowerCaseBit) != (name[matched++] | kLowerCaseBit)) return false;
  }
  return matched == name.size();
}

}  // namespace

Result<Json> parse_json(std::string_view text) {
  int depth = 0;
  int deepest = 0;
  JsonScanner scanner;
  for (const char c : text) {
    if (!scanner.is_outside(c)) continue;
    if (c == '[' || c == '{') deepest = std::max(deepest, ++depth);
    if (c == ']' || c == '}') --depth;
  }
  if (deepest > kJsonDepthMax) {
    return fail("Request decode failed: the JSON has more than {} levels", kJsonDepthMax);
  }
  Json value = Json::parse(text, nullptr, false);
  if (value.is_discarded()) return fail("Request decode failed: the body is not JSON in UTF-8");
  return Result<Json>(tl::in_place, std::move(value));
}

std::string text_of(const Json& value) {
  return value.dump(-1, ' ', false, Json::error_handler_t::replace);
}

void append_quoted(std::string& out, std::string_view text) {
  const auto is_plain = [](char c) { return c >= ' ' && c <= '~' && c != '"' && c != '\\'; };
  if (std::ranges::all_of(text, is_plain)) {
    out.append(1, '"').append(text).append(1, '"');
  } else {
    out += text_of(Json(text));
  }
}

void Indenter::append(std::string& out, std::string_view json) {
  const auto new_line = [&] { out.append(1, '\n').append(4 * depth_, ' '); };
  for (const char c : json) {
    const bool outside = scanner_.is_outside(c);
    const bool closes = outside && depth_ > 0 && (c == ']' || c == '}');
    if (closes) --depth_;
    if (closes != opened_) new_line();
    out += c;
    opened_ = outside && (c == '[' || c == '{');
    if (opened_) ++depth_;
    if (outside && c == ',') new_line();
    if (outside && c == ':') out += ' ';
  }
}

Fields::Fields(const Json& object, std::string& error) : object_(object), error_(error) {
  if (!object.is_object() && !object.is_null()) reject("a definition", "an object");
}

void Fields::reject(std::string_view name, std::string_view expected) const {
  if (error_.empty()) error_ = fmt::format("Request decode failed: {} must be {}", name, expected);
}

const Json* Fields::find(std::string_view name) const {
  if (!object_.is_object()) return nullptr;
  for (const auto& [key, value] : object_.get_ref<const Json::object_t&>()) {
    if (names_field(key, name) && !value.is_null()) return &value;
  }
  return nullptr;
}

bool Fields::is_null(std::string_view name) const {
  if (!object_.is_object()) return false;
  return std::ranges::any_of(object_.get_ref<const Json::object_t&>(), [name](const auto& member) {
    return member.second.is_null() && names_field(member.first, name);
  });
}

std::string Fields::text(std::string_view name) const {
  const Json* value = find(name);
  if (value != nullptr && value->is_string()) return value->get<std::string>();
  if (value != nullptr) reject(name, "a string");
  return {};
}

std::vector<std::string> Fields::texts(std::string_view name) const {
  const Json* list = find(name);
  if (list == nullptr) return {};
  const auto is_text = [](const Json& value) { return value.is_string() || value.is_null(); };
  if (!list->is_array() || !std::all_of(list->begin(), list->end(), is_text)) {
    reject(name, "a list of strings");
    return {};
  }
  std::vector<std::string> all;
  for (const Json& value : *list) all.push_back(value.is_null() ? "" : value.get<std::string>());
  return all;
}

bool Fields::flag(std::string_view name) const {
  const Json* value = find(name);
  if (value != nullptr && value->is_boolean()) return value->get<bool>();
  if (value != nullptr) reject(name, "true or false");
  return false;
}

std::optional<uint64_t> Fields::number(std::string_view name, uint64_t most) const {
  const Json* value = find(name);
  if (value == nullptr) return std::nullopt;
  if (value->is_number_unsigned() && value->get<uint64_t>() <= most) return value->get<uint64_t>();
  reject(name, fmt::format("a whole number from 0 to {}", most));
  return std::nullopt;
}

std::optional<std::chrono::nanoseconds> Fields::duration(std::string_view name) const {
  const Json* value = find(name);
  if (value == nullptr) return std::nullopt;
  const std::string given = value->is_string() ? value->get<std::string>() : text_of(*value) + "ns";
  const auto parsed = parse_duration(given);
  if (!parsed && !given.empty()) reject(name, R"(a duration such as "10s")");
  return parsed;
}

}  // namespace kvorum::consul

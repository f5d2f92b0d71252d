// Value: how the value of an option is parsed and written, for the file, the flags and CONFIG.
// Created by the functions below from a field of Config.
#pragma once

#include <concepts>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "config/config.h"

namespace kvorum::config {

// Why a text is not a valid value: what was expected, for users who edit files and flags, and the
// message of Redis' CONFIG SET. If `expected` is empty, the value is valid in Redis, and `redis`
// says why kvorum refuses it.
struct ValueError {
  std::string expected;
  std::string redis;
};
using MaybeError = std::optional<ValueError>;

struct Value {
  std::string type;  // a word for --help: NUMBER, SIZE
  // Leaves the config unchanged if it returns an error.
  std::function<MaybeError(Config&, std::string_view)> parse;
  std::function<std::string(const Config&)> config_text;  // as in CONFIG GET
  std::function<std::string(const Config&)> file_text;    // as in the YAML file
  bool is_list = false;                                   // written as a sequence in the file
  bool is_secret = false;  // config_text only shows whether it is set
  bool is_noted = false;   // setting it to its default differs from leaving it out (Config::Given)
  int64_t high = 0;        // the largest number or size
};

// Building blocks of the functions below.
std::optional<int64_t> parse_integer(std::string_view text);
// "64mb" and "64MiB" are 64 * 1024 * 1024. "64m" is 64,000,000, as in Redis. Without a unit, bytes.
std::optional<int64_t> parse_bytes(std::string_view text);
std::string format_bytes(uint64_t bytes);
// A YAML double-quoted scalar.
std::string quote(std::string_view text);
// Splits at spaces, tabs and commas.
std::vector<std::string> split_words(std::string_view text);

namespace detail {
using Getter = std::function<int64_t(const Config&)>;
using Setter = std::function<void(Config&, int64_t)>;

Value make_number(const Getter& get, const Setter& set, int64_t low, int64_t high);
Value make_bytes(const Getter& get, const Setter& set, int64_t low, int64_t high);
Value make_octal(const Getter& get, const Setter& set, int64_t high);
Value make_choice(const Getter& get, const Setter& set,
                  const std::vector<std::pair<std::string, int64_t>>& names);

// A field is a stateless lambda from a Config to one of its members, constant or not.
template <class Field>
int64_t get_as_int(const Config& config) {
  return static_cast<int64_t>(Field{}(config));
}
template <class Field>
void set_from_int(Config& config, int64_t value) {
  auto& member = Field{}(config);
  member = static_cast<std::remove_reference_t<decltype(member)>>(value);
}
}  // namespace detail

template <class Field>
Value number(Field, int64_t low, int64_t high) {
  return detail::make_number(detail::get_as_int<Field>, detail::set_from_int<Field>, low, high);
}
template <class Field>
Value bytes(Field, int64_t low, int64_t high) {
  return detail::make_bytes(detail::get_as_int<Field>, detail::set_from_int<Field>, low, high);
}
template <class Field>
Value octal(Field, int64_t high) {
  return detail::make_octal(detail::get_as_int<Field>, detail::set_from_int<Field>, high);
}
// If a value has several names, the first is used for writing; all are accepted.
template <class Field>
Value choice(Field, const std::vector<std::pair<std::string, int64_t>>& names) {
  return detail::make_choice(detail::get_as_int<Field>, detail::set_from_int<Field>, names);
}

using BoolField = bool& (*)(Config&);
using TextField = std::string& (*)(Config&);
using ListField = std::vector<std::string>& (*)(Config&);
using LimitField = OutputBufferLimit& (*)(Config&);
using NotifyField = NotifyFlags& (*)(Config&);

// Refuses a text with `error` unless it `is_valid`.
Value restricted(Value value, const std::function<bool(const std::string&)>& is_valid,
                 const ValueError& error);
// Also notes that the option was set (Config::Given).
Value noted(BoolField given, Value value);
// The same for the cluster setting with this name in CONFIG.
Value cluster_setting(const char* name, Value value);
Value yes_no(BoolField field);
Value text(TextField field);
// Always shown as "***".
Value secret(TextField field);
// Must not be empty.
Value path(TextField field);
// Empty, or the name of a site: see is_site_name().
Value site_name(TextField field);
Value list(ListField field);
// A list that is kept in another form, and shown as the words that `get` returns.
Value list(const std::function<std::vector<std::string>(const Config&)>& get,
           decltype(Value::parse) parse);
// A list of the beginnings of keys. Each may end with *.
Value key_prefixes(ListField field);
// A list that is kept as one text, with its words separated by spaces.
Value words(TextField field);
Value limit(LimitField field);
// Redis' client-output-buffer-limit: "<class> <hard> <soft> <seconds>", one or more times.
Value limits_by_class(const std::vector<std::pair<std::string, LimitField>>& classes);
Value notify_flags(NotifyField field);
// Redis' spelling of a switch: only yes and no.
Value strict_yes_no(const detail::Getter& get, const detail::Setter& set);
template <class Field>
Value strict_yes_no(Field) {
  return strict_yes_no(detail::get_as_int<Field>, detail::set_from_int<Field>);
}

}  // namespace kvorum::config

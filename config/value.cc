#include "config/value.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <limits>

#include "base/letter_case.h"
#include "base/plain_name.h"
#include "base/split.h"
#include "config/text.h"

namespace kvorum::config {

namespace {

struct Unit {
  std::string_view name;
  int64_t bytes;
};
constexpr Unit kUnits[] = {
    {"", 1},          {"b", 1},        {"k", 1000},      {"kb", 1 << 10},      {"kib", 1 << 10},
    {"m", 1'000'000}, {"mb", 1 << 20}, {"mib", 1 << 20}, {"g", 1'000'000'000}, {"gb", 1 << 30},
    {"gib", 1 << 30},
};

// Fields return a mutable reference; this only reads through it.
template <class T>
const T& read(T& (*field)(Config&), const Config& config) {
  return field(const_cast<Config&>(config));
}

std::string limit_text(const OutputBufferLimit& limit) {
  return fmt::format("{} {} {}", limit.hard_bytes, limit.soft_bytes, limit.soft_s);
}

std::optional<OutputBufferLimit> parse_limit(std::string_view hard, std::string_view soft,
                                             std::string_view seconds) {
  std::optional<int64_t> hard_bytes = parse_bytes(hard);
  std::optional<int64_t> soft_bytes = parse_bytes(soft);
  std::optional<int64_t> soft_s = parse_integer(seconds);
  if (!hard_bytes || !soft_bytes || !soft_s || *soft_s < 0) return std::nullopt;
  return OutputBufferLimit{static_cast<uint64_t>(*hard_bytes), static_cast<uint64_t>(*soft_bytes),
                           static_cast<uint64_t>(*soft_s)};
}

Value noting(Value value, const std::function<void(Config&)>& note) {
  value.parse = [note, parse = value.parse](Config& config, std::string_view text) {
    MaybeError error = parse(config, text);
    if (!error) note(config);
    return error;
  };
  value.is_noted = true;
  return value;
}

// `unreadable` is the error for a text in which `read_number` finds no number.
Value number_in_range(const detail::Getter& get, const detail::Setter& set, int64_t low,
                      int64_t high, std::optional<int64_t> (*read_number)(std::string_view),
                      const ValueError& unreadable) {
  auto write = [get](const Config& config) { return std::to_string(get(config)); };
  auto parse = [=](Config& config, std::string_view text) -> MaybeError {
    const std::optional<int64_t> value = read_number(text);
    if (!value) return unreadable;
    if (*value < low || *value > high) {
      return ValueError{unreadable.expected,
                        fmt::format("argument must be between {} and {} inclusive", low, high)};
    }
    set(config, *value);
    return std::nullopt;
  };
  return {.type = "NUMBER", .parse = parse, .config_text = write, .file_text = write, .high = high};
}

}  // namespace

std::optional<int64_t> parse_integer(std::string_view text) {
  int64_t value = 0;
  auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return value;
}

std::optional<int64_t> parse_bytes(std::string_view text) {
  size_t digits = std::min(text.find_first_not_of("0123456789"), text.size());
  std::optional<int64_t> count = parse_integer(text.substr(0, digits));
  if (!count) return std::nullopt;
  std::string suffix = lower_case(text.substr(digits));
  for (const Unit& unit : kUnits) {
    if (unit.name != suffix) continue;
    if (*count > std::numeric_limits<int64_t>::max() / unit.bytes) return std::nullopt;
    return *count * unit.bytes;
  }
  return std::nullopt;
}

std::string format_bytes(uint64_t bytes) {
  constexpr std::pair<uint64_t, std::string_view> kBinaryUnits[] = {
      {1 << 30, "GiB"}, {1 << 20, "MiB"}, {1 << 10, "KiB"}};
  for (auto [size, name] : kBinaryUnits) {
    if (bytes != 0 && bytes % size == 0) return fmt::format("{}{}", bytes / size, name);
  }
  return std::to_string(bytes);
}

std::string quote(std::string_view text) {
  std::string quoted = "\"";
  for (char byte : text) {
    if (byte == '"' || byte == '\\') {
      quoted += '\\';
      quoted += byte;
    } else if (static_cast<unsigned char>(byte) < 0x20 || byte == 0x7f) {
      quoted += fmt::format("\\x{:02x}", static_cast<unsigned char>(byte));
    } else {
      quoted += byte;
    }
  }
  return quoted + '"';
}

std::vector<std::string> split_words(std::string_view text) {
  return split<std::string>(text, " \t\r\n,");
}

namespace detail {

Value make_number(const Getter& get, const Setter& set, int64_t low, int64_t high) {
  return number_in_range(get, set, low, high, parse_integer,
                         {fmt::format("a whole number from {} to {}", low, high),
                          "argument couldn't be parsed into an integer"});
}

Value make_bytes(const Getter& get, const Setter& set, int64_t low, int64_t high) {
  const auto shown = [](int64_t size) { return format_bytes(static_cast<uint64_t>(size)); };
  Value value =
      number_in_range(get, set, low, high, parse_bytes,
                      {fmt::format("a size such as 64MiB, from {} to {}", shown(low), shown(high)),
                       "argument must be a memory value"});
  value.type = "SIZE";
  value.file_text = [get, shown](const Config& config) { return shown(get(config)); };
  return value;
}

Value make_octal(const Getter& get, const Setter& set, int64_t high) {
  auto write = [get](const Config& config) {
    int64_t value = get(config);
    return value == 0 ? std::string("0") : fmt::format("0{:o}", value);
  };
  auto parse = [=](Config& config, std::string_view text) -> MaybeError {
    uint32_t value = 0;
    const char* end = text.data() + text.size();
    auto [rest, error] = std::from_chars(text.data(), end, value, 8);
    if (error == std::errc() && rest == end && value <= high) {
      set(config, value);
      return std::nullopt;
    }
    return ValueError{fmt::format("octal permissions from 0 to {:o}", high),
                      "argument couldn't be parsed as an octal number"};
  };
  return {.type = "OCTAL", .parse = parse, .config_text = write, .file_text = write};
}

Value make_choice(const Getter& get, const Setter& set,
                  const std::vector<std::pair<std::string, int64_t>>& names) {
  std::string all;
  std::string type;
  int64_t last = std::numeric_limits<int64_t>::min();
  for (const auto& [name, value] : names) {
    all += (all.empty() ? "" : ", ") + name;
    if (value != last) type += (type.empty() ? "" : "|") + name;
    last = value;
  }
  auto write = [get, names](const Config& config) {
    int64_t current = get(config);
    auto found = std::find_if(names.begin(), names.end(),
                              [&](const auto& entry) { return entry.second == current; });
    return found == names.end() ? std::string() : found->first;
  };
  auto parse = [=](Config& config, std::string_view text) -> MaybeError {
    std::string wanted = lower_case(text);
    for (const auto& [name, value] : names) {
      if (lower_case(name) != wanted) continue;
      set(config, value);
      return std::nullopt;
    }
    return ValueError{"one of " + all, "argument(s) must be one of the following: " + all};
  };
  return {.type = type, .parse = parse, .config_text = write, .file_text = write};
}

}  // namespace detail

Value yes_no(BoolField field) {
  auto parse = [=](Config& config, std::string_view text) -> MaybeError {
    std::string word = lower_case(text);
    bool yes = word == "yes" || word == "true" || word == "on";
    if (!yes && word != "no" && word != "false" && word != "off") {
      return ValueError{"true or false", "argument must be 'yes' or 'no'"};
    }
    field(config) = yes;
    return std::nullopt;
  };
  return {
      .type = "yes|no",
      .parse = parse,
      .config_text = [=](const Config& config) { return read(field, config) ? "yes" : "no"; },
      .file_text = [=](const Config& config) { return read(field, config) ? "true" : "false"; }};
}

Value strict_yes_no(const detail::Getter& get, const detail::Setter& set) {
  Value value = detail::make_choice(get, set, {{"yes", 1}, {"no", 0}});
  value.parse = [choose = value.parse](Config& config, std::string_view word) -> MaybeError {
    if (!choose(config, word)) return std::nullopt;
    return ValueError{"yes or no", "argument must be 'yes' or 'no'"};
  };
  return value;
}

Value text(TextField field) {
  auto parse = [=](Config& config, std::string_view text) -> MaybeError {
    if (text.find('\0') != std::string_view::npos) {
      return ValueError{"text without zero bytes", "argument must not contain zero bytes"};
    }
    field(config) = std::string(text);
    return std::nullopt;
  };
  return {.type = "TEXT",
          .parse = parse,
          .config_text = [=](const Config& config) { return read(field, config); },
          .file_text = [=](const Config& config) { return quote(read(field, config)); }};
}

Value restricted(Value value, const std::function<bool(const std::string&)>& is_valid,
                 const ValueError& error) {
  value.parse = [=, inner = value.parse](Config& config, std::string_view text) -> MaybeError {
    return is_valid(std::string(text)) ? inner(config, text) : error;
  };
  return value;
}

Value secret(TextField field) {
  static constexpr std::string_view kHidden = "***";
  Value value = text(field);
  value.type = "SECRET";
  value.is_secret = true;
  value.config_text = [=](const Config& config) {
    return read(field, config).empty() ? std::string() : std::string(kHidden);
  };
  // Refuses the placeholder, so that copied output can't replace the secret.
  return restricted(value, [](const std::string& text) { return text != kHidden; },
                    {"the secret itself, which is shown as ***",
                     "argument must be the secret itself, which is shown as ***"});
}

Value path(TextField field) {
  Value value = text(field);
  value.type = "PATH";
  return restricted(value, std::not_fn(&std::string::empty), {"a path", "argument must be a path"});
}

Value site_name(TextField field) {
  Value value = text(field);
  value.type = "NAME";
  return restricted(value, is_site_name,
                    {std::string(kSiteNameIs), fmt::format("argument must be {}", kSiteNameIs)});
}

Value cluster_setting(const char* name, Value value) {
  return noting(std::move(value), [name](Config& config) { config.given.settings.insert(name); });
}

Value noted(BoolField given, Value value) {
  return noting(std::move(value), [given](Config& config) { given(config) = true; });
}

Value list(const std::function<std::vector<std::string>(const Config&)>& get,
           decltype(Value::parse) parse) {
  auto write = [=](const Config& config) { return fmt::format("{}", fmt::join(get(config), " ")); };
  auto write_file = [=](const Config& config) {
    std::string items;
    for (const std::string& item : get(config)) items += (items.empty() ? "" : ", ") + quote(item);
    return "[" + items + "]";
  };
  return {.type = "LIST",
          .parse = std::move(parse),
          .config_text = write,
          .file_text = write_file,
          .is_list = true};
}

Value list(ListField field) {
  auto parse = [=](Config& config, std::string_view text) -> MaybeError {
    field(config) = split_words(text);
    return std::nullopt;
  };
  return list([=](const Config& config) { return read(field, config); }, parse);
}

// A pattern or a list in YAML's syntax would be taken literally, and match no key.
Value key_prefixes(ListField field) {
  const auto are_prefixes = [](const std::string& text) {
    return std::ranges::all_of(split_words(text), [](const std::string& word) {
      return word.find('*') >= word.size() - 1 && word.find_first_of("[\"'") != 0;
    });
  };
  const std::string expected = "prefixes separated by spaces, without quotes, brackets or patterns";
  return restricted(list(field), are_prefixes, {expected, "argument must be " + expected});
}

Value words(TextField field) {
  Value value = text(field);
  value.type = "LIST";
  value.is_list = true;
  value.parse = [parse = value.parse](Config& config, std::string_view text) {
    return parse(config, fmt::format("{}", fmt::join(split_words(text), " ")));
  };
  return value;
}

Value limit(LimitField field) {
  auto write_file = [=](const Config& config) {
    const OutputBufferLimit& limit = read(field, config);
    return fmt::format("{} {} {}", format_bytes(limit.hard_bytes), format_bytes(limit.soft_bytes),
                       limit.soft_s);
  };
  auto parse = [=](Config& config, std::string_view text) -> MaybeError {
    std::vector<std::string> words = split_words(text);
    std::optional<OutputBufferLimit> limit;
    if (words.size() == 3) limit = parse_limit(words[0], words[1], words[2]);
    if (!limit) {
      return ValueError{"a hard size, a soft size and seconds, such as 32MiB 8MiB 60",
                        "argument must be a hard limit, a soft limit and soft seconds"};
    }
    field(config) = *limit;
    return std::nullopt;
  };
  return {.type = "LIMIT",
          .parse = parse,
          .config_text = [=](const Config& config) { return limit_text(read(field, config)); },
          .file_text = write_file};
}

Value limits_by_class(const std::vector<std::pair<std::string, LimitField>>& classes) {
  auto write = [classes](const Config& config) {
    std::string all;
    for (const auto& [name, field] : classes) {
      all += (all.empty() ? "" : " ") + name + " " + limit_text(read(field, config));
    }
    return all;
  };
  auto parse = [classes](Config& config, std::string_view text) -> MaybeError {
    auto error = [](std::string_view sentence) {
      return ValueError{"a class, a hard size, a soft size and seconds", std::string(sentence)};
    };
    std::vector<std::string> words = split_words(text);
    if (words.empty() || words.size() % 4 != 0) {
      return error("Wrong number of arguments in buffer limit configuration.");
    }
    Config changed = config;
    for (size_t at = 0; at < words.size(); at += 4) {
      auto found = std::find_if(classes.begin(), classes.end(), [&](const auto& entry) {
        return entry.first == lower_case(words[at]);
      });
      if (found == classes.end()) {
        return error("Invalid client class specified in buffer limit configuration.");
      }
      std::optional<OutputBufferLimit> limit =
          parse_limit(words[at + 1], words[at + 2], words[at + 3]);
      if (!limit) {
        return error("Error in hard, soft or soft_seconds setting in buffer limit configuration.");
      }
      found->second(changed) = *limit;
    }
    config = std::move(changed);
    return std::nullopt;
  };
  return {.type = "LIMITS", .parse = parse, .config_text = write, .file_text = write};
}

Value notify_flags(NotifyField field) {
  auto parse = [=](Config& config, std::string_view text) -> MaybeError {
    std::optional<NotifyFlags> flags = NotifyFlags::parse(text);
    if (!flags) {
      return ValueError{"letters of Ag$lshzxeKEtmdnocaSTIV",
                        "Invalid event class character. Use 'Ag$lshzxeKEtmdnocaSTIV'."};
    }
    field(config) = *flags;
    return std::nullopt;
  };
  return {
      .type = "LETTERS",
      .parse = parse,
      .config_text = [=](const Config& config) { return read(field, config).to_string(); },
      .file_text = [=](const Config& config) { return quote(read(field, config).to_string()); }};
}

}  // namespace kvorum::config

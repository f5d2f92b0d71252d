//   line         = name { blank value } | "#" comment     values are quoted as in inline commands
//   command line = [file] { "--" name { value } | "--" line }
#include "config/redis_conf.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <optional>
#include <set>

#include "base/file_text.h"
#include "base/function_ref.h"
#include "base/letter_case.h"
#include "config/read_back.h"
#include "config/text.h"
#include "resp/quoting.h"

namespace kvorum::config {

namespace {

// Nothing if the quotes are wrong, or the line is blank.
std::optional<Directive> directive_in(std::string_view line, std::string place) {
  const std::vector<std::string> words = resp::split_quoted(line);
  if (words.empty()) return {};
  return Directive{lower_case(words.front()), {words.begin() + 1, words.end()}, std::move(place)};
}

constexpr std::string_view kBufferLimits = "client-output-buffer-limit";

// Redis must still be able to read the file, so its names are used where it has one. Empty if the
// option needs no line.
std::string conf_line(const Option& option, const Config& config) {
  constexpr std::string_view kBuffer = "server.output_buffer_";
  const std::string text = read_back(option, config);
  if (option.path.starts_with(kBuffer)) {
    return fmt::format("{} {} {}", kBufferLimits, option.path.substr(kBuffer.size()), text);
  }
  // The other classes are options of their own.
  if (option.config_name == kBufferLimits) {
    const auto given = config.tuning_texts.find(option.config_name);
    if (given == config.tuning_texts.end()) return {};
    return fmt::format("{} replica {}", kBufferLimits, given->second);
  }
  if (option.path == "log.level" && config.log.level == LogLevel::kInfo) return "loglevel notice";
  return fmt::format("{} {}", option.config_name,
                     option.value.is_secret ? option.value.file_text(config) : quote(text));
}

const Option* option_set_by(const Directive& directive) {
  if (directive.name != kBufferLimits) return find_directive(directive.name);
  if (directive.values.size() != 4) return nullptr;
  const Option* own = find_path("server.output_buffer_" + lower_case(directive.values.front()));
  return own != nullptr ? own : find_directive(kBufferLimits);
}

std::string without_directives(std::string_view text, FunctionRef<bool(const Directive&)> drops) {
  std::string rest;
  while (!text.empty()) {
    const std::string_view line = take_line(text);
    const std::optional<Directive> directive = directive_in(line, "");
    if (!directive || !drops(*directive)) rest.append(line).append("\n");
  }
  return rest;
}

// A flag with its values, or an argument that belongs to no flag.
struct Argument {
  enum class Kind : uint8_t { kOwn, kSwitch, kShared, kRedis, kFile };
  Kind kind = Kind::kOwn;
  std::vector<std::string> words = {};
  Directive directive = {};
};

Argument take_argument(std::span<const char* const>& rest) {
  using enum Argument::Kind;
  Argument argument;
  const auto take = [&] {
    argument.words.emplace_back(rest.front());
    rest = rest.subspan(1);
    return argument.words.back();
  };
  const auto value_follows = [&] {
    return !rest.empty() && !std::string_view(rest.front()).starts_with("--");
  };
  const std::string first = take();
  if (is_switch(first)) return {kSwitch, {first}};
  if (!first.starts_with("--")) {
    const bool is_yaml = first.ends_with(".yaml") || first.ends_with(".yml");
    const bool is_flag = first.size() > 1 && first.starts_with('-');
    return {is_yaml || is_flag || first.empty() ? kOwn : kFile, {first}};
  }
  Directive& directive = argument.directive;
  const size_t end = std::min(first.find_first_of("= "), first.size());
  directive = {lower_case(first.substr(2, end - 2)), {}, "--"};
  const bool is_line = first[end] == ' ';
  if (first[end] == '=') directive.values.push_back(first.substr(end + 1));
  if (is_line) directive = directive_in(first.substr(2), "--").value_or(directive);
  // The first value may look like a flag, unless it is optional.
  const bool needs_value = directive.name != "save" && directive.name != "replica";
  if (end == first.size() && needs_value && !rest.empty()) directive.values.push_back(take());
  while (value_follows()) directive.values.push_back(take());
  // From a list in YAML, which no shell has read.
  if (directive.name == "save" && (directive.text() == R"("")" || directive.text() == "''"))
    directive.values.clear();

  const Option* option = find_directive(directive.name);
  if (option == nullptr || directive.name.find('.') != std::string::npos) return argument;
  const bool has_list = option->value.is_list && directive.values.size() > 1;
  argument.kind = option->flag == directive.name && !is_line && !has_list ? kShared : kRedis;
  return argument;
}

}  // namespace

std::string Directive::text() const {
  return fmt::format("{}", fmt::join(values, " "));
}

Result<std::vector<Directive>> parse_redis_conf(std::string_view text, std::string_view file_name) {
  if (ends_lines_with_cr(text)) {
    return fail("{}: its lines end with CR alone; save it with LF or CRLF", file_name);
  }
  std::vector<Directive> directives;
  for (int number = 1; !text.empty(); ++number) {
    const std::string_view line = without_blanks(take_line(text));
    if (line.empty() || line.starts_with('#')) continue;
    const std::string place = fmt::format("{}:{}: ", file_name, number);
    std::optional<Directive> directive = directive_in(line, place);
    if (!directive) return fail("{}this line has unbalanced quotes, or is not text", place);
    directives.push_back(std::move(*directive));
  }
  return directives;
}

Result<std::string> edit_redis_conf(std::string_view text, std::string_view file_name,
                                    std::span<const Option* const> changed, const Config& config) {
  if (auto valid = parse_redis_conf(text, file_name); !valid) return tl::unexpected(valid.error());
  std::string edited = without_directives(text, [changed](const Directive& directive) {
    return std::ranges::count(changed, option_set_by(directive)) > 0;
  });
  for (const Option* option : changed) {
    const std::string line = conf_line(*option, config);
    if (!line.empty()) edited.append(line).append("\n");
  }
  return edited;
}

std::string edit_user_lines(std::string_view text, const UserLines& users, UserLines& configured) {
  std::set<std::string> elsewhere;
  for (const auto& user : configured) elsewhere.insert(user.front());
  std::string edited = without_directives(text, [&elsewhere](const Directive& directive) {
    if (directive.name != "user" || directive.values.empty()) return false;
    elsewhere.erase(directive.values.front());
    return true;
  });
  std::erase_if(configured, [&](const auto& user) { return !elsewhere.contains(user.front()); });
  for (const auto& user : users) {
    if (elsewhere.contains(user.front())) continue;
    edited += "user";
    for (const std::string& word : user) resp::append_word(edited.append(" "), word);
    edited += '\n';
    configured.push_back(user);
  }
  return edited;
}

bool is_named_like_redis(std::string_view program) {
  const std::filesystem::path name = std::filesystem::path(program).filename();
  return name == "redis-server" || name == "valkey-server";
}

bool is_switch(std::string_view flag) {
  constexpr std::string_view kSwitches[] = {"--check-config", "--print-config", "--version",
                                            "--help"};
  std::string name(flag);
  std::ranges::replace(name, '_', '-');
  return std::ranges::count(kSwitches, name) > 0;
}

CommandLine divide_command_line(std::span<const char* const> arguments) {
  using enum Argument::Kind;
  std::vector<Argument> all;
  for (auto rest = arguments.subspan(1); !rest.empty();) all.push_back(take_argument(rest));
  const auto has = [&all](Argument::Kind kind) {
    return std::ranges::count(all, kind, &Argument::kind) > 0;
  };
  const bool has_yaml = std::ranges::any_of(
      all, [](const Argument& each) { return each.directive.name == "config"; });
  CommandLine line;
  line.replaces_redis = !has_yaml && (is_named_like_redis(arguments.front()) || has(kFile) ||
                                      (has(kRedis) && !has(kOwn)));
  for (Argument& each : all) {
    if (each.kind == kFile && line.redis_conf.empty() && !has_yaml) {
      line.redis_conf = each.words.front();
    } else if (each.kind == kRedis || (each.kind == kShared && line.replaces_redis)) {
      line.directives.push_back(std::move(each.directive));
    } else {
      line.own.insert(line.own.end(), each.words.begin(), each.words.end());
    }
  }
  return line;
}

}  // namespace kvorum::config

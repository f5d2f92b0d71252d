#include "config/other_formats.h"

#include <fmt/format.h>

#include "base/file_text.h"
#include "base/letter_case.h"
#include "config/redis_reading.h"
#include "config/text.h"

namespace kvorum::config {

namespace {

// How many lines have each form.
struct LineForms {
  size_t yaml = 0;         // name: value
  size_t assignments = 0;  // name = value, or [section]
  size_t directives = 0;   // name value, with a name of Redis
  size_t of_sentinel = 0;
};

LineForms forms_in(std::string_view text) {
  LineForms forms;
  for (text = without_byte_order_mark(text); !text.empty();) {
    const std::string line = lower_case(without_blanks(take_line(text)));
    const bool bracket = line.starts_with('[');
    const size_t end = line.find_first_not_of(kNameCharacters, bracket ? 1 : 0);
    if (end == 0 || end == std::string::npos) continue;
    const std::string name = line.substr(0, end);
    const std::string_view rest = without_blanks(std::string_view(line).substr(end));
    const bool is_directive = kBlanks.find(line[end]) != std::string_view::npos &&
                              !rest.starts_with("= ") && find_directive(name) != nullptr;
    if (is_directive) {
      ++(name == "sentinel" ? forms.of_sentinel : forms.directives);
    } else if (rest.starts_with(bracket ? ']' : '=')) {
      ++forms.assignments;
    } else if (rest.starts_with(':')) {
      ++forms.yaml;
    }
  }
  return forms;
}

}  // namespace

std::optional<std::string> advice_for_other_format(std::string_view text,
                                                   std::string_view file_name,
                                                   FileFormat expected) {
  const LineForms forms = forms_in(text);
  if (forms.yaml > 0) {
    if (expected == FileFormat::kYaml || forms.directives > 0) return std::nullopt;
    return fmt::format("{0}: this is YAML, not a redis.conf. Run: kvorum --config {0}", file_name);
  }
  if (forms.of_sentinel > 0) {
    return fmt::format("{}: this is a sentinel.conf. {}", file_name, kSentinelAdvice);
  }
  if (forms.assignments > forms.directives) {
    return fmt::format(
        "{}: this looks like TOML or INI, but kvorum's options are YAML. Write `section.name: "
        "value` for each, and give the file with --config. 'kvorum --print-config' lists them",
        file_name);
  }
  if (expected == FileFormat::kRedisConf || forms.directives == 0) return std::nullopt;
  return fmt::format(
      "{0}: this is a redis.conf, but --config takes YAML. 'kvorum {0}' starts a node with it, and "
      "'kvorum {0} --print-config' prints the equivalent options",
      file_name);
}

std::vector<std::string> traces_of_pasting(std::string_view text, std::string_view file_name) {
  constexpr std::string_view kNoBreakSpace = "\xc2\xa0";
  std::vector<std::string> errors;
  text = without_byte_order_mark(text);
  for (int number = 1; !text.empty(); ++number) {
    const std::string_view line = without_blanks(take_line(text));
    if (line.starts_with("```") || line.starts_with("~~~")) {
      errors.push_back(
          fmt::format("{}:{}: this line is a Markdown fence; remove it", file_name, number));
    } else if (line.find(kNoBreakSpace) < line.find_first_of("#\"'")) {
      errors.push_back(fmt::format(
          "{}:{}: this line has a no-break space (U+00A0); use a plain space", file_name, number));
    }
  }
  return errors;
}

}  // namespace kvorum::config

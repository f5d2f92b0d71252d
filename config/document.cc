#include <fmt/format.h>

#include <algorithm>

#include "base/split.h"
#include "config/options.h"

namespace kvorum::config {

namespace {

constexpr size_t kColumnsMax = 100;

constexpr std::string_view kTop =
    "# All options of kvorum, with their defaults as comments. Every option is also a flag, with\n"
    "# dashes instead of underscores: --server.io-threads 2. Flags override this file. Options\n"
    "# marked CONFIG SET can also be changed at run time, under the name given there. CONFIG\n"
    "# REWRITE saves such changes to this file. Sizes accept KiB, MiB and GiB (kb, mb and gb mean\n"
    "# the same).\n";

// The indentation of the options in a section.
std::string indent_in(std::string_view section) {
  return std::string(2 + 2 * static_cast<size_t>(std::ranges::count(section, '.')), ' ');
}

// A nested section comes right after the options of its parent.
std::string header(std::string_view section) {
  const size_t dot = section.rfind('.');
  if (dot == std::string_view::npos) return fmt::format("\n{}:\n", section);
  return fmt::format("\n{}{}:\n", indent_in(section.substr(0, dot)), section.substr(dot + 1));
}

// `text` as comment lines.
std::string as_comment(std::string_view text, const std::string& indent) {
  const std::string start = indent + "#";
  std::string out;
  std::string line(start);
  while (!text.empty()) {
    const std::string_view word = take_until(text, ' ');
    if (line.size() > start.size() && line.size() + 1 + word.size() > kColumnsMax) {
      out += line + "\n";
      line = start;
    }
    line += " ";
    line += word;
  }
  return out + line + "\n";
}

std::string documentation(const Option& option, const std::string& indent) {
  std::string text = as_comment(option.doc, indent);
  if (option.change == Change::kAtRunTime) {
    text += as_comment("CONFIG SET " + option.config_name, indent);
  }
  return text;
}

}  // namespace

std::string yaml_document(const Config& config, const GivenOptions& given) {
  const Config defaults;
  std::string out(kTop);
  std::string section;
  for (const Option& option : options()) {
    if (!option.in_file()) continue;
    if (option.section() != section) {
      section = option.section();
      out += header(section);
    } else {
      out += "\n";
    }
    std::string text = option.value.file_text(config);
    const bool is_default = !given.contains(&option) && text == option.value.file_text(defaults);
    if (option.value.is_secret) text = quote(option.value.config_text(config));
    const std::string indent = indent_in(section);
    out += documentation(option, indent);
    out += fmt::format("{}{}{}: {}\n", indent, is_default ? "#" : "", option.name(), text);
  }
  return out;
}

}  // namespace kvorum::config

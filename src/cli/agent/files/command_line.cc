#include "cli/agent/files/command_line.h"

#include <algorithm>

#include "base/letter_case.h"
#include "cli/agent/files/settings.h"
#include "cli/agent/files/words.h"

namespace kvorum::cli::agent {

namespace {

constexpr std::string_view kSourceFlags = "config-dir config-file config-format hcl";

Status add_source(const std::string& flag, const std::string& value, CommandLine& line) {
  if (flag != "config-format") {
    (flag == "hcl" ? line.hcl : line.paths).push_back(value);
  } else if (is_among(value, "hcl json")) {
    line.notation = value == "hcl" ? Notation::kHcl : Notation::kJson;
  } else {
    return fail("-config-format: write hcl or json");
  }
  return ok();
}

Status add_setting(const Setting& row, const std::string& flag, const std::string& value,
                   CommandLine& line) {
  if (!row.is_read()) {
    if (row.treatment == Treatment::kNoEffect) {
      line.warnings.push_back(warning_about(kCommandLine, "-" + flag, &row));
    }
    return ok();
  }
  Json& setting = line.settings[std::string(row.name())];
  if (row.shape == Shape::kTexts) {
    setting.push_back(value);
  } else if (row.shape == Shape::kTextMap) {
    const size_t colon = value.find(':');
    setting[value.substr(0, colon)] = colon == value.npos ? "" : value.substr(colon + 1);
  } else if (row.shape == Shape::kFlag) {
    const bool is_true = is_among(lower_case(value), "1 t true");
    if (!is_true && !is_among(lower_case(value), "0 f false")) {
      return fail("-{}: write true or false", flag);
    }
    setting = is_true;
  } else if (row.shape == Shape::kText || row.shape == Shape::kDuration) {
    setting = value;
  } else {
    setting = Json::parse(value, nullptr, false);
    if (!setting.is_number()) return fail("-{}: write a whole number", flag);
  }
  return ok();
}

}  // namespace

Result<CommandLine> CommandLine::take_from(std::vector<std::string>& arguments,
                                           std::string_view own_flags) {
  CommandLine line;
  std::vector<std::string> others;
  for (size_t i = 0; i < arguments.size(); ++i) {
    const std::string& word = arguments[i];
    const size_t dashes = std::min(word.find_first_not_of('-'), word.size());
    const size_t mark = word.find('=');
    const std::string flag = word.substr(dashes, mark - dashes);
    const auto rows = all_settings();
    const auto row = std::ranges::find_if(rows, [&flag](const Setting& each) {
      return is_among(flag, each.flags) || is_among(flag + '=', each.flags);
    });
    const bool is_source = is_among(flag, kSourceFlags);
    const bool has_dashes = dashes == 1 || (dashes == 2 && !is_among(flag, own_flags));
    if (!has_dashes || (row == rows.end() && !is_source)) {
      others.push_back(word);
      continue;
    }
    const bool takes_next = mark == word.npos && (is_source || !is_among(flag, row->flags));
    if (takes_next && ++i == arguments.size()) return fail("{}: its value is missing", word);
    const std::string value = takes_next          ? arguments[i]
                              : mark == word.npos ? "true"
                                                  : word.substr(mark + 1);
    const Status added =
        is_source ? add_source(flag, value, line) : add_setting(*row, flag, value, line);
    if (!added) return tl::unexpected(added.error());
  }
  arguments = std::move(others);
  return line;
}

}  // namespace kvorum::cli::agent

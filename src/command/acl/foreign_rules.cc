#include "command/acl/foreign_rules.h"

#include "base/letter_case.h"
#include "base/split.h"

namespace kvorum::command::acl {
namespace {

// Each stands between spaces.
constexpr std::string_view kForeignNames =
    " @array @bloom @cms @cuckoo @json @search @tdigest @timeseries @topk"
    " host: post stralgo sflush"
    " arcount ardel ardelrange arget argetrange argrep arinfo arinsert arlastitems arlen armget"
    " armset arnext arop arring arscan arseek arset"
    " vadd vcard vdim vemb vgetattr vinfo vismember vlinks vrandmember vrange vrem vsetattr vsim ";

bool names_foreign_command(std::string_view rule) {
  if (!rule.starts_with('+') && !rule.starts_with('-')) return false;
  const std::string_view name = rule.substr(1);
  const std::string_view parent = name.substr(0, name.find('|'));
  const auto is_listed = [](std::string_view each) {
    return kForeignNames.find(fmt::format(" {} ", each)) != std::string_view::npos;
  };
  // The commands of modules have a dot, as in json.get.
  return is_listed(name) || is_listed(parent) || parent.find('.') != std::string_view::npos;
}

Rules without_foreign(const Rules& rules) {
  Rules kept;
  for (const std::string& rule : rules) {
    if (rule.starts_with('(')) {
      const auto words = split(std::string_view(rule).substr(1, rule.size() - 2), ' ');
      const Rules inner = without_foreign({words.begin(), words.end()});
      kept.push_back(fmt::format("({})", fmt::join(inner, " ")));
    } else if (!names_foreign_command(lower_case(rule))) {
      kept.push_back(rule);
    }
  }
  return kept;
}

}  // namespace

Result<User> user_of_file(std::string_view name, const Rules& rules, const CommandTable& known) {
  const User fresh{.name = std::string(name)};
  return changed_by(fresh, without_foreign(rules), &known).and_then([&](const User&) {
    return changed_by(fresh, rules, nullptr);
  });
}

}  // namespace kvorum::command::acl

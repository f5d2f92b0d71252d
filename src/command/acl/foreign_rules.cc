#include "command/acl/foreign_rules.h"

#include <algorithm>

#include "command/introspection/key_specs.h"
#include "command/parse.h"

namespace kvorum::command::acl {
namespace {

// Each stands between spaces.
constexpr std::string_view kForeignNames =
    " @array @bloom @cms @cuckoo @json @search @tdigest @timeseries @topk"
    " host: post stralgo clusterscan hotkeys sflush trimslots xidmprecord"
    " client|import-source memory|malloc-stats"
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

// The rules without `alldbs`, and if `strict` without those for foreign commands.
Result<Rules> without_foreign(const Rules& rules, bool strict) {
  Rules kept;
  for (const std::string& rule : rules) {
    const std::string word = lower_case(rule);
    if (word == "resetdbs" || word.starts_with("db=")) {
      return fail("ERR '{}': permissions hold for all databases. Limit the user by key patterns",
                  rule);
    }
    if (rule.starts_with('(')) {
      const auto words = split_words(std::string_view(rule).substr(1, rule.size() - 2));
      Result<Rules> inner = without_foreign({words.begin(), words.end()}, strict);
      if (!inner) return inner;
      kept.push_back(fmt::format("({})", fmt::join(*inner, " ")));
    } else if (word != "alldbs" && !(strict && names_foreign_command(word))) {
      kept.push_back(rule);
    }
  }
  return kept;
}

}  // namespace

Result<User> user_of_file(std::string_view name, const Rules& rules, const CommandTable& known) {
  const auto make = [&](const CommandTable* table) {
    return without_foreign(rules, table != nullptr).and_then([&](const Rules& kept) {
      return changed_by({.name = std::string(name)}, kept, table);
    });
  };
  return make(&known).and_then([&](const User&) { return make(nullptr); });
}

}  // namespace kvorum::command::acl

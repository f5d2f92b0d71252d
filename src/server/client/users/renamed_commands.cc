#include "server/client/users/renamed_commands.h"

#include <utility>

#include "base/letter_case.h"
#include "command/acl/user.h"
#include "config/text.h"

namespace kvorum::server {

RenamedCommands::RenamedCommands(const Config::Redis& options) {
  for (const auto& [from, to] : options.renamed) {
    std::string usual = std::exchange(usual_names_.emplace(from, from).first->second, {});
    if (!to.empty()) usual_names_[to] = std::move(usual);
  }
}

bool RenamedCommands::translate(command::Args& args) {
  const auto found = usual_names_.find(lower_case(args[0]));
  if (found == usual_names_.end()) return true;
  if (found->second.empty()) return false;
  args_.assign(args.begin(), args.end());
  args_[0] = found->second;
  args = args_;
  return true;
}

Status check_renamed(const Config::Redis& options, const command::CommandTable& table) {
  std::map<std::string, bool> changed;
  // The rules of users also know the commands that only Redis has.
  const auto exists = [&](const std::string& name) {
    if (changed.contains(name)) return changed.at(name);
    return name.find_first_not_of(config::kNameCharacters) == std::string::npos &&
           command::acl::parse_users("user any -" + name, table).has_value();
  };
  for (const auto& [from, to] : options.renamed) {
    if (!exists(from)) return fail("rename-command: there is no command '{}'", from);
    changed[from] = false;
    if (to.empty()) continue;
    if (changed.contains(to) ? changed.at(to) : table.find_name(to) != nullptr) {
      return fail("rename-command: the new name of '{}' is taken; choose another", from);
    }
    changed[to] = true;
  }
  return ok();
}

std::vector<std::string> rules_against_renamed(const Config::Redis& options,
                                               const command::CommandTable& table) {
  std::vector<std::string> rules;
  for (const auto& [from, to] : options.renamed) {
    if (from != to && table.find_name(from) != nullptr) rules.push_back("-" + from);
  }
  return rules;
}

}  // namespace kvorum::server

#include "command/acl/database_access.h"

#include <algorithm>

#include "command/introspection/categories.h"
#include "command/parse.h"

namespace kvorum::command::acl {
namespace {

bool reaches_all_databases(const CommandSpec& spec) {
  constexpr std::string_view kNames[] = {"flushall", "sync", "raft|backup", "raft|archive",
                                         "raft|import"};
  // etcd's keys are in a database that no rule can name.
  return std::ranges::find(kNames, spec.name) != std::end(kNames) || has_flag(spec, kFlagEtcd);
}

bool reaches_selected_database(const CommandSpec& spec) {
  if (spec.name == "swapdb" || has_flag(spec, kFlagPubSub)) return false;
  return spec.keys.first != 0 || has_flag(spec, kFlagReadOnly | kFlagWrite | kFlagScript) ||
         is_in_category(spec, "@keyspace") || spec.name.ends_with("keysinslot");
}

// The arguments among which every number is that of a database.
Args database_arguments(const CommandSpec& spec, Args args) {
  if (spec.name == "select" || spec.name == "swapdb") return args.subspan(1);
  if (spec.name == "move") return args.subspan(2);
  return spec.name == "copy" ? args.subspan(3) : Args();
}

}  // namespace

std::optional<Denial> check_databases(const Selector& selector, const CommandSpec& spec, Args args,
                                      SelectedDatabase selected) {
  if (!selector.databases) return std::nullopt;
  for (const std::string_view arg : database_arguments(spec, args)) {
    const int64_t number = parse_integer(arg).value_or(-1);
    if (number >= 0 && static_cast<uint64_t>(number) < selected.count &&
        !selector.allows_database(static_cast<uint32_t>(number))) {
      return Denial{Denial::Reason::kDatabase, std::string(arg)};
    }
  }
  const bool allowed = !reaches_all_databases(spec) && (selector.allows_database(selected.number) ||
                                                        !reaches_selected_database(spec));
  if (allowed) return std::nullopt;
  return Denial{Denial::Reason::kDatabase, std::string(spec.name)};
}

bool covers_databases(const Selector& now, const Selector& before) {
  return !now.databases ||
         (before.databases && std::ranges::includes(*now.databases, *before.databases));
}

}  // namespace kvorum::command::acl

#include "command/acl/permissions.h"

#include <algorithm>
#include <tuple>

#include "command/etcd/access.h"
#include "command/introspection/categories.h"
#include "command/introspection/key_specs.h"
#include "command/parse.h"
#include "command/types/sort_options.h"
#include "state/database.h"

namespace kvorum::command::acl {
namespace {

using Reason = Denial::Reason;

std::string_view parent_of(std::string_view name) {
  return name.substr(0, name.find('|'));
}

bool rule_names(std::string_view name, const CommandSpec& spec, Args args) {
  if (name.starts_with('@')) return is_in_category(spec, name);
  if (name == spec.name || name == parent_of(spec.name)) return true;
  return parent_of(name) == spec.name && args.size() > 1 &&
         is_word(args[1], name.substr(spec.name.size() + 1));
}

bool allows_command(const Selector& selector, const CommandSpec& spec, Args args) {
  if ((spec.flags & kFlagNoAuth) != 0) return true;
  for (auto rule = selector.commands.rbegin(); rule != selector.commands.rend(); ++rule) {
    if (rule_names(std::string_view(*rule).substr(1), spec, args)) return rule->front() == '+';
  }
  return selector.all_commands;
}

// 0 for a command that only learns something about the value, such as its length.
uint8_t access_in(std::string_view key_flags) {
  const auto has = [key_flags](std::string_view flag) {
    return key_flags.find(flag) != std::string_view::npos;
  };
  const bool writes = has("insert") || has("update") || has("delete");
  return static_cast<uint8_t>((has("access") ? kMayRead : 0) | (writes ? kMayWrite : 0));
}

std::optional<Denial> check_keys(const Patterns& allowed, const CommandSpec& spec, Args args) {
  // These name the history of changes, which shows each user only the keys that it may read.
  const bool reads_history = spec.group == "stream" && std::holds_alternative<Local>(spec.handler);
  if (allowed.all || reads_history) return std::nullopt;
  if (has_flag(spec, kFlagEtcd)) {
    const std::optional<std::string> key = mvcc::denied_key(allowed, spec, args[1]);
    return key ? std::optional(Denial{Reason::kKey, *key}) : std::nullopt;
  }
  if (spec.name == "raft|import" && !allowed.contain("*", kMayBoth)) {
    return Denial{Reason::kKey, "*"};
  }
  size_t position = 0;
  for (const auto& [key, flags] : flagged_keys_of(spec, args)) {
    if (!allowed.allow(key, access_in(flags)))
      return Denial{Reason::kKey, std::string(key), position};
    ++position;
  }
  return std::nullopt;
}

std::optional<Denial> check_channels(const Patterns& allowed, const CommandSpec& spec, Args args) {
  if (allowed.all || (spec.flags & kFlagPubSub) == 0) return std::nullopt;
  const bool publishes = has_flag(spec, kFlagPublishes);
  const bool by_pattern = spec.role == Role::kPatternSubscribe;
  if (!publishes && !subscribes(spec)) return std::nullopt;
  for (size_t i = 1; i < (publishes ? 2 : args.size()); ++i) {
    // Watches depend on the permissions for keys instead.
    if (may_watch(spec) && is_watch_channel(args[i])) continue;
    if (by_pattern ? allowed.contain(args[i], kMayBoth) : allowed.allow(args[i], kMayBoth))
      continue;
    return Denial{Reason::kChannel, std::string(args[i]), i};
  }
  return std::nullopt;
}

// BY and GET can read any key.
std::optional<Denial> check_sort_options(const Patterns& allowed, const CommandSpec& spec,
                                         Args args) {
  if (!spec.name.starts_with("sort") || allowed.contain("*", kMayRead)) return std::nullopt;
  std::string unused;
  resp::ReplyWriter error(unused, resp::Protocol::kResp2);
  const std::optional<SortOptions> options = parse_sort(args, true, error);
  if (options && options->by && options->by->is_variable())
    return Denial{Reason::kSortOption, "BY"};
  if (options && !options->get.empty()) return Denial{Reason::kSortOption, "GET"};
  return std::nullopt;
}

// The writes of etcd's API can return any values.
bool allows_etcd_reply(const Selector& selector, const CommandSpec& spec) {
  if (!has_flag(spec, kFlagEtcd) || !is_write(spec)) return true;
  CommandSpec as_read = spec;
  as_read.flags = kFlagReadOnly | (spec.flags & kFlagFast);
  return allows_command(selector, as_read, {});
}

std::optional<Denial> check_selector(const Selector& selector, const CommandSpec& spec, Args args,
                                     SelectedDatabase database) {
  if (auto denial = check_databases(selector, spec, args, database)) return denial;
  if (!allows_command(selector, spec, args) || !allows_etcd_reply(selector, spec))
    return Denial{Reason::kCommand, std::string(spec.name)};
  if (auto denial = check_keys(selector.keys, spec, args)) return denial;
  if (auto denial = check_channels(selector.channels, spec, args)) return denial;
  return check_sort_options(selector.keys, spec, args);
}

void add_allowed(const Selector& selector, Access access, Patterns& allowed) {
  allowed.all |= selector.keys.contain("*", access);
  for (const Pattern& pattern : selector.keys.some) {
    if ((pattern.access & access) != 0)
      allowed.some.push_back({pattern.text, access, pattern.glob});
  }
}

// The commands that return the content of a key, by its storage::ValueType. DUMP and FETCH stand
// for all types.
constexpr std::string_view kContentReads[] = {
    " get mget getrange substr getbit bitfield_ro ",
    " lrange lindex ",
    " smembers sscan srandmember sunion sinter sdiff ",
    " zrange zrevrange zrangebyscore zrevrangebyscore zscan zrandmember zunion zinter zdiff ",
    " hget hmget hgetall hscan hrandfield ",
    " xrange xrevrange xread "};

// The keys that the user can read with one of these commands.
ReadableKeys keys_read_with(const User& user, const std::vector<const CommandSpec*>& commands) {
  ReadableKeys readable;
  for (const Selector& selector : user.selectors) {
    if (!selector.databases) continue;
    for (const uint32_t database : *selector.databases) readable.in_named.try_emplace(database);
  }
  for (const Selector& selector : user.selectors) {
    const auto is_allowed = [&selector](const CommandSpec* spec) {
      return allows_command(selector, *spec, {});
    };
    if (std::ranges::none_of(commands, is_allowed)) continue;
    if (!selector.databases) add_allowed(selector, kMayRead, readable.elsewhere);
    for (auto& [database, patterns] : readable.in_named) {
      if (selector.allows_database(database)) add_allowed(selector, kMayRead, patterns);
    }
  }
  return readable;
}

// Whatever their types are.
bool covers_names(const ReadableKeys& now, const ReadableKeys& before) {
  const auto is_covered = [&now](const auto& named) {
    return covers(now.in(named.first), named.second);
  };
  return covers(now.elsewhere, before.elsewhere) &&
         std::ranges::all_of(before.in_named, is_covered);
}

bool covers_selector(const Selector& now, const Selector& before, const CommandTable& table) {
  if (!covers_databases(now, before)) return false;
  if (!covers(now.keys, before.keys) || !covers(now.channels, before.channels)) return false;
  const auto kept = [&](const CommandSpec& spec, Args args) {
    return allows_command(now, spec, args) || !allows_command(before, spec, args);
  };
  for (const std::string& rule : before.commands) {
    const std::string_view name = std::string_view(rule).substr(1);
    const std::string_view call[] = {parent_of(name), name.substr(name.find('|') + 1)};
    const CommandSpec* spec = table.find_name(call[0]);
    if (spec != nullptr && !kept(*spec, call)) return false;
  }
  return std::ranges::all_of(table.all_rows(),
                             [&](const CommandSpec* spec) { return kept(*spec, {}); });
}

}  // namespace

std::string Denial::text(std::string_view user, bool detailed) const {
  if (reason == Reason::kCommand)
    return fmt::format("User {} has no permissions to run the '{}' command", user, object);
  if (reason == Reason::kSortOption) {
    return fmt::format("{} option of SORT denied due to insufficient ACL permissions.", object);
  }
  if (reason == Reason::kDatabase) {
    if (!detailed) return "No permissions to access database";
    return fmt::format("User {} has no permissions to access database {}", user, object);
  }
  const char* kind = reason == Reason::kKey ? "key" : "channel";
  if (!detailed) return fmt::format("No permissions to access a {}", kind);
  return fmt::format("User {} has no permissions to access the '{}' {}", user, object, kind);
}

std::optional<Denial> check(const User& user, const CommandTable& table, const CommandSpec& spec,
                            Args args, SelectedDatabase database) {
  // The table may have chosen a row that only reads, but rules are about the name that was sent.
  const CommandSpec& named =
      spec.name.ends_with("_ro") ? *table.find_name(shown_key(args[0])) : spec;
  std::optional<Denial> furthest;
  for (const Selector& selector : user.selectors) {
    std::optional<Denial> denial = check_selector(selector, named, args, database);
    if (!denial) return std::nullopt;
    if (!furthest || std::tie(denial->reason, denial->position) >
                         std::tie(furthest->reason, furthest->position)) {
      furthest = std::move(denial);
    }
  }
  return furthest;
}

ReadableKeys readable_keys(const User& user, const CommandTable& table) {
  std::vector<const CommandSpec*> reads = table.all_rows();
  std::erase_if(reads, [](const CommandSpec* spec) {
    if (!is_in_category(*spec, "@read")) return true;
    const std::vector<KeySpec> keys = key_specs_of(*spec);
    return keys.empty() || access_in(keys.front().flags) != kMayRead;
  });
  ReadableKeys readable = keys_read_with(user, reads);
  std::vector<ReadableKeys> by_type;
  for (const std::string_view names : kContentReads) {
    std::vector<const CommandSpec*> of_type = reads;
    std::erase_if(of_type, [names](const CommandSpec* spec) {
      return names.find(fmt::format(" {} ", spec->name)) == std::string_view::npos &&
             spec->name != "dump" && spec->name != "fetch";
    });
    by_type.push_back(keys_read_with(user, of_type));
  }
  const auto has_all = [&readable](const ReadableKeys& keys) { return covers(keys, readable); };
  if (!std::ranges::all_of(by_type, has_all)) readable.by_type = std::move(by_type);
  return readable;
}

Patterns keys_allowed_with(const User& user, const CommandSpec& spec, Access access,
                           uint32_t database) {
  Patterns allowed;
  for (const Selector& selector : user.selectors) {
    if (selector.allows_database(database) && allows_command(selector, spec, {}))
      add_allowed(selector, access, allowed);
  }
  return allowed;
}

bool reads_everything_with(const User& user, const CommandSpec& spec) {
  return std::ranges::any_of(user.selectors, [&spec](const Selector& selector) {
    return !selector.databases && allows_command(selector, spec, {}) &&
           selector.keys.contain("*", kMayRead);
  });
}

bool covers(const Patterns& now, const Patterns& before) {
  return now.all ||
         (!before.all && std::ranges::all_of(before.some, [&now](const Pattern& pattern) {
           return now.contain(pattern.text, pattern.access);
         }));
}

bool covers(const ReadableKeys& now, const ReadableKeys& before) {
  for (size_t number = 0; number < std::size(kContentReads); ++number) {
    const auto type = static_cast<storage::ValueType>(number);
    if (!covers_names(now.as(type), before.as(type))) return false;
  }
  return covers_names(now, before);
}

bool covers(const User& now, const User& before, const CommandTable& table) {
  for (size_t i = 0; i < before.selectors.size(); ++i) {
    const Selector& counterpart = now.selectors[i < now.selectors.size() ? i : 0];
    if (!covers_selector(counterpart, before.selectors[i], table)) return false;
  }
  return true;
}

}  // namespace kvorum::command::acl

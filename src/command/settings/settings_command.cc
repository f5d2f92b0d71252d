#include "command/settings/settings_command.h"

#include <algorithm>
#include <utility>

#include "base/feature_level.h"
#include "command/parse.h"
#include "command/settings/settings_ledger.h"
#include "command/shared/stored_options.h"
#include "state/cache/cache_keeper.h"
#include "state/keyspace.h"

namespace kvorum::command {
namespace {

bool changes_caches(const Settings& changes) {
  return changed_cache_options({}, changes) != CacheOptions();
}

// A limit that nobody has named now may be a memory budget, or long forgotten. So keys that were
// safe so far must fit into it.
Status check_new_victims(Keyspace& keys, const CacheRules& before, const CacheRules& after) {
  const CacheLimit limit = after.shared_limit();
  if (!limit.evicts()) return ok();
  std::vector<uint32_t> sharing;
  bool offers_more = false;
  for (const uint32_t database : keys.keys().databases().in_use()) {
    if (after.own_limit(database) != nullptr || keys.keys().counts(database).keys == 0) continue;
    sharing.push_back(database);
    const CacheLimit old = before.limit_of(database);
    offers_more |= !old.evicts() || before.own_limit(database) != nullptr ||
                   limit.max_bytes < old.max_bytes ||
                   (is_volatile(old.policy) && !is_volatile(limit.policy));
  }
  if (!offers_more || !count_exceeds(keys, sharing, limit.max_bytes)) return ok();
  return fail(
      "ERR CONFIG SET failed - the data exceed maxmemory, so this would evict keys at once. "
      "If they may be evicted, name the limit too: CONFIG SET maxmemory-policy {} maxmemory {}",
      policy_name(limit.policy), limit.max_bytes);
}

Status change_caches(Keyspace& keys, const Settings& changes, bool names_limit) {
  if (!changes_caches(changes)) return ok();
  const CacheRules& before = keys.cache_keeper().caches().rules;
  CacheRules rules = before;
  rules.options = changed_cache_options(rules.options, changes);
  rules.held_back &= rules.shared_limit().policy == EvictionPolicy::kNone;
  if (Status safe = names_limit ? ok() : check_new_victims(keys, before, rules); !safe) return safe;
  keys.cache_keeper().set_rules(std::move(rules), keys.last_finished_change());
  return ok();
}

// One start with other options must not expose the registry, so only CONFIG SET drops a prefix.
void protect_registry(Keyspace& keys, const SettingsLedger& ledger, bool may_drop) {
  CacheRules rules = keys.cache_keeper().caches().rules;
  if (rules.options == CacheOptions()) return;
  std::set<std::string> prefixes = ledger.registry_prefixes();
  if (!may_drop) prefixes.insert(rules.registry_prefixes.begin(), rules.registry_prefixes.end());
  if (std::ranges::equal(prefixes, rules.registry_prefixes)) return;
  rules.registry_prefixes.assign(prefixes.begin(), prefixes.end());
  keys.cache_keeper().set_rules(std::move(rules), keys.last_finished_change());
}

Status change_others(Keyspace& keys, const Settings& changes, bool by_command) {
  const auto first_user = changes.lower_bound(setting::kUser);
  if (first_user != changes.end() && is_user_setting(first_user->first)) {
    const acl::StoredUsers users = changed_users(acl::read_users(keys.view()), changes);
    if (Status stored = acl::store_configured_users(keys, users); !stored) return stored;
  }
  if (changes.contains(setting::kPassword)) {
    acl::store_shared_password(keys, password_hashes_of(setting_in(changes, setting::kPassword)),
                               by_command);
  }
  for (const auto& [name, row] : kStoredSettings) {
    if (changes.contains(name)) write_option(keys, row, setting_in(changes, name));
  }
  return ok();
}

// A part of a start that is refused is left out. The member then logs the difference.
void hear_member(Keyspace& keys, SettingsLedger& ledger, const SettingsReport& report) {
  const Settings current = read_settings(keys.view(), /*with_users=*/true);
  const raft::Configuration cluster = *keys.view().applied_state().configuration;
  const auto is_edited = [&](const char* name) { return ledger.is_edited(report, name); };
  const bool joins = !ledger.knows(report.node) && cluster.members.size() > 1;
  const bool is_new = !joins && (is_edited(setting::kPolicy) || is_edited(setting::kLimit) ||
                                 is_edited(setting::kDatabases));
  const Settings changes = ledger.hear(report, current, cluster);
  // Only new options with a policy and this limit are a decision to evict.
  const std::string_view limit =
      setting_in(changes.contains(setting::kLimit) ? changes : current, setting::kLimit);
  const bool declares_cache = !setting_in(report.options, setting::kPolicy).empty() &&
                              setting_in(report.options, setting::kLimit) == limit;
  static_cast<void>(change_caches(keys, changes, is_new && declares_cache));
  static_cast<void>(change_others(keys, changes, /*by_command=*/false));
}

void change_settings(Keyspace& keys, Args args, resp::ReplyWriter& reply) {
  const std::optional<SettingsReport> report = SettingsReport::decode(args[1]);
  if (!report) return reply.error(errors::kSyntax);
  SettingsLedger ledger = SettingsLedger::read(keys.view());
  hear_member(keys, ledger, *report);
  const Settings& wanted = report->wanted;
  const Status changed =
      change_caches(keys, wanted, wanted.contains(setting::kLimit)).and_then([&] {
        return change_others(keys, wanted, /*by_command=*/true);
      });
  if (changed) ledger.note_command(wanted, *keys.view().applied_state().configuration);
  protect_registry(keys, ledger, changed && changes_caches(wanted));
  keys.put_element(SettingsLedger::row(), ledger.encode());
  changed ? reply.ok() : reply.error(changed.error().message);
}

constexpr CommandSpec kSettingsRows[] = {
    {.name = "settings",
     .arity = 2,
     .flags = kFlagOnlyInLog | kFlagChangesShared | kFlagNoSlowlog,
     .handler = Write{change_settings},
     .level = first_level_with(&FeatureLevel::has_settings)},
};

}  // namespace

std::span<const CommandSpec> settings_commands() {
  return kSettingsRows;
}

}  // namespace kvorum::command

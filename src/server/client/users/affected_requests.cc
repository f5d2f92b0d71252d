#include "server/client/users/affected_requests.h"

#include <algorithm>

#include "base/key_selection.h"
#include "command/parse.h"
#include "command/qualified_command.h"

namespace kvorum::server {

namespace {

bool is_still_allowed(const MayRun& may_run, const QueuedCommand& queued, uint32_t database) {
  return may_run(*queued.spec, command::shown_command(*queued.spec, queued.views()), database);
}

// The same access within `bounds`, with only the patterns that matter there.
command::acl::Patterns patterns_within(const command::acl::Patterns& keys,
                                       const KeyBounds& bounds) {
  command::acl::Patterns within{.all = keys.all, .some = {}};
  for (const command::acl::Pattern& pattern : keys.some) {
    const KeyBounds own = KeySelection::of_glob(pattern.text).bounds();
    const bool is_apart = own.ends_before(bounds.from) || bounds.ends_before(own.from);
    if (is_apart || (pattern.access & command::acl::kMayRead) == 0) continue;
    const bool reaches_the_end = own.to.empty() || (!bounds.to.empty() && bounds.to <= own.to);
    within.all |=
        literal_prefix(pattern.text).is_prefix() && own.from <= bounds.from && reaches_the_end;
    within.some.push_back(pattern);
  }
  return within;
}

command::acl::ReadableKeys readable_within(const Account& account, uint32_t database,
                                           const KeyBounds& bounds,
                                           const command::CommandTable& table) {
  command::acl::User user{.selectors = account.user.selectors};
  for (command::acl::Selector& selector : user.selectors) {
    selector.keys = selector.allows_database(database) ? patterns_within(selector.keys, bounds)
                                                       : command::acl::Patterns();
    selector.databases.reset();
  }
  return command::acl::readable_keys(user, table);
}

}  // namespace

void note_blocked(Session& session, const command::CommandSpec& spec, command::Args args) {
  session.requests.back().local->command = {&spec, {args.begin(), args.end()}};
}

bool may_stay_blocked(const Session& session, const MayRun& may_run) {
  if (!session.requests.is_blocked()) return true;
  const QueuedCommand& blocked = session.requests.back().local->command;
  return blocked.spec != nullptr && is_still_allowed(may_run, blocked, session.database);
}

bool may_finish_transaction(const Session& session, const MayRun& may_run, uint32_t databases) {
  uint32_t database = session.database;
  for (const QueuedCommand& queued : session.transaction.commands) {
    if (!is_still_allowed(may_run, queued, database)) return false;
    if (queued.spec->role != command::Role::kSelect) continue;
    const int64_t selected = command::parse_integer(queued.args[1]).value_or(-1);
    if (selected >= 0 && selected < databases) database = static_cast<uint32_t>(selected);
  }
  return true;
}

bool covers_watched_keys(const Session& session, const Account& one, const Account& other,
                         const command::CommandTable& table) {
  if (session.subscriptions.patterns.empty() || command::acl::covers(one.readable, other.readable))
    return true;
  return std::ranges::all_of(session.subscriptions.patterns, [&](const auto& each) {
    const Subscription& subscription = each.second;
    if (!subscription.watch || subscription.state != nullptr) return true;
    const command::QualifiedKey target = command::split_key(subscription.target);
    const Result<KeySelection> selection = KeySelection::parse(target.key);
    const KeyBounds bounds = selection ? selection->bounds() : KeyBounds();
    return command::acl::covers(readable_within(one, target.database, bounds, table),
                                readable_within(other, target.database, bounds, table));
  });
}

}  // namespace kvorum::server

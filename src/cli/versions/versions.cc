// `kvorum log` and `kvorum rollback`: the versions of a key or prefix, from the history of changes.

#include <algorithm>

#include "base/event_id.h"
#include "base/time_text.h"
#include "cli/client_options.h"
#include "cli/printing.h"
#include "cli/subcommands.h"
#include "cli/versions/archive_planner.h"
#include "cli/versions/history.h"
#include "cli/versions/history_planner.h"
#include "cli/versions/prefix_rollback.h"
#include "client/change.h"
#include "client/event.h"

namespace kvorum::cli {

namespace {

// Longer than usual, because the node may have to scan its whole history.
constexpr Millis kHistoryTimeout{10000};

// If one of these events has a value, it is the key's whole string.
constexpr std::string_view kStringEvents[] = {"set",         "append",  "setrange", "incrby",
                                              "incrbyfloat", "setbit",  "pfadd",    "rename_to",
                                              "copy_to",     "move_to", "restore"};
constexpr std::string_view kRemovalEvents[] = {"del", "expired", "rename_from", "move_from"};

Result<std::vector<HistoryEntry>> read_versions(client::Remote& client, const Request& range,
                                                Millis timeout) {
  const auto reply = client.call_with_retries(range, now() + 2 * timeout);
  if (!reply && reply.error().kind == client::ErrorKind::kCompacted) {
    return fail(
        "this version is no longer in the history ({}): use --before with the id of the change "
        "that replaced it",
        reply.error().message);
  }
  if (!reply) return tl::unexpected(reply.error());
  return parse_history(*reply);
}

// Only the node knows, because the history may still have values from an earlier setting.
void advise_if_unversioned(client::Remote& client, const std::string& name,
                           const HistoryEntry& version) {
  const std::string id = version.id.to_string();
  const auto reply =
      client.call({"XRANGE", history_name(literal_pattern(version.key)), id, id, "WITHPREVIOUS"});
  const auto entries = parse_history(reply.value_or(resp::Value()));
  if (entries && !entries->empty() && entries->front().is_unversioned) {
    report(versions_advice(client, name));
  }
}

Status list_versions(client::Remote& client, const std::string& key, bool prefix, uint32_t count,
                     Millis timeout) {
  const std::string pattern = prefix ? client::prefix_pattern(key) : literal_pattern(key);
  const std::string asked = std::to_string(uint64_t{count} + 1);
  const auto versions = read_versions(
      client, {"XREVRANGE", history_name(pattern), "+", "-", "COUNT", asked, "WITHTIMES"}, timeout);
  if (!versions) return tl::unexpected(versions.error());
  if (versions->empty()) {
    return fail("the history contains no change {} {}", prefix ? "under" : "of", printable(key));
  }
  for (size_t i = 0; i < std::min<size_t>(count, versions->size()); ++i) {
    const HistoryEntry& version = (*versions)[i];
    std::string line =
        fmt::format("{} {} {}", version.id, time_text(version.time_ms), version.event);
    if (prefix) line.append(" ").append(version.key);
    if (version.value) line.append(" ").append(*version.value);
    if (Status status = print_line(printable(line)); !status) return status;
  }
  if (versions->size() > count) report("there are older changes: raise --count to see them");
  const auto valueless = std::ranges::find_if(*versions, [](const HistoryEntry& version) {
    return client::lacks_value({.name = version.event, .value = version.value});
  });
  advise_if_unversioned(client, key, valueless != versions->end() ? *valueless : versions->front());
  return ok();
}

// `versions` is the wanted change, and the key's next one in the same revision if there is one.
// Both commands fail on a collection, which no later rollback could bring back.
Result<Request> restoring_request(const std::string& key,
                                  const std::vector<HistoryEntry>& versions) {
  const HistoryEntry& version = versions[0];
  if (std::ranges::count(kRemovalEvents, version.event) > 0) return Request{"GETDEL", key};
  if (client::lacks_value({.name = version.event, .value = version.value})) {
    return fail("the history lacks the value of {} ({}): use --prefix with --archive", version.id,
                version.event);
  }
  if (std::ranges::count(kStringEvents, version.event) == 0 || !version.value) {
    return fail(
        "{} ({}) does not contain a whole value: choose a change of a string, or a deletion",
        version.id, version.event);
  }
  if (versions.size() > 1 && versions[1].event == "expire") {
    return fail("{} had a time to live, which the history does not record: use SET to restore it",
                version.id);
  }
  return Request{"SET", key, *version.value, "GET"};
}

Status restore_version(client::Remote& client, const std::string& key, EventId id, Millis timeout) {
  const auto versions = read_versions(client,
                                      {"XRANGE", history_name(literal_pattern(key)), id.to_string(),
                                       std::to_string(id.revision), "COUNT", "2"},
                                      timeout);
  if (!versions) return tl::unexpected(versions.error());
  if (versions->empty() || versions->front().id != id) {
    return fail(
        "the history contains no change {} of {}: see `kvorum log`, or undo a change with --before",
        id, printable(key));
  }
  const Result<Request> request = restoring_request(key, *versions);
  if (!request) {
    if (!versions->front().value) advise_if_unversioned(client, key, versions->front());
    return tl::unexpected(request.error());
  }
  // Sent only once, because a repetition could overwrite somebody's later change.
  const auto reply = client.call(*request);
  if (reply) return print_line(fmt::format("restored {} to {}", printable(key), id));
  const client::Error& error = reply.error();
  if (!error.is_reply())
    return fail("{}; `kvorum log` shows whether the key changed", error.message);
  if (error.kind != client::ErrorKind::kWrongType) return tl::unexpected(error);
  return fail("{} is now a collection, which would be lost: delete it first", printable(key));
}

}  // namespace

int run_log(const Arguments& arguments) {
  Flags flags("log", "Lists the changes of a key or prefix with ids and times, newest first.");
  std::string key;
  bool prefix = false;
  uint64_t count = 100;
  ClientOptions options;
  options.timeout = kHistoryTimeout;
  flags.require("name", &key, "The key, not a pattern");
  flags.add("--prefix", &prefix, "List the changes of all keys that begin with the name");
  flags.add("--count", &count, "Maximum number of changes to list");
  options.add_to(flags);
  if (const std::optional<int> status = flags.parse(arguments)) return *status;
  Result<client::Remote> client = options.make_client();
  if (!client) return flags.refuse(client.error().message);
  const auto limited = static_cast<uint32_t>(std::min<uint64_t>(count, UINT32_MAX));
  return reported_exit_status(list_versions(*client, key, prefix, limited, options.timeout));
}

int run_rollback(const Arguments& arguments, const ReadArchive& read) {
  Flags flags("rollback",
              "Restores a key, or all keys with a prefix, as they were after a change.");
  std::string key;
  bool prefix = false;
  bool before = false;
  PrefixRollback rollback;
  std::vector<std::string> archives;  // a list, so that an empty name shows
  ClientOptions options;
  options.timeout = kHistoryTimeout;
  flags.require("name", &key, "The key, not a pattern");
  flags.require("id", &rollback.moment,
                "An id that `kvorum log` lists; with --archive also a time");
  flags.add("--prefix", &prefix, "Restore all keys that begin with the name, in one transaction");
  flags.add("--before", &before, "Restore the state before the change: undo it and all later ones");
  flags.add("--missing", &rollback.only_missing,
            "With --prefix: restore only the keys that are missing now, and keep all others");
  flags.add("--list", &rollback.lists,
            "With --prefix or --before: print each command that has run");
  flags.add("--dry-run", &rollback.dry_run,
            "With --prefix or --before: only print what would change");
  flags.add("--keep", &rollback.kept, "With --prefix: leave this key as it is; may be repeated");
  flags.add("--archive", &archives,
            "With --prefix: take the old keys from this archive. Needs room for a copy of the data "
            "in TMPDIR");
  options.add_to(flags);
  if (const std::optional<int> status = flags.parse(arguments)) return *status;
  const std::string archive = archives.empty() ? "" : archives.front();
  if (archives.size() != (archive.empty() ? 0 : 1))
    return flags.refuse("--archive needs one folder");
  if (!prefix && (((rollback.dry_run || rollback.lists) && !before) || rollback.only_missing ||
                  !rollback.kept.empty() || !archive.empty())) {
    return flags.refuse("--archive, --dry-run, --keep, --list and --missing need --prefix");
  }
  std::optional<EventId> id = EventId::parse(rollback.moment);
  if (before) {
    if (!id || id->revision == 0)
      return flags.refuse("--before needs an id that `kvorum log` lists");
    id = EventId{id->revision - 1, 0};
    rollback.moment = id->to_string();
  }
  if (!id && archive.empty()) {
    return flags.refuse(
        fmt::format("'{}' is not an id such as 42-0; a time needs --archive", rollback.moment));
  }
  for (const std::string& kept : rollback.kept) {
    if (kept.starts_with(key)) continue;
    return flags.refuse(fmt::format("--keep needs a whole key that begins with {}, not {}",
                                    printable(key), printable(kept)));
  }
  Result<client::Remote> client = options.make_client();
  if (!client) return flags.refuse(client.error().message);
  if (!prefix && !before) {
    return reported_exit_status(restore_version(*client, key, *id, options.timeout));
  }
  rollback.only_key = !prefix;
  rollback.prefix = key;
  rollback.database = static_cast<uint32_t>(options.db);
  rollback.patience = 2 * options.timeout;
  const ArchiveQuery query{archive, rollback.moment, rollback.database, key, "", 0};
  const Result<RollbackPlanner> planner = archive.empty()
                                              ? history_planner(*client, rollback, *id)
                                              : archive_planner(*client, rollback, query, read);
  if (!planner)
    return reported_exit_status(fail("{}; nothing was changed", planner.error().message));
  return reported_exit_status(roll_back_prefix(*client, rollback, *planner));
}

}  // namespace kvorum::cli

#include "cli/versions/prefix_rollback.h"

#include <algorithm>
#include <limits>
#include <map>
#include <optional>
#include <span>
#include <utility>

#include "cli/printing.h"
#include "cli/subcommands.h"
#include "cli/versions/history.h"
#include "cli/versions/key_past.h"
#include "client/event.h"
#include "resp/request_writer.h"

namespace kvorum::cli {

namespace {

using client::Expected;

constexpr size_t kListedKeysPerPage = 5000;
constexpr size_t kQueuedAtOnce = 500;
constexpr int kRollbackConflictsMax = 50;
constexpr size_t kObstaclesShownMax = 20;
constexpr Millis kRollbackRetryPause{100};

struct KeyListing {
  const ListedKey* find(const std::string& key) const {
    const auto found = keys.find(key);
    return found == keys.end() ? nullptr : &found->second;
  }

  EventId id;  // of its first page
  EventId newest;
  std::map<std::string, ListedKey> keys;
};

Expected<KeyListing> list_keys(client::Remote& client, const std::string& pattern) {
  KeyListing listing;
  std::optional<std::string> after;
  while (true) {
    client::Request request = client::fetch_all(pattern, kListedKeysPerPage, after);
    request.insert(request.end(), {"NOVALUES", "WITHCREATED"});
    const auto reply = client.call(request);
    if (!reply) return tl::unexpected(reply.error());
    const Result<client::Page> page = client::Page::parse(*reply);
    if (!page) return own_failure(page.error().message);
    const auto id_of = [](std::string_view text) {
      return EventId::parse(text).value_or(EventId{});
    };
    if (!after) listing.id = id_of(page->id);
    for (const client::Entry& entry : page->entries) {
      listing.keys[entry.key] = {id_of(entry.id), id_of(entry.created), entry.ttl_ms >= 0};
      listing.newest = std::max(listing.newest, id_of(entry.id));
    }
    if (page->entries.size() < kListedKeysPerPage) return listing;
    after = page->entries.back().key;
  }
}

struct RollbackPlan {
  client::Request condition;
  std::vector<client::Request> commands;
  size_t keys = 0;
};

// Remembers what it has read of the history, so a further plan takes little more than a listing.
class RollbackPlanner {
 public:
  RollbackPlanner(client::Remote& client, const PrefixRollback& rollback)
      : client_(client),
        rollback_(rollback),
        pattern_(client::prefix_pattern(rollback.prefix)),
        target_{rollback.id.revision, std::numeric_limits<uint32_t>::max()},
        read_through_(target_) {}

  // nullopt: the keys have changed meanwhile.
  Expected<std::optional<RollbackPlan>> plan() {
    const Expected<KeyListing> listing = list_keys(client_, pattern_);
    if (!listing) return tl::unexpected(listing.error());
    if (target_.revision > listing->id.revision) {
      return own_failure(fmt::format("there is no change {} yet: see `kvorum log`", rollback_.id));
    }
    if (const auto read = read_later(listing->id); !read) return tl::unexpected(read.error());
    if (last_change_ > listing->id) return std::nullopt;
    if (const auto read = read_earlier(*listing); !read) return tl::unexpected(read.error());
    return plan_for(*listing);
  }

 private:
  bool is_kept(const std::string& key) const { return std::ranges::count(rollback_.kept, key) > 0; }

  tl::unexpected<client::Error> too_old(std::string_view oldest) const {
    return own_failure(fmt::format("the history no longer reaches back to {}: it begins after {}",
                                   rollback_.id, oldest));
  }

  // The node has reached `listed`.
  Expected<void> read_later(EventId listed) {
    const bool unchecked = read_through_.revision == 0;
    Expected<void> read =
        read_history_after(client_, pattern_, read_through_, [this](const HistoryEntry& entry) {
          if (!is_kept(entry.key)) changed_[entry.key].add_later(entry);
          read_through_ = last_change_ = entry.id;
          return true;
        });
    if (!read && read.error().kind == client::ErrorKind::kCompacted) {
      return too_old(read.error().message.substr(read.error().message.rfind(' ') + 1));
    }
    if (read) read_through_ = std::max(read_through_, listed);
    needs_whole_history_ |= unchecked;
    if (!read || !needs_whole_history_) return read;
    const Expected<EventId> floor = read_history_floor(client_, pattern_);
    if (!floor) return tl::unexpected(floor.error());
    needs_whole_history_ = false;
    return *floor == EventId{} ? read : too_old(floor->to_string());
  }

  Expected<void> read_earlier(const KeyListing& listing) {
    // Permissions may hide a change from the history, although the listing shows it.
    for (const auto& [key, now] : listing.keys) {
      if (now.modified > target_ && !is_kept(key)) changed_.try_emplace(key);
    }
    // Copies, so that a read that fails halfway can be repeated.
    std::map<std::string, KeyPast> open;
    for (auto& [key, past] : changed_) {
      if (past.needs_earlier()) past.conclude_from(listing.find(key));
      if (past.needs_earlier()) open.emplace(key, past);
    }
    size_t left = open.size();
    if (left == 0) return {};
    Expected<void> read =
        read_history_back(client_, pattern_, target_, [&](const HistoryEntry& entry) {
          const auto found = open.find(entry.key);
          if (found == open.end() || !found->second.needs_earlier()) return true;
          found->second.add_earlier(entry);
          return found->second.needs_earlier() || --left > 0;
        });
    if (!read) return read;
    const Expected<EventId> floor = left > 0 ? read_history_floor(client_, pattern_) : EventId{};
    if (!floor) return tl::unexpected(floor.error());
    for (auto& [key, past] : open) {
      if (past.needs_earlier()) past.end_earlier(*floor == EventId{});
      changed_[key] = std::move(past);
    }
    return {};
  }

  Expected<std::optional<RollbackPlan>> plan_for(const KeyListing& listing) const {
    RollbackPlan plan;
    plan.condition = {"CHECKALL", pattern_, std::to_string(listing.keys.size()),
                      listing.newest.to_string()};
    size_t obstacles = 0;
    for (const auto& [key, past] : changed_) {
      Result<std::vector<client::Request>> commands =
          past.restoring_commands(key, listing.find(key));
      if (!commands && ++obstacles <= kObstaclesShownMax) {
        report(fmt::format("{}: {}", printable(key), commands.error().message));
      }
      if (!commands || commands->empty()) continue;
      ++plan.keys;
      for (client::Request& command : *commands) plan.commands.push_back(std::move(command));
    }
    if (obstacles == 0) return plan;
    return own_failure(
        fmt::format("{} of the keys cannot be restored to {}: leave them out with --keep",
                    obstacles, rollback_.id));
  }

  client::Remote& client_;
  const PrefixRollback& rollback_;
  const std::string pattern_;
  const EventId target_;
  EventId read_through_;
  EventId last_change_;
  bool needs_whole_history_ = false;
  std::map<std::string, KeyPast> changed_;  // since the target
};

Expected<void> queue_commands(client::Remote& client, std::span<const client::Request> commands,
                              Millis timeout) {
  std::string encoded;
  for (const client::Request& command : commands) encoded += resp::encode_request(command);
  if (Expected<void> sent = client.send_encoded(encoded); !sent) return sent;
  for (const client::Request& command : commands) {
    const auto reply = client.receive(now() + timeout);
    if (!reply) return tl::unexpected(reply.error());
    if (!*reply) return tl::unexpected(client::Error{{"no reply"}, client::ErrorKind::kNodeFailed});
    if (!(*reply)->is_error()) continue;
    return own_failure(fmt::format("{} {}: {}", command[0], printable(command[1]), (*reply)->text));
  }
  return {};
}

// Nothing is pipelined behind MULTI: if it were denied, the commands would run one by one.
Expected<void> queue_plan(client::Remote& client, const RollbackPlan& plan, Millis timeout) {
  if (const auto begun = client.call({"MULTI"}); !begun) return tl::unexpected(begun.error());
  Expected<void> queued = queue_commands(client, {&plan.condition, 1}, timeout);
  for (std::span rest(plan.commands); queued && !rest.empty();) {
    const size_t count = std::min(rest.size(), kQueuedAtOnce);
    queued = queue_commands(client, rest.first(count), timeout);
    rest = rest.subspan(count);
  }
  if (!queued) client.disconnect();
  return queued;
}

Status print_plan(const RollbackPlan& plan, const PrefixRollback& rollback) {
  for (const client::Request& command : plan.commands) {
    std::string line;
    for (const std::string& word : command) line.append(line.empty() ? "" : " ").append(word);
    if (Status printed = print_line(printable(line)); !printed) return printed;
  }
  if (plan.keys == 0 && rollback.prefix.ends_with('*'))
    report("a prefix is no pattern: leave out the *");
  return print_line(fmt::format(
      "{} {} {} under {} to {}", rollback.dry_run ? "would restore" : "restored", plan.keys,
      plan.keys == 1 ? "key" : "keys", printable(rollback.prefix), rollback.id));
}

}  // namespace

Status roll_back_prefix(client::Remote& client, const PrefixRollback& rollback) {
  RollbackPlanner planner(client, rollback);
  std::optional<Deadline> given_up_at;
  for (int conflicts = 0; conflicts < kRollbackConflictsMax;) {
    const Expected<std::optional<RollbackPlan>> plan = planner.plan();
    if (plan && !*plan) {
      ++conflicts;
      continue;
    }
    if (plan && rollback.dry_run) return print_plan(**plan, rollback);
    const Expected<void> queued =
        plan ? queue_plan(client, **plan, rollback.patience) : tl::unexpected(plan.error());
    const Expected<resp::Value> replies =
        queued ? client.call({"EXEC"}) : tl::unexpected(queued.error());
    if (replies && replies->is_null()) {
      ++conflicts;
      continue;
    }
    if (replies) {
      const auto error = std::ranges::find_if(replies->elements, &resp::Value::is_error);
      if (error == replies->elements.end()) return print_plan(**plan, rollback);
      return fail("a command of the rollback has failed, and the others were executed: {}",
                  error->text);
    }
    const client::Error& error = replies.error();
    // Not sent again, because that could overwrite what somebody has written after the first one.
    if (queued && error.written != client::Written::kNothing) {
      return fail("{}; all keys were restored or none: --dry-run shows which", error.message);
    }
    if (!given_up_at) given_up_at = now() + rollback.patience;
    if (error.kind != client::ErrorKind::kNodeFailed || now() >= *given_up_at) {
      return fail("{}; nothing was changed", error.message);
    }
    client::wait_readable({}, now() + kRollbackRetryPause);
  }
  return fail("the keys under {} keep changing: stop their writers; nothing was changed",
              printable(rollback.prefix));
}

}  // namespace kvorum::cli

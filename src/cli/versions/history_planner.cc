#include "cli/versions/history_planner.h"

#include <limits>
#include <set>
#include <utility>

#include "cli/printing.h"
#include "cli/subcommands.h"
#include "cli/versions/history.h"
#include "cli/versions/key_past.h"
#include "client/event.h"

namespace kvorum::cli {

namespace {

using client::Expected;

constexpr size_t kObstaclesShownMax = 20;

// Remembers what it has read of the history, so a further plan takes little more than a listing.
class HistoryPlanner {
 public:
  HistoryPlanner(client::Remote& client, const PrefixRollback& rollback, EventId id)
      : client_(client),
        rollback_(rollback),
        pattern_(rollback.pattern()),
        target_{id.revision, std::numeric_limits<uint32_t>::max()},
        read_through_(target_) {}

  Expected<std::optional<RollbackPlan>> operator()() {
    const Expected<KeyListing> listing = list_keys(client_, rollback_);
    if (!listing) return tl::unexpected(listing.error());
    if (target_.revision > listing->id.revision) {
      return own_failure(
          fmt::format("there is no change {} yet: see `kvorum log`", rollback_.moment));
    }
    const Expected<LiveKeys> live = read_live_keys(client_, rollback_);
    if (!live) return tl::unexpected(live.error());
    if (const auto read = read_later(listing->id); !read) return tl::unexpected(read.error());
    for (const auto& [key, id] : last_changes_) {
      if (id > listing->id && !live->keeps(key) && !rollback_.only_missing) return std::nullopt;
    }
    if (const auto read = read_earlier(*listing); !read) return tl::unexpected(read.error());
    return plan_for(*listing, *live);
  }

 private:
  tl::unexpected<client::Error> too_old(std::string_view oldest) const {
    return own_failure(
        fmt::format("the history no longer reaches back to {}: it begins after {}. If you keep an "
                    "archive, use --archive",
                    rollback_.moment, oldest));
  }

  bool stays(const std::string& key, const KeyListing& listing) const {
    return rollback_.only_missing && listing.find(key) != nullptr;
  }

  // The node has reached `listed`.
  Expected<void> read_later(EventId listed) {
    const bool unchecked = read_through_.revision == 0;
    Expected<void> read = read_history(client_, Direction::kForward, pattern_, read_through_,
                                       [this](const HistoryEntry& entry) {
                                         read_through_ = entry.id;
                                         if (rollback_.keeps(entry.key)) return true;
                                         changed_[entry.key].add_later(entry);
                                         if (entry.is_unversioned) unversioned_.insert(entry.key);
                                         last_changes_[entry.key] = entry.id;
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
      if (now.modified > target_) changed_.try_emplace(key);
    }
    // Copies, so that a read that fails halfway can be repeated.
    std::map<std::string, KeyPast> open;
    for (auto& [key, past] : changed_) {
      if (stays(key, listing)) continue;
      if (past.needs_earlier()) past.conclude_from(listing.find(key));
      if (past.needs_earlier()) open.emplace(key, past);
    }
    size_t left = open.size();
    if (left == 0) return {};
    Expected<void> read =
        read_history(client_, Direction::kBack, pattern_, target_, [&](const HistoryEntry& entry) {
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

  Expected<std::optional<RollbackPlan>> plan_for(const KeyListing& listing, const LiveKeys& live) {
    KeyChanges changes;
    size_t obstacles = 0;
    bool lacks_versions = false;
    for (const auto& [key, past] : changed_) {
      if (stays(key, listing)) continue;
      Result<std::vector<client::Request>> commands =
          past.restoring_commands(key, listing.find(key));
      if (!commands && live.can_do_without(key, past.old_elements())) {
        changes[key] = {};
        continue;
      }
      if (!commands && ++obstacles <= kObstaclesShownMax) {
        report(fmt::format(
            "{}: {}", printable(key),
            unversioned_.contains(key) ? "it is not versioned" : commands.error().message));
      }
      lacks_versions |= !commands && unversioned_.contains(key);
      if (commands && !commands->empty()) changes[key] = std::move(*commands);
    }
    if (lacks_versions) report(versions_advice(client_, rollback_.prefix));
    if (obstacles > 0) {
      return own_failure(fmt::format(
          "{} of the keys cannot be restored to {}: use --archive, or leave them out with --keep",
          obstacles, rollback_.moment));
    }
    return finisher_.finish(client_, rollback_, listing, live, std::move(changes));
  }

  client::Remote& client_;
  const PrefixRollback& rollback_;
  const std::string pattern_;
  const EventId target_;
  EventId read_through_;
  std::map<std::string, EventId> last_changes_;
  std::set<std::string> unversioned_;
  bool needs_whole_history_ = false;
  std::map<std::string, KeyPast> changed_;  // since the target
  PlanFinisher finisher_;
};

}  // namespace

RollbackPlanner history_planner(client::Remote& client, const PrefixRollback& rollback,
                                EventId id) {
  return HistoryPlanner(client, rollback, id);
}

}  // namespace kvorum::cli

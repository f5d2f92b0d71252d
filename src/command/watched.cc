#include "command/watched.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "state/database.h"
#include "state/keyspace.h"
#include "state/removals.h"

namespace kvorum::command {
namespace {

bool has_other_header(Keyspace& keys, const WatchedView& watched) {
  const std::optional<storage::KeyHeader> header = keys.keys().header(watched.key);
  if (header && !keys.due(*header)) return header->modified != watched.modified;
  if (watched.modified != EventId{}) return true;
  return header && watched.since && header->modified.revision > *watched.since;
}

// Marks the keys that were written after their `since`, and then removed.
void find_removals(Keyspace& keys, std::span<const WatchedView> watched,
                   std::vector<bool>& changed) {
  using Named = std::pair<uint64_t, size_t>;  // Removal::name, and the position in `watched`
  std::vector<Named> names;
  uint64_t oldest = std::numeric_limits<uint64_t>::max();
  for (size_t i = 0; i < watched.size(); ++i) {
    if (changed[i] || !watched[i].since) continue;
    names.emplace_back(Removal::name_of(watched[i].key), i);
    names.emplace_back(Removal::name_of_all(split_key(watched[i].key).database), i);
    oldest = std::min(oldest, *watched[i].since);
  }
  if (names.empty()) return;
  std::ranges::sort(names);
  // Each name is matched with its keys once, however often it was removed.
  std::vector<uint64_t> written(names.size());
  const uint64_t complete_after =
      keys.removals().for_each(keys.view(), oldest, [&](const Removal& removal) {
        if (removal.written <= oldest) return;
        const auto found = std::ranges::lower_bound(names, Named(removal.name, 0));
        if (found == names.end() || found->first != removal.name) return;
        uint64_t& highest = written[static_cast<size_t>(found - names.begin())];
        highest = std::max(highest, removal.written);
      });
  for (size_t at = 0; at < names.size(); ++at) {
    const auto [name, i] = names[at];
    if (at > 0 && names[at - 1].first == name) written[at] = written[at - 1];
    const uint64_t since = *watched[i].since;
    const bool unknown = watched[i].modified == EventId{} && complete_after > since;
    if (written[at] > since || unknown) changed[i] = true;
  }
}

}  // namespace

WatchedView watch(Keyspace& keys, std::string_view key) {
  const std::optional<storage::KeyHeader> header = keys.keys().header(key);
  WatchedView watched{key, header && !keys.due(*header) ? header->modified : EventId{}};
  if (keys.feature_level().has_exact_watch()) watched.since = keys.view().applied_state().revision;
  return watched;
}

std::vector<bool> find_changes(Keyspace& keys, std::span<const WatchedView> watched) {
  std::vector<bool> changed(watched.size());
  for (size_t i = 0; i < watched.size(); ++i) changed[i] = has_other_header(keys, watched[i]);
  find_removals(keys, watched, changed);
  return changed;
}

bool are_unchanged(Keyspace& keys, std::span<const WatchedView> watched) {
  if (watched.empty()) return true;
  const std::vector<bool> changed = find_changes(keys, watched);
  return std::find(changed.begin(), changed.end(), true) == changed.end();
}

bool are_unchanged(Keyspace& keys, std::span<const Watched> watched) {
  std::vector<WatchedView> views;
  views.reserve(watched.size());
  for (const Watched& each : watched) views.push_back({each.key, each.modified, each.since});
  return are_unchanged(keys, views);
}

}  // namespace kvorum::command

#include "server/client/dispatch/watch_renewal.h"

#include <algorithm>
#include <utility>

#include "command/watched.h"
#include "state/removals.h"

namespace kvorum::server {

void WatchRenewal::add(Session& session) {
  if (!std::exchange(session.watched.listed, true)) listed_.push_back({session.slot, session.id});
}

std::vector<Session*> WatchRenewal::watching_sessions() {
  std::vector<Session*> watching;
  std::erase_if(listed_, [&](const SessionReference& reference) {
    Session* session = sessions_.find(reference);
    if (session == nullptr) return true;
    session->watched.listed = !session->watched.empty();
    if (session->watched.listed) watching.push_back(session);
    return !session->watched.listed;
  });
  return watching;
}

void WatchRenewal::tick() {
  using command::Removals;
  const std::vector<Session*> watching = watching_sessions();
  if (watching.empty()) return;
  uint64_t key_count = 0;
  for (const Session* session : watching) key_count += session->watched.size();
  // A renewal looks up each key, so many keys wait for more removals.
  const uint64_t period =
      std::clamp<uint64_t>(key_count, Removals::kKeptByFlush / 4, Removals::kCapacity / 4);
  std::vector<bool> changed;
  uint64_t removals = 0;
  uint64_t revision = 0;
  const bool whole = short_reads_.inspect([&](command::Keyspace& keys) {
    changed.clear();
    removals = Removals::count(keys.view());
    if (removals >= removals_ && removals < removals_ + period) return;
    std::vector<command::WatchedView> watched;
    for (const Session* session : watching) session->watched.append_to(watched);
    changed = command::find_changes(keys, watched);
    revision = keys.view().applied_state().revision;
  });
  if (!whole || changed.empty()) return;
  removals_ = removals;
  auto next = changed.cbegin();
  for (Session* session : watching) next = session->watched.renew(revision, next);
}

}  // namespace kvorum::server

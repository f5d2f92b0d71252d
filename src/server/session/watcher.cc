#include "server/session/watcher.h"

#include <algorithm>

namespace kvorum::server {

void Watcher::add(Subscription& watch, bool is_ahead) {
  all.insert(&watch);
  states += watch.state != nullptr ? 1 : 0;
  watch.number = ++newest;
  by_key.add(watch.target, watch);
  if (is_ahead) ahead.emplace(watch.after, &watch);
  if (!watch.marked) return;
  marked.insert(&watch);
  if (!is_ahead) unmarked.insert(&watch);
  if (watch.marked_first) beginning.insert(&watch);
}

void Watcher::remove(Subscription& watch) {
  states -= watch.state != nullptr ? 1 : 0;
  by_key.remove(watch.target, watch);
  ahead.erase({watch.after, &watch});
  for (Watches* some : {&all, &incomplete, &marked, &unmarked, &beginning}) some->erase(&watch);
}

void Watcher::go_back(EventId id) {
  while (!seen.empty() && seen.rbegin()->second <= position) seen.erase(std::prev(seen.end()));
  seen.emplace(newest, position);
  position = id;
}

EventId Watcher::begin_of(const Subscription& watch) const {
  const auto newer = seen.upper_bound(watch.number);
  return newer == seen.end() ? watch.after : std::max(watch.after, newer->second);
}

}  // namespace kvorum::server

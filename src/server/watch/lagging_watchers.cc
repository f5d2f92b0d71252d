#include "server/watch/lagging_watchers.h"

#include <algorithm>

#include "server/watch/pubsub.h"

namespace kvorum::server {

namespace {

// A slow watcher joins and leaves all the time, which must not cost much.
constexpr size_t kIndexedWatchesMax = 256;

}  // namespace

void LaggingWatchers::add(Session& session) {
  places_[&session].waiting = waiting_.emplace(session.watcher.position, &session);
}

void LaggingWatchers::remove(Session& session) {
  const auto found = places_.find(&session);
  if (found == places_.end()) return;
  if (found->second.is_member) {
    members_.erase(found->second.member);
    index(session, false);
    session.watcher.position = std::max(session.watcher.position, position_);
  } else {
    waiting_.erase(found->second.waiting);
  }
  places_.erase(found);
}

bool LaggingWatchers::is_member(const Session& session) const {
  const auto found = places_.find(&session);
  return found != places_.end() && found->second.is_member;
}

Session& LaggingWatchers::take_newest() {
  Session& session = *waiting_.rbegin()->second;
  remove(session);
  return session;
}

EventId LaggingWatchers::continue_pass() {
  if (members_.empty()) position_ = waiting_.begin()->first;
  return position_;
}

void LaggingWatchers::admit(EventId id) {
  for (auto next = waiting_.lower_bound(position_); next != waiting_.end() && next->first < id;) {
    Session& session = *next->second;
    next = waiting_.erase(next);
    places_[&session] = {.is_member = true, .member = members_.insert(members_.end(), &session)};
    index(session, true);
  }
}

void LaggingWatchers::index(Session& session, bool adds) {
  if (session.watcher.all.size() > kIndexedWatchesMax) {
    adds ? bulky_.push_back(&session) : static_cast<void>(std::erase(bulky_, &session));
    return;
  }
  for (Subscription* watch : session.watcher.all) {
    adds ? by_key_.add(watch->target, *watch) : by_key_.remove(watch->target, *watch);
  }
}

size_t LaggingWatchers::notify(std::string_view key, const PatternIndex::Visit& deliver) const {
  size_t watches = server::notify(by_key_, key, deliver);
  for (const Session* session : bulky_) {
    watches += server::notify(session->watcher.by_key, key, deliver);
  }
  return watches;
}

std::vector<Session*> LaggingWatchers::end_pass() {
  std::vector<Session*> members(members_.begin(), members_.end());
  for (Session* session : members) {
    session->watcher.position = std::max(session->watcher.position, position_);
    places_.erase(session);
  }
  members_.clear();
  bulky_.clear();
  by_key_ = PatternIndex();
  return members;
}

}  // namespace kvorum::server

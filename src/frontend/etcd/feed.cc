#include "frontend/etcd/feed.h"

#include <iterator>
#include <utility>

namespace kvorum::etcd {

namespace {

constexpr std::chrono::milliseconds kPauseAfterFailure{50};
// The node compares each change with each range of a query. With more, it returns all changes.
constexpr size_t kQueriedRangesMax = 32;
constexpr size_t kQueriedRangeBytesMax = 16 << 10;

}  // namespace

Feed::Feed(net::EventLoop& loop, Backend& backend)
    : backend_(backend), link_(backend.own_link()), pause_(loop, [this] { advance(); }) {}

void Feed::add(Watch& watch, TopicKey key, int64_t next) {
  if (topics_.empty()) backend_.set_watching(true);
  watch.topic = &topics_.join(std::move(key));
  watch.in_topic = watch.topic->watches.insert(watch.topic->watches.end(), &watch);
  watch.parked_at = next;
  resume(watch);
}

void Feed::remove(Watch& watch) {
  park(watch);
  watch.topic->watches.erase(watch.in_topic);
  topics_.drop_if_unused(*std::exchange(watch.topic, nullptr));
  if (topics_.empty()) backend_.set_watching(false);
}

void Feed::resume(Watch& watch) {
  if (watch.cohort != nullptr) return;
  std::unique_ptr<Cohort>& cohort = cohorts_[watch.parked_at];
  if (!cohort) cohort = std::make_unique<Cohort>(Cohort{watch.parked_at});
  watch.cohort = cohort.get();
  watch.in_cohort = cohort->watches.insert(cohort->watches.end(), &watch);
}

void Feed::park(Watch& watch) {
  Cohort* const cohort = std::exchange(watch.cohort, nullptr);
  if (cohort == nullptr) return;
  watch.parked_at = cohort->next;
  cohort->watches.erase(watch.in_cohort);
  if (cohort->watches.empty() && cohort != reading_.get()) cohorts_.erase(watch.parked_at);
}

// The turns go to the newest cohort, to the one that lacks least, and to the oldest. The oldest
// collects all others on its way, so any number of lagging watches cost about one pass.
Feed::Cohorts::iterator Feed::choose_cohort() {
  const auto future = cohorts_.upper_bound(head());
  if (future == cohorts_.begin()) return cohorts_.end();
  const auto newest = std::prev(future);
  if (newest == cohorts_.begin() || ++turns_ % 3 == 0) return newest;
  return turns_ % 3 == 1 ? std::prev(newest) : cohorts_.begin();
}

void Feed::advance() {
  if (reading_ || cohorts_.empty() || pause_.armed()) return;
  const auto chosen = choose_cohort();
  if (chosen == cohorts_.end()) return;
  reading_ = std::move(chosen->second);
  const auto following = cohorts_.erase(chosen);
  reads_through_ =
      static_cast<uint64_t>(following == cohorts_.end() ? INT64_MAX : following->first - 1);
  read_from({static_cast<uint64_t>(reading_->next), 0});
}

void Feed::read_from(EventId from) {
  ChangesQuery query{from, reads_through_, topics_.any_wants_previous()};
  size_t bytes = 0;
  const auto add = [&](const Topic& topic) {
    query.ranges.push_back(topic.key.range());
    bytes += topic.key.key.size() + topic.key.end.size();
  };
  if (reading_->watches.size() <= kQueriedRangesMax) {
    for (const Watch* watch : reading_->watches) add(*watch->topic);
  } else if (topics_.size() <= kQueriedRangesMax) {
    topics_.for_each(add);
  }
  if (bytes > kQueriedRangeBytesMax) query.ranges.clear();
  query_ = link_->ask(kChanges, query.encode(), [this](const Reply& reply) { on_changes(reply); });
}

void Feed::on_changes(const Reply& reply) {
  query_.reset();
  if (!reply) on_failure(status_of(reply.error()));
  if (!reply || reading_->watches.empty()) return end_read(reading_->next);
  Changes changes = Changes::decode(*reply).value();
  note_revision(changes.revision);
  while (changes.compacted != 0 && !reading_->watches.empty()) {
    Watch& watch = *reading_->watches.front();
    park(watch);
    watch.watcher->on_compacted(watch, changes.compacted);
  }
  topics_.match(changes);
  is_within_revision_ |= changes.next.change != 0;
  if (is_within_revision_) {
    topics_.refer_to_matches(changes);
    topics_.shed([this](Topic& topic) { postpone(topic); });
  }
  if (changes.next.change != 0 && changes.compacted == 0) return read_from(changes.next);
  for (Topic* topic : topics_.matched()) deliver(*topic, changes);
  end_read(static_cast<int64_t>(changes.next.revision));
}

// Its watches get the revision from a later read.
void Feed::postpone(Topic& topic) {
  for (Watch* watch : topic.watches) {
    if (watch->cohort != reading_.get()) continue;
    park(*watch);
    resume(*watch);
  }
}

void Feed::on_failure(const grpc::Status& status) {
  if (status.code == grpc::Code::kUnavailable) return pause_.once(kPauseAfterFailure);
  while (!reading_->watches.empty()) reading_->watches.front()->watcher->on_failed(status);
}

// The messages are only made if a watch takes them, and then all watches of the topic share them.
void Feed::deliver(Topic& topic, const Changes& changes) {
  for (Watch* watch : topic.watches) {
    if (watch->cohort != reading_.get()) continue;
    if (watch->watcher->takes_events(*watch)) {
      watch->watcher->on_events(*watch, topic.messages(changes));
    } else {
      park(*watch);
    }
  }
  topic.forget_events();
}

void Feed::end_read(int64_t next) {
  topics_.forget_matches();
  is_within_revision_ = false;
  std::unique_ptr<Cohort> cohort = std::move(reading_);
  cohort->next = next;
  if (!cohort->watches.empty()) {
    std::unique_ptr<Cohort>& kept = cohorts_[next];
    if (!kept || kept->watches.size() < cohort->watches.size()) kept.swap(cohort);
    if (cohort) {
      for (Watch* watch : cohort->watches) watch->cohort = kept.get();
      kept->watches.splice(kept->watches.end(), cohort->watches);
    }
  }
  std::erase_if(awaits_progress_, [](Watcher* watcher) { return watcher->on_progress(); });
}

}  // namespace kvorum::etcd

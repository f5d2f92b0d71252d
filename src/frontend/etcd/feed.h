// Feed: delivers the stored changes to the watches of the port. A watch holds no events, only the
// revision that it needs next. Watches that need the same one form a *cohort*, and share one read.
// Cohorts merge when they meet, so the watches that are up to date are simply the newest cohort.
// One read is under way at a time. For the port's thread.
#pragma once

#include <algorithm>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <unordered_set>
#include <vector>

#include "frontend/etcd/backend.h"
#include "frontend/etcd/topics.h"
#include "net/timer.h"

namespace kvorum::etcd {

struct Cohort {
  int64_t next = 0;
  std::list<Watch*> watches = {};
};

// Owns watches. In these calls, it must not change the feed unless that is stated.
class Watcher {
 public:
  virtual ~Watcher() = default;
  // False: the watch gets no events now, and is parked until Feed::resume().
  virtual bool takes_events(Watch& watch) = 0;
  // The events of whole revisions. There are several messages only for fragments.
  virtual void on_events(Watch& watch, const std::vector<EventMessage>& messages) = 0;
  // The changes that the watch needs are gone. It is parked, and may be removed in this call.
  virtual void on_compacted(Watch& watch, int64_t floor) = 0;
  // The changes cannot be read. It must remove all its watches.
  virtual void on_failed(const grpc::Status& status) = 0;
  // After Feed::await_progress(). False: it goes on waiting.
  virtual bool on_progress() = 0;
};

struct Watch {
  // The first revision whose events it has not got.
  int64_t next() const { return cohort != nullptr ? cohort->next : parked_at; }

  Watcher* watcher = nullptr;
  int64_t id = 0;
  // The rest belongs to the feed.
  Topic* topic = nullptr;
  std::list<Watch*>::iterator in_topic = {};
  Cohort* cohort = nullptr;  // null while it is parked
  std::list<Watch*>::iterator in_cohort = {};
  int64_t parked_at = 0;
};

class Feed {
 public:
  Feed(net::EventLoop& loop, Backend& backend);

  // The watch must not move until it is removed.
  void add(Watch& watch, TopicKey key, int64_t next);
  void remove(Watch& watch);
  void resume(Watch& watch);

  // Calls Watcher::on_progress() after each read, until it is done or withdrawn.
  void await_progress(Watcher& watcher) { awaits_progress_.insert(&watcher); }
  void withdraw(Watcher& watcher) { awaits_progress_.erase(&watcher); }

  // The newest revision that the node is known to have.
  int64_t head() const { return std::max(head_, backend_.revision()); }
  void note_revision(int64_t revision) { head_ = std::max(head_, revision); }
  // Call this at the end of each turn. It begins a read if a cohort lacks changes.
  void advance();

 private:
  using Cohorts = std::map<int64_t, std::unique_ptr<Cohort>>;

  void park(Watch& watch);
  Cohorts::iterator choose_cohort();
  void read_from(EventId from);
  void on_changes(const Reply& reply);
  void postpone(Topic& topic);
  void on_failure(const grpc::Status& status);
  void deliver(Topic& topic, const Changes& changes);
  void end_read(int64_t next);

  Backend& backend_;
  const std::unique_ptr<Link> link_;
  Topics topics_;
  int64_t head_ = 0;
  Cohorts cohorts_;  // by Cohort::next
  uint64_t turns_ = 0;
  // No watch joins the cohort that is being read, because the query may lack its keys.
  std::unique_ptr<Cohort> reading_;
  uint64_t reads_through_ = 0;
  bool is_within_revision_ = false;
  QueryHandle query_;
  net::Timer pause_;  // after a failed read
  std::unordered_set<Watcher*> awaits_progress_;
};

}  // namespace kvorum::etcd

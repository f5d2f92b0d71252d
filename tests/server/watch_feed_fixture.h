// The fixture for the tests of WatchFeed.
#pragma once

#include <gtest/gtest.h>

#include <deque>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "command/batch.h"
#include "command/executor.h"
#include "server/watch/watch_channel.h"
#include "server/watch/watch_feed.h"
#include "tests/command/command_fixture.h"
#include "tests/command/memory_store.h"
#include "tests/server/accounts.h"

namespace kvorum::server {

inline constexpr size_t kAmpleBudget = 1 << 30;

// A state machine whose changes go to a feed, and watchers whose connections have as much room as
// the test allows.
class WatchFeedTest : public ::testing::Test, public WatchSink {
 protected:
  WatchFeedTest() {
    command::BatchBuilder policy;
    policy.add_history_policy(1 << 20, 0);
    apply(policy.take(), false);
  }

  // The number of messages for which watchers still have room; unlimited by default.
  bool has_room(Session& session) override {
    auto room = room_.find(&session);
    return room == room_.end() || room->second > 0;
  }
  void event(Subscription& subscription, const command::HistoryEvent& event) override {
    auto room = room_.find(subscription.session);
    if (room != room_.end() && room->second > 0) --room->second;
    got_[&subscription].push_back(fmt::format("{} {} {}", event.kind->name, event.key, event.id));
    seen_[&subscription].push_back(event.id);
  }
  void mark(Subscription& subscription, WatchMark mark, EventId id) override {
    got_[&subscription].push_back(
        fmt::format("{} {}", mark == WatchMark::kSync ? "sync" : "lost", id));
    if (mark == WatchMark::kLost) lost_[&subscription] = true;
  }
  void passed(const command::HistoryEvent&) override { ++passed_; }
  void notice(const command::HistoryEvent& notice) override {
    notices_.push_back(
        fmt::format("{} {} after {}", notice.kind->name, notice.key, feed_.position()));
  }
  void gap() override { ++gaps_; }

  Session& session() {
    allow_all_keys(sessions_.emplace_back());
    return sessions_.back();
  }

  // Like SUBSCRIBE and PSUBSCRIBE.
  Subscription& watch(Session& session, const std::string& name, bool pattern = false) {
    Subscription& subscription = begin_watch(session, name, pattern);
    catch_up();
    return subscription;
  }
  // The same, without ending the turn.
  Subscription& begin_watch(Session& session, const std::string& name, bool pattern = false) {
    auto& names = pattern ? session.subscriptions.patterns : session.subscriptions.channels;
    Subscription& subscription = names[name];
    const WatchChannel channel = *parse_watch_channel(name);
    subscription.session = &session;
    subscription.kind = pattern ? SubscriptionKind::kPattern : SubscriptionKind::kChannel;
    subscription.name = name;
    subscription.watch = true;
    subscription.marked = channel.marked;
    subscription.marked_first = channel.marked && !channel.after;
    subscription.target = channel.target;
    subscription.after = channel.after.value_or(store_.applied_state().history.last);
    with_view([&](storage::View& view, const storage::Reader&) { feed_.start(view); });
    feed_.watch(subscription);
    return subscription;
  }

  template <class Use>
  void with_view(const Use& use) {
    auto reader = store_.new_reader();
    storage::View& view = reader->begin();
    use(view, *reader);
    reader->end();
  }
  // Reads one slice.
  void catch_up(size_t budget = kAmpleBudget) {
    with_view([&](storage::View& view, const storage::Reader& reader) {
      feed_.catch_up(view, reader, budget);
    });
  }

  // Executes a batch. The feed misses its events if `heard` is false.
  void apply(std::string batch, bool heard = true) {
    raft::Entry entry;
    entry.id = {raft::Term(1), raft::Index(++index_)};
    entry.kind = raft::EntryKind::kCommands;
    entry.stamp = index_;
    entry.data = std::move(batch);
    replica::LiveEvents live;
    live.after = store_.applied_state().revision;
    storage::Transaction& transaction = writer_->begin();
    ASSERT_EQ(executor_.execute(entry, transaction, &live.events, {}, nullptr),
              command::Executed::kDone);
    ASSERT_TRUE(transaction.commit());
    live.through = store_.applied_state().revision;
    if (heard && !live.events.empty()) feed_.live(live);
    waiting_.push_back(std::move(live));
  }
  static std::string command(std::vector<std::string_view> args) {
    command::BatchBuilder batch;
    batch.add(args);
    return batch.take();
  }
  void set(std::string_view key, bool heard = true) { apply(command({"SET", key, "v"}), heard); }
  // From now on, the history only contains changes that are made later.
  void compact() {
    command::BatchBuilder off;
    off.add_history_policy(0, 0);
    off.add_expire_due(1'000'000);
    apply(off.take(), false);
    command::BatchBuilder on;
    on.add_history_policy(1 << 20, 0);
    apply(on.take(), false);
  }

  const std::vector<std::string>& got(const Subscription& subscription) {
    return got_[&subscription];
  }

  command::testing::MemoryStore store_;
  std::unique_ptr<storage::Writer> writer_ = store_.new_writer();
  command::Executor executor_{command::testing::test_table()};
  uint64_t index_ = 0;
  command::KeyInterest interest_;
  WatchFeed feed_{*this, interest_};
  std::deque<Session> sessions_;
  std::map<const Session*, size_t> room_;
  std::map<const Subscription*, std::vector<std::string>> got_;
  std::map<const Subscription*, std::vector<EventId>> seen_;
  std::map<const Subscription*, bool> lost_;
  std::vector<replica::LiveEvents> waiting_;
  size_t passed_ = 0;
  size_t gaps_ = 0;
  std::vector<std::string> notices_;
};

}  // namespace kvorum::server

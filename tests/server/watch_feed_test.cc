#include "server/watch/watch_feed.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <set>
#include <string>
#include <vector>

#include "base/splitmix64.h"
#include "tests/base/sanitized.h"
#include "tests/server/watch_feed_fixture.h"

namespace kvorum::server {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

TEST_F(WatchFeedTest, ShowsNobodyWhatHeMayNotSee) {
  Session& stranger = session();
  stranger.login.authenticated = false;
  const Subscription& live = watch(stranger, "__watch__@now:*", true);
  set("k");
  const Subscription& replayed = watch(stranger, "__watch__@0-0:k");
  const Subscription& friendly = watch(session(), "__watch__@0-0:*", true);
  set("k");
  for (const Subscription* subscription : {&live, &replayed}) {
    for (const std::string& message : got(*subscription)) {
      EXPECT_TRUE(message.starts_with("sync ")) << message;
    }
  }
  EXPECT_EQ(seen_[&friendly].size(), 2u);
}

TEST_F(WatchFeedTest, GivesWhatHappensFromNowOn) {
  set("a");
  Subscription& key = watch(session(), "__watch__:a");
  Subscription& glob = watch(session(), "__watch__:*", true);
  set("a");
  set("b");
  EXPECT_THAT(got(key), ElementsAre("set a 2-0"));
  EXPECT_THAT(got(glob), ElementsAre("set a 2-0", "set b 3-0"));
  EXPECT_FALSE(feed_.lags());
}

TEST_F(WatchFeedTest, ReplaysFromAnIdThenSaysSoThenGoesOn) {
  for (auto key : {"a", "b", "a"}) set(key);
  Subscription& old = watch(session(), "__watch__@1-0:a");
  EXPECT_THAT(got(old), ElementsAre("set a 3-0", "sync 3-0"));
  set("a");
  EXPECT_THAT(got(old), ElementsAre("set a 3-0", "sync 3-0", "set a 4-0", "sync 4-0"));
}

TEST_F(WatchFeedTest, TellsWhereItStandsNow) {
  Subscription& empty = watch(session(), "__watch__@now:a");
  EXPECT_THAT(got(empty), ElementsAre("sync 0-0"));
  set("b");
  Subscription& now = watch(session(), "__watch__@now:a");
  EXPECT_THAT(got(now), ElementsAre("sync 1-0"));
}

TEST_F(WatchFeedTest, MarksProgressPastChangesThatItWasNotShown) {
  Subscription& marked = watch(session(), "__watch__@now:a");
  set("b", false);
  replica::LiveEvents live;
  live.after = 0;
  live.through = store_.applied_state().revision;
  live.last = store_.applied_state().history.last;
  feed_.live(live);
  EXPECT_FALSE(feed_.lags());
  feed_.mark_progress(false);
  EXPECT_THAT(got(marked), ElementsAre("sync 0-0", "sync 1-0"));
  set("a");
  EXPECT_EQ(got(marked).size(), 4U);
}

TEST_F(WatchFeedTest, MarksProgressWhereItMovedOrIsAskedAgain) {
  Subscription& marked = watch(session(), "__watch__@now:a");
  Subscription& plain = watch(session(), "__watch__:a");
  feed_.mark_progress(false);
  set("b");
  feed_.mark_progress(false);
  feed_.mark_progress(false);
  EXPECT_THAT(got(marked), ElementsAre("sync 0-0", "sync 1-0"));
  feed_.mark_progress(true);
  EXPECT_THAT(got(marked), ElementsAre("sync 0-0", "sync 1-0", "sync 1-0"));
  EXPECT_THAT(got(plain), IsEmpty());
}

TEST_F(WatchFeedTest, SaysWhereAWatchBeginsBeforeAnyChange) {
  set("a");
  Session& both = session();
  watch(both, "__watch__:b");
  Subscription& first = begin_watch(session(), "__watch__@now:*", true);
  Subscription& second = begin_watch(both, "__watch__@now:*", true);
  set("a");
  catch_up();
  for (Subscription* now : {&first, &second}) {
    EXPECT_THAT(got(*now), ElementsAre("sync 1-0", "set a 2-0", "sync 2-0"));
  }
}

// Notices are not in the history. They wait until the feed has read what precedes them.
TEST_F(WatchFeedTest, GivesNoticesBetweenTheChangesWhereTheyBelong) {
  watch(session(), "__watch__:none");
  auto notice = [&](EventId before, const char* key) {
    replica::LiveEvents live(nullptr, {.misses = true});
    live.events.add_notice(before, command::events::kKeyMiss, key);
    feed_.live(live);
  };
  notice({1, 0}, "first");
  set("a", false);
  set("b");
  EXPECT_TRUE(feed_.lags());
  notice({3, 0}, "third");
  notice({2, 0}, "second");
  catch_up();
  EXPECT_THAT(notices_, ElementsAre("keymiss first after 0-0", "keymiss second after 1-0",
                                    "keymiss third after 2-0"));
}

TEST_F(WatchFeedTest, SendsTheOldestNoticesEarlyIfTheyTakeTooManyBytes) {
  watch(session(), "__watch__:none");
  set("a", false);
  set("b");
  const std::string fields(6 << 20, 'f');
  for (const char* key : {"first", "second", "third"}) {
    replica::LiveEvents live(nullptr, {.hash_fields = true});
    live.events.add_notice({3, 0}, command::events::kHashFields, key, fields);
    feed_.live(live);
  }
  catch_up();
  EXPECT_THAT(notices_, ElementsAre("fields first after 0-0", "fields second after 2-0",
                                    "fields third after 2-0"));
}

TEST_F(WatchFeedTest, MarksTheEndOfATransaction) {
  Subscription& marked = watch(session(), "__watch__@now:*", true);
  apply(command({"MSET", "a", "1", "b", "2"}));
  EXPECT_THAT(got(marked), ElementsAre("sync 0-0", "set a 1-0", "set b 1-1", "sync 1-1"));
}

TEST_F(WatchFeedTest, OneConnectionsWatchesEachBeginWhereTheySaid) {
  for (auto key : {"a", "b"}) set(key);
  Session& both = session();
  Subscription& late = watch(both, "__watch__@2-0:*", true);
  set("a");
  Subscription& early = watch(both, "__watch__@0-0:*", true);
  EXPECT_THAT(got(late), ElementsAre("sync 2-0", "set a 3-0", "sync 3-0"));
  EXPECT_THAT(got(early), ElementsAre("set a 1-0", "set b 2-0", "set a 3-0", "sync 3-0"));
  set("b");
  EXPECT_EQ(got(late).size(), 5U);
  EXPECT_EQ(got(early).size(), 6U);
}

TEST_F(WatchFeedTest, WaitsForAnIdThatIsStillToCome) {
  set("a");
  Session& ahead = session();
  Subscription& future = watch(ahead, "__watch__@3-0:a");
  for (int i = 0; i < 3; ++i) {
    set("a");
    catch_up();
  }
  set("a");
  EXPECT_THAT(got(future),
              ElementsAre("sync 3-0", "set a 4-0", "sync 4-0", "set a 5-0", "sync 5-0"));
}

TEST_F(WatchFeedTest, ReachesAnIdThroughChangesThatItMissed) {
  Subscription& future = watch(session(), "__watch__@1-0:a");
  set("a", false);
  set("a", false);
  feed_.missed();
  catch_up();
  EXPECT_THAT(got(future), ElementsAre("set a 2-0", "sync 2-0"));
}

TEST_F(WatchFeedTest, LosesAnIdOnceTheClusterIsKnownToLackIt) {
  set("a");
  Session& both = session();
  Subscription& foreign = watch(both, "__watch__@9-0:a");
  Subscription& plain = watch(both, "__watch__:a");
  foreign.since = Monotonic(5);
  feed_.lose_foreign(store_.applied_state(), Monotonic(4));
  EXPECT_THAT(got(foreign), IsEmpty());
  feed_.lose_foreign(store_.applied_state(), Monotonic(6));
  catch_up();
  set("a");
  EXPECT_THAT(got(foreign), ElementsAre("lost 9-0", "sync 1-0", "set a 2-0", "sync 2-0"));
  EXPECT_THAT(got(plain), ElementsAre("set a 2-0"));
}

TEST_F(WatchFeedTest, FeedsASlowReaderFromTheHistory) {
  Session& slow = session();
  Subscription& behind = watch(slow, "__watch__:a");
  Subscription& quick = watch(session(), "__watch__:a");
  room_[&slow] = 2;
  for (int i = 0; i < 6; ++i) set("a");
  EXPECT_EQ(got(behind).size(), 2U);
  EXPECT_EQ(got(quick).size(), 6U);
  EXPECT_EQ(feed_.watchers_behind(), 1U);
  EXPECT_FALSE(feed_.lags()) << "nothing to do while it has no room";
  room_[&slow] = 3;
  feed_.on_room(slow);
  catch_up();
  EXPECT_EQ(got(behind).size(), 5U);
  room_.erase(&slow);
  feed_.on_room(slow);
  catch_up();
  set("a");
  EXPECT_EQ(got(behind), got(quick));
  EXPECT_EQ(feed_.watchers_behind(), 0U);
  EXPECT_EQ(feed_.catch_ups(), 1U);
}

TEST_F(WatchFeedTest, MarksNothingThatWasNotGiven) {
  Session& slow = session();
  Subscription& marked = watch(slow, "__watch__@now:*", true);
  room_[&slow] = 2;
  apply(command({"MSET", "a", "1", "b", "2", "c", "3"}));
  EXPECT_THAT(got(marked), ElementsAre("sync 0-0", "set a 1-0", "set b 1-1"));
  room_.erase(&slow);
  feed_.on_room(slow);
  catch_up();
  EXPECT_THAT(got(marked),
              ElementsAre("sync 0-0", "set a 1-0", "set b 1-1", "set c 1-2", "sync 1-2"));
}

// A slow connection may have very many watches, and may fall behind again and again.
TEST_F(WatchFeedTest, MarksAfterACatchUpOnlyTheWatchesItWasFor) {
  Session& slow = session();
  Subscription& busy = watch(slow, "__watch__@now:a");
  Subscription& quiet = watch(slow, "__watch__@now:b");
  room_[&slow] = 0;
  set("a");
  EXPECT_EQ(feed_.watchers_behind(), 1U);
  room_.erase(&slow);
  feed_.on_room(slow);
  catch_up();
  EXPECT_THAT(got(busy), ElementsAre("sync 0-0", "set a 1-0", "sync 1-0"));
  EXPECT_THAT(got(quiet), ElementsAre("sync 0-0"));
  feed_.mark_progress(false);
  EXPECT_THAT(got(quiet), ElementsAre("sync 0-0", "sync 1-0"));
}

TEST_F(WatchFeedTest, AnEventGoesToAllWatchesOfAConnectionOrToNone) {
  Session& slow = session();
  Subscription& key = watch(slow, "__watch__:a");
  Subscription& glob = watch(slow, "__watch__:*", true);
  room_[&slow] = 1;
  set("a");
  set("a");
  EXPECT_THAT(got(key), ElementsAre("set a 1-0"));
  EXPECT_THAT(got(glob), ElementsAre("set a 1-0"));
  room_.erase(&slow);
  feed_.on_room(slow);
  catch_up();
  EXPECT_THAT(got(key), ElementsAre("set a 1-0", "set a 2-0"));
  EXPECT_THAT(got(glob), ElementsAre("set a 1-0", "set a 2-0"));
}

TEST_F(WatchFeedTest, ReadsWhatDidNotComeLive) {
  Subscription& all = watch(session(), "__watch__:*", true);
  set("a", false);
  set("b", false);
  EXPECT_FALSE(feed_.lags()) << "it can't know";
  set("c");
  EXPECT_TRUE(feed_.lags());
  set("d");
  catch_up();
  set("e");
  EXPECT_THAT(got(all),
              ElementsAre("set a 1-0", "set b 2-0", "set c 3-0", "set d 4-0", "set e 5-0"));
  EXPECT_EQ(passed_, 5U);
}

TEST_F(WatchFeedTest, ReadsWhatASnapshotBrought) {
  Subscription& all = watch(session(), "__watch__:*", true);
  set("a", false);
  feed_.missed();
  EXPECT_TRUE(feed_.lags());
  catch_up();
  EXPECT_THAT(got(all), ElementsAre("set a 1-0"));
}

TEST_F(WatchFeedTest, IgnoresLiveChangesThatItHasRead) {
  Subscription& all = watch(session(), "__watch__:*", true);
  for (auto key : {"a", "b"}) set(key, false);
  feed_.missed();
  catch_up();
  for (const replica::LiveEvents& live : waiting_) feed_.live(live);
  EXPECT_THAT(got(all), ElementsAre("set a 1-0", "set b 2-0"));
}

TEST_F(WatchFeedTest, SaysWhatIsLost) {
  Session& slow = session();
  Subscription& behind = watch(slow, "__watch__:a");
  Subscription& quick = watch(session(), "__watch__:a");
  room_[&slow] = 1;
  for (int i = 0; i < 3; ++i) set("a");
  compact();
  set("a");
  room_.erase(&slow);
  feed_.on_room(slow);
  catch_up();
  EXPECT_THAT(got(behind), ElementsAre("set a 1-0", "lost 1-0", "set a 4-0"));
  EXPECT_EQ(got(quick).size(), 4U);
  EXPECT_EQ(gaps_, 0U);
}

TEST_F(WatchFeedTest, SaysToAllWhatTheFeedItselfLost) {
  Subscription& live = watch(session(), "__watch__:a");
  set("a");
  set("a", false);
  compact();
  set("a");
  catch_up();
  EXPECT_THAT(got(live), ElementsAre("set a 1-0", "lost 1-0", "set a 3-0"));
  EXPECT_EQ(gaps_, 1U);
}

TEST_F(WatchFeedTest, ReadsTheHistoryOnceForAllThatLag) {
  constexpr size_t kChanges = 2000;
  constexpr size_t kBudget = 4096;
  for (size_t i = 0; i < kChanges; ++i) set(fmt::format("k{}", i % 500));
  std::vector<Subscription*> fleet;
  for (size_t i = 0; i < 500; ++i) {
    fleet.push_back(&begin_watch(session(), fmt::format("__watch__@{}-0:k{}", i, i)));
  }
  size_t slices = 0;
  for (; feed_.lags(); ++slices) catch_up(kBudget);
  EXPECT_LE(slices, 3 * store_.applied_state().history.bytes / kBudget);
  for (const Subscription* watch : fleet) {
    EXPECT_EQ(seen_[watch].size(), kChanges / 500) << watch->name;
    EXPECT_EQ(got(*watch).back(), "sync 2000-0");
  }
}

TEST_F(WatchFeedTest, LetsNoWatcherWaitForThoseThatLackMore) {
  for (int i = 0; i < 2000; ++i) set("k");
  for (int i = 0; i < 100; ++i) begin_watch(session(), "__watch__@0-0:other");
  catch_up(1000);
  const Subscription& recent = begin_watch(session(), "__watch__@1999-0:k");
  const Subscription& fresh = begin_watch(session(), "__watch__@now:k");
  catch_up(1000);
  EXPECT_THAT(got(recent), ElementsAre("set k 2000-0", "sync 2000-0"));
  EXPECT_THAT(got(fresh), ElementsAre("sync 2000-0"));
  EXPECT_EQ(feed_.watchers_behind(), 100U);
}

TEST_F(WatchFeedTest, NeedsNoHistoryForAWatchFromNow) {
  watch(session(), "__watch__:other");
  set("k", false);  // its events are still on their way
  Session& owner = session();
  Subscription& now = owner.subscriptions.channels["now"];
  now.session = &owner;
  now.watch = now.marked = now.marked_first = true;
  now.target = "k";
  feed_.watch_from_now(now, [this] { return store_.applied_state().history.last; });
  feed_.live(waiting_.back());
  set("k");
  EXPECT_THAT(got(now), ElementsAre("sync 1-0", "set k 2-0", "sync 2-0"));
  EXPECT_EQ(feed_.watchers_behind(), 0U);
}

TEST_F(WatchFeedTest, GivesAWatchFromNowItsChangesBesideOneThatWaitsForItsId) {
  Session& both = session();
  watch(both, "__watch__@999-0:a");
  Subscription& now = both.subscriptions.channels["now"];
  now.session = &both;
  now.watch = true;
  now.target = "b";
  feed_.watch_from_now(now, [this] { return store_.applied_state().history.last; });
  set("b");
  catch_up();
  EXPECT_THAT(got(now), ElementsAre("set b 1-0"));
}

TEST_F(WatchFeedTest, ForgetsWhoLeft) {
  Session& gone = session();
  Subscription& first = watch(gone, "__watch__:a");
  Subscription& second = watch(gone, "__watch__@9-0:a");
  feed_.unwatch(first);
  set("a");
  feed_.unwatch(second);
  EXPECT_EQ(feed_.pubsub().watches(), 0U);
  EXPECT_EQ(feed_.watchers_behind(), 0U);
  set("a");
  catch_up();
  EXPECT_THAT(got(second), IsEmpty());
}

// Watchers come and go, are slow, and ask for the past. Changes arrive live or not, and in parts.
// The history is compacted. Every watch must get every change after its start once and in order,
// except for those that it was told are lost.
TEST_F(WatchFeedTest, LosesNothingInAnyOrderOfThings) {
  uint64_t random = 20'261'128;
  auto chance = [&](uint64_t n) { return splitmix64(random) % n; };
  for (int round = 0; round < scaled(200, 100, 30); ++round) {
    struct Watched {
      Subscription* subscription;
      EventId after;
    };
    std::vector<Watched> watched;
    for (int step = 0; step < 60; ++step) {
      const bool heard = chance(4) > 0;
      switch (chance(8)) {
        case 0: {
          Session& owner = watched.empty() || chance(2) == 0
                               ? session()
                               : *watched[chance(watched.size())].subscription->session;
          const EventId last = store_.applied_state().history.last;
          const EventId floor = store_.applied_state().history.floor;
          EventId after{last.revision - std::min(last.revision, chance(10)), 0};
          after = std::max(after, floor);
          const std::string name = fmt::format("__watch__@{}:*", after);
          if (owner.subscriptions.patterns.contains(name)) break;
          watched.push_back({&watch(owner, name, true), after});
          break;
        }
        case 1:
          if (!watched.empty())
            room_[watched[chance(watched.size())].subscription->session] = chance(4);
          break;
        case 2:
          for (auto& [owner, room] : room_) {
            if (room > 0) continue;
            room = 1 + chance(5);
            feed_.on_room(const_cast<Session&>(*owner));
          }
          break;
        case 3:
          if (chance(10) == 0) compact();
          break;
        case 4:
          catch_up(chance(2) == 0 ? 1 : 100);
          break;
        case 5:
          apply(command({"MSET", "a", "1", "b", "2", "c", "3"}), heard);
          break;
        default:
          set("k", heard);
      }
    }
    room_.clear();
    for (Session& owner : sessions_) feed_.on_room(owner);
    feed_.missed();
    for (int i = 0; i < 1000 && feed_.lags(); ++i) catch_up(500);
    ASSERT_FALSE(feed_.lags());
    ASSERT_EQ(feed_.watchers_behind(), 0U);
    std::vector<EventId> history;
    for (const replica::LiveEvents& live : waiting_) {
      for (const command::HistoryEvent& event : live.events) history.push_back(event.id);
    }
    for (const Watched& watch : watched) {
      const auto& seen = seen_[watch.subscription];
      ASSERT_TRUE(std::ranges::is_sorted(seen));
      ASSERT_EQ(std::set<EventId>(seen.begin(), seen.end()).size(), seen.size());
      if (lost_[watch.subscription]) continue;
      std::vector<EventId> expected;
      std::ranges::copy_if(history, std::back_inserter(expected),
                           [&](EventId id) { return id > watch.after; });
      ASSERT_EQ(seen, expected) << "from " << watch.after.to_string();
    }
    for (Session& owner : sessions_) {
      for (auto& [name, subscription] : owner.subscriptions.patterns) feed_.unwatch(subscription);
    }
    sessions_.clear();
    room_.clear();
    seen_.clear();
    got_.clear();
    lost_.clear();
  }
}

}  // namespace
}  // namespace kvorum::server

// Watches `@state` on a feed, with a real executor and without sockets.
#include "server/watch/state_transfer.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <deque>
#include <string>
#include <vector>

#include "base/splitmix64.h"
#include "command/batch.h"
#include "command/executor.h"
#include "command/families.h"
#include "command/shared/stored_options.h"
#include "resp/reply_parser.h"
#include "server/watch/watch_feed.h"
#include "tests/base/sanitized.h"
#include "tests/command/command_fixture.h"
#include "tests/command/memory_store.h"
#include "tests/server/accounts.h"
#include "tests/server/event_copy.h"

namespace kvorum::server {
namespace {

using command::testing::words;
using Line = command::testing::Words;
using ::testing::ElementsAre;

// One watcher, whose connection has as much room as the test allows.
struct StateRig final : WatchSink {
  explicit StateRig(uint64_t history_bytes = 0) {
    command::add_families(table);
    table.add(command::stored_option_commands());
    command::testing::set_feature_level(store, kFeatureLevelMax);
    command::BatchBuilder policy;
    policy.add_history_policy(history_bytes, 0);
    execute(policy.take());
    allow_all_keys(session);
  }

  bool has_room(Session&) override { return room > 0; }
  size_t room_for_state(Session&, size_t) override { return room > 0 ? slice_bytes : 0; }
  void event(Subscription&, const command::HistoryEvent& event) override {
    room -= room > 0 ? 1 : 0;
    state(watch, event);
  }
  void state(Subscription&, const command::HistoryEvent& part) override {
    got.push_back(command::testing::worded(part));
    copy.apply(part.kind->name, std::string(part.key), std::optional<std::string>(part.value));
  }
  void mark(Subscription&, WatchMark mark, EventId id) override {
    ASSERT_NE(mark, WatchMark::kLost);
    got.push_back(fmt::format("{} {}", mark == WatchMark::kSync ? "sync" : "reset", id));
    if (mark == WatchMark::kReset) return copy.clear();
    if (id == store.applied_state().history.last) at_newest_sync = copy.contents();
  }
  void passed(const command::HistoryEvent&) override {}
  void gap() override {}

  void subscribe(const std::string& pattern) {
    watch.session = &session;
    watch.kind = SubscriptionKind::kPattern;
    watch.watch = watch.marked = true;
    watch.target = pattern;
    watch.state = std::make_shared<StateTransfer>(watch);
    feed.watch_from_now(watch, [this] {
      const std::unique_ptr<storage::Reader> reader = store.new_reader();
      feed.start(reader->begin());
      reader->end();
      return store.applied_state().history.last;
    });
  }

  // The events wait until turn().
  resp::Value execute(std::string batch) {
    raft::Entry entry;
    entry.id = {raft::Term(1), raft::Index(++index)};
    entry.kind = raft::EntryKind::kCommands;
    entry.stamp = index;
    entry.data = std::move(batch);
    replica::LiveEvents live;
    live.after = store.applied_state().revision;
    command::ReplyBuffer replies;
    const std::unique_ptr<storage::Writer> writer = store.new_writer();
    storage::Transaction& transaction = writer->begin();
    EXPECT_EQ(executor.execute(entry, transaction, &live.events, {}, &replies),
              command::Executed::kDone);
    EXPECT_TRUE(transaction.commit());
    live.through = store.applied_state().revision;
    live.last = store.applied_state().history.last;
    if (live.through > live.after) {
      in_flight.push_back(std::move(live));
      at_newest_sync.reset();
    }
    resp::ReplyParser parser;
    parser.feed(replies.bytes);
    return parser.next().value().value_or(resp::Value());
  }
  resp::Value run(const Line& command) {
    command::BatchBuilder batch;
    batch.add(std::vector<std::string_view>(command.begin(), command.end()));
    return execute(batch.take());
  }

  void turn(size_t history_budget = 1 << 30) {
    for (; !in_flight.empty(); in_flight.pop_front()) feed.live(in_flight.front());
    const std::unique_ptr<storage::Reader> reader = store.new_reader();
    storage::View& view = reader->begin();
    feed.catch_up(view, *reader, history_budget);
    if (feed.position() == view.applied_state().history.last) {
      feed.send_states(view, *reader, 100, 1 << 20);
    }
    reader->end();
  }
  void settle() {
    room = SIZE_MAX;
    feed.on_room(session);
    turn();
    for (int turns = 0; turns < 10'000 && (feed.lags() || feed.lacks_states()); ++turns) turn();
  }

  // As commands show them.
  EventCopy::Contents stored(const std::string& pattern) {
    EventCopy::Contents all;
    for (const resp::Value& key : run({"KEYS", pattern}).elements)
      all[key.text] = items_of(key.text);
    return all;
  }
  std::deque<std::string> items_of(const std::string& key) {
    const std::string type = run({"TYPE", key}).text;
    if (type == "string") return {run({"GET", key}).text};
    const std::map<std::string, std::string> reads{{"list", "LRANGE k 0 -1"},
                                                   {"set", "SMEMBERS k"},
                                                   {"hash", "HGETALL k"},
                                                   {"zset", "ZRANGE k 0 -1 WITHSCORES"},
                                                   {"stream", "XRANGE k - +"}};
    Line read = words(reads.at(type));
    read[1] = key;
    const std::vector<resp::Value> parts = run(read).elements;
    std::deque<std::string> items;
    for (size_t i = 0; i < parts.size(); ++i) {
      if (type == "stream") {
        const std::vector<resp::Value>& fields = parts[i].elements[1].elements;
        items.push_back(parts[i].elements[0].text + "=" + fields[0].text + " " + fields[1].text);
      } else {
        items.push_back(parts[i].text + (type == "list" ? "" : "="));
      }
      if (type == "hash" || type == "zset") items.back() += parts[++i].text;
    }
    if (type != "list") std::ranges::sort(items);
    return items;
  }

  command::CommandTable table;
  command::testing::MemoryStore store;
  command::Executor executor{table};
  uint64_t index = 0;
  std::deque<replica::LiveEvents> in_flight;
  command::KeyInterest interest;
  WatchFeed feed{*this, interest};
  Session session;
  Subscription watch;
  size_t room = SIZE_MAX;  // in changes
  size_t slice_bytes = 1 << 20;
  std::vector<std::string> got;
  EventCopy copy;
  std::optional<EventCopy::Contents> at_newest_sync;  // unless the store has changed since
};

TEST(StateWatch, BuildsKeysOfEveryTypeAndGoesOnWithTheirChanges) {
  StateRig rig;
  for (const char* line : {"SET k:a text PX 100000", "HSET k:b f v", "HEXPIRE k:b 100 FIELDS 1 f",
                           "SADD k:c m", "ZADD k:d 1.5 m", "RPUSH k:e x y", "XADD k:f 1-1 f v",
                           "XADD k:g MAXLEN 0 2-2 f v", "SET other 1"}) {
    rig.run(words(line));
  }
  rig.run({"SET", "k:long", std::string(101, 'x')});
  rig.subscribe("k:*");
  rig.settle();
  rig.run(words("DEL k:a"));
  rig.turn();
  EXPECT_THAT(rig.got, ElementsAre("reset 10-0", "set 1-1 k:a=text", "expire 1-1 k:a",
                                   "hset 3-0 k:b=f v", "hexpire 3-0 k:b=f", "sadd 4-0 k:c=m",
                                   "zadd 5-0 k:d=1.5 m", "rpush 6-1 k:e=x", "rpush 6-1 k:e=y",
                                   "xadd 7-0 k:f=1-1 f v", "xsetid 8-1 k:g=2-2", "set 10-0 k:long",
                                   "sync 10-0", "del 11-0 k:a", "sync 11-0"));
}

TEST(StateWatch, SparesAMirrorTheElementsThatItHasNoUseFor) {
  const PortPolicy of_mirror{.describes_keys = true};
  StateRig rig;
  rig.session.port = &of_mirror;
  for (const char* line : {"SADD a m", "ZADD b 1 m", "RPUSH c x", "XADD d 1-1 f v"}) {
    rig.run(words(line));
  }
  rig.subscribe("*");
  rig.settle();
  EXPECT_THAT(rig.got, ElementsAre("reset 4-0", "created 1-0 a", "sadd 1-0 a=m", "created 2-0 b",
                                   "omitted 2-0 b", "created 3-0 c", "omitted 3-0 c",
                                   "created 4-0 d", "omitted 4-0 d", "sync 4-0"));
}

TEST(StateWatch, SendsACollectionThatHasComeAsAWholeBeforeTheNextSync) {
  StateRig rig;
  rig.run(words("SADD source m"));
  rig.subscribe("[k,l)");
  rig.settle();
  rig.got.clear();
  rig.run(words("RENAME source k"));
  rig.run(words("SADD k n"));
  rig.turn();
  EXPECT_THAT(rig.got, ElementsAre("rename_to 2-1 k", "del 3-0 k", "sadd 3-0 k=m", "sadd 3-0 k=n",
                                   "sync 3-0"));
}

TEST(StateWatch, StartsOverInsteadOfLosingChanges) {
  StateRig rig;
  rig.run(words("SET gone 1"));
  rig.subscribe("*");
  rig.settle();
  rig.got.clear();
  rig.room = 0;
  rig.run(words("RENAME gone kept"));
  rig.turn();
  rig.settle();
  EXPECT_THAT(rig.got, ElementsAre("reset 2-1", "set 2-1 kept=1", "sync 2-1"));
}

TEST(StateWatch, SendsTheOtherKeysWhileALargeOneKeepsBeingReplaced) {
  StateRig rig;
  for (int i = 0; i < 300; ++i) rig.run({"SADD", "a", fmt::format("m{}", i)});
  rig.run(words("SET b 1"));
  rig.subscribe("*");
  rig.slice_bytes = 1000;
  for (int i = 0; i < 5; ++i) {
    rig.run(words("SUNIONSTORE a a"));
    rig.turn();
  }
  EXPECT_TRUE(rig.copy.contents().contains("b"));
  rig.settle();
  EXPECT_EQ(rig.at_newest_sync, rig.stored("*"));
}

TEST(StateWatch, ReadsWhatTheHistoryLacks) {
  StateRig rig(1 << 20);
  rig.subscribe("*");
  rig.settle();
  rig.got.clear();
  rig.room = 0;
  for (const char* line : {"SET s old", "HSET h f v", "SET s new"}) rig.run(words(line));
  rig.turn();
  rig.settle();
  EXPECT_THAT(rig.got, ElementsAre("set 3-0 s=new", "del 2-0 h", "hset 2-0 h=f v", "sync 3-0"));
}

// `$` in a command stands for a random number, and a letter after it for a key of that type.
class RandomWrites {
 public:
  explicit RandomWrites(uint64_t seed) : random_(seed) {}

  uint64_t below(uint64_t end) { return splitmix64(random_) % end; }

  // Several times as many elements as a small collection has.
  Line fill() {
    static constexpr const char* kFills[][2] = {
        {"HSET $h", "f$ $"}, {"SADD $s", "m$"}, {"ZADD $z", "$ m$"}, {"RPUSH $l", "e$"}};
    const auto& [head, element] = kFills[below(std::size(kFills))];
    std::string line = head;
    for (int i = 0; i < 300; ++i) line.append(" ").append(element);
    return expand(line);
  }

  Line next() {
    static constexpr const char* kOften[] = {"SET $v $",
                                             "APPEND $v $",
                                             "HSET $h f$ $",
                                             "HDEL $h f$ f$",
                                             "SADD $s m$",
                                             "SREM $s m$",
                                             "SPOP $s",
                                             "ZADD $z $ m$",
                                             "ZPOPMIN $z 3",
                                             "LPUSH $l e$ e$",
                                             "RPUSH $l e$",
                                             "LPOP $l 7",
                                             "RPOP $l 7",
                                             "LSET $l $ e$",
                                             "LINSERT $l AFTER e$ x",
                                             "LREM $l 0 e$",
                                             "XADD $x * f $",
                                             "XADD $x * f $",
                                             "XADD $x * f $",
                                             "LMOVE $l $l LEFT RIGHT",
                                             "EXPIRE $h 9999",
                                             "MSET $v $ $v $ $v $"};
    static constexpr const char* kRarely[] = {
        "DEL $h $l",         "DEL $x $v",          "SET $l $",
        "RENAME $h $h",      "RENAME $v $s",       "COPY $l $l REPLACE",
        "LTRIM $l $ $",      "LTRIM $l 3 -4",      "SUNIONSTORE $s $s $s",
        "XTRIM $x MAXLEN 2", "XTRIM $x MAXLEN 0",  "ZREMRANGEBYRANK $z 0 -1",
        "SWAPDB 0 1",        "ZUNIONSTORE $z 1 $z"};
    if (below(40) == 0) return fill();
    return expand(below(12) == 0 ? kRarely[below(std::size(kRarely))]
                                 : kOften[below(std::size(kOften))]);
  }

 private:
  Line expand(std::string_view line) {
    Line command = words(line);
    for (std::string& word : command) {
      if (word.ends_with('$')) word = word.substr(0, word.size() - 1) + std::to_string(below(400));
      if (word.starts_with('$')) word = fmt::format("{}{}{}", "kko"[below(3)], word[1], below(2));
    }
    return command;
  }

  uint64_t random_;
};

void play_state_scene(uint64_t seed, size_t& comparisons) {
  RandomWrites writes(seed);
  StateRig rig(std::array<uint64_t, 3>{0, 4 << 10, 16 << 20}[writes.below(3)]);
  if (writes.below(2) == 0) command::testing::version_all_keys(rig.store);
  if (writes.below(3) == 0) rig.run(words("SECRETPREFIXES SET kl kv0 kz kh1 kx"));
  for (int i = 0; i < 12; ++i) rig.run(writes.fill());
  rig.subscribe("k*");
  const bool has_faults = writes.below(2) == 0;
  const auto compare = [&] {
    ++comparisons;
    ASSERT_EQ(*rig.at_newest_sync, rig.stored("k*"));
  };
  for (int step = 0; step < 300 && !::testing::Test::HasFailure(); ++step) {
    for (uint64_t left = writes.below(4); left > 0; --left) rig.run(writes.next());
    if (has_faults && writes.below(30) == 0) rig.room = writes.below(5);
    if (has_faults && writes.below(60) == 0) {
      rig.in_flight.clear();
      rig.feed.missed();
    }
    if (writes.below(100) == 0) rig.feed.start_over(rig.session);
    if (rig.room == 0 && writes.below(3) == 0) {
      rig.room = 100'000;
      rig.feed.on_room(rig.session);
    }
    rig.slice_bytes = 1 + writes.below(step < 150 ? 4000 : 40'000);
    rig.turn(1 + writes.below(20'000));
    if (rig.at_newest_sync && writes.below(8) == 0) compare();
  }
  rig.settle();
  rig.feed.mark_progress(true);
  ASSERT_TRUE(rig.at_newest_sync.has_value());
  compare();
}

// Collections change while they are sent, the reader is slow, and the history is short, or lacks
// values.
TEST(StateWatch, GivesAnExactCopyAtEverySyncInAnyOrderOfThings) {
  const int seeds = scaled(1000, 20, 3);
  size_t comparisons = 0;
  for (int seed = 0; seed < seeds && !HasFailure(); ++seed) {
    SCOPED_TRACE(fmt::format("seed {}", seed));
    play_state_scene(static_cast<uint64_t>(seed), comparisons);
  }
  EXPECT_GT(comparisons, 3 * static_cast<size_t>(seeds));
}

}  // namespace
}  // namespace kvorum::server

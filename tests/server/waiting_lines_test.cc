// The order of waiting clients, on loops that exchange notes over a simulated network.

#include "server/client/waiting/waiting_lines.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <deque>
#include <string>
#include <vector>

#include "base/splitmix64.h"
#include "server/channel/channel.h"
#include "server/client/waiting/pushes_in_flight.h"
#include "server/client/waiting/waiter_exchange.h"

namespace kvorum::server {
namespace {

class LinesOfLoops {
 public:
  using Ticket = WaitingLines::Ticket;
  struct Loop {
    explicit Loop(uint64_t id) : lines(id, [this](const std::string&) { touched = true; }) {}
    WaitingLines lines;
    WaiterExchange exchange{lines};
    std::deque<std::string> inbox;
    std::deque<uint64_t> tries;  // on their way to the log
    uint64_t applied = 0;
    bool touched = false;
    bool able = true;
  };
  // A push or a try, on the only list.
  struct Entry {
    uint64_t length = 0;  // afterwards
    Ticket tried = {};
    bool found = false;
  };

  LinesOfLoops() {
    for (uint64_t id = 0; id < 3; ++id) loops.emplace_back(id);
  }

  Ticket join(size_t loop, uint64_t takes = 1, uint64_t wall_us = 0) {
    const uint64_t number = loops[loop].lines.join({{"k"}, "list", takes}, wall_us);
    loops[loop].exchange.announce(number);
    loops[loop].touched = true;
    return {number, loop};
  }
  size_t offers(size_t loop, WaitingLines::Supply supply) const {
    return loops[loop].lines.offers("k", "list", supply).size();
  }
  void send_notes(Loop& from) {
    for (const std::string& note : from.exchange.take_notes(from.applied, from.able)) {
      EXPECT_LE(note.size(), kOrderedNoteBytesMax);
      for (Loop& to : loops) {
        if (&to != &from) to.inbox.push_back(note);
      }
    }
  }
  void exchange() {
    for (Loop& loop : loops) send_notes(loop);
    for (Loop& loop : loops) {
      for (; !loop.inbox.empty(); loop.inbox.pop_front()) loop.exchange.receive(loop.inbox.front());
    }
  }
  void pass_patience(size_t first_loop = 0) {
    for (uint64_t tick = 0; tick < WaiterExchange::kSilentTicksMax + 2; ++tick) {
      for (size_t i = first_loop; i < loops.size(); ++i) loops[i].exchange.tick(loops[i].applied);
      exchange();
    }
  }

  uint64_t pick(uint64_t count) { return splitmix64(random) % count; }
  // One loop logs a try, applies an entry or gets a note, and then ends its turn.
  void step(bool faults) {
    Loop& loop = loops[pick(loops.size())];
    const uint64_t action = pick(4);
    if (action == 0 && !loop.tries.empty()) log_try(loop);
    if (action == 1 && loop.applied + 1 < log.size()) apply(loop);
    if (action == 2 && !loop.inbox.empty()) {
      if (!faults || pick(4) > 0) loop.exchange.receive(loop.inbox.front());
      loop.inbox.pop_front();
    }
    if (action == 3 && faults) loop.exchange.tick(loop.applied);
    loop.able = !faults || pick(20) > 0;
    loop.exchange.catch_up(loop.applied);
    if (std::exchange(loop.touched, false) && !loop.lines.first_idle("k").empty()) {
      const uint64_t length = log[loop.applied].length;
      for (const auto turn : loop.lines.offers("k", "list", {length, length})) {
        loop.lines.begin_try(turn, "k");
        loop.tries.push_back(turn.number);
      }
    }
    send_notes(loop);
  }
  void run(bool faults) {
    for (int i = 0; i < 1500; ++i) {
      if (pick(50) == 0) {
        const size_t loop = pick(loops.size());
        joined.push_back(join(loop, 1, pick(1000)));
        if (!faults) exchange();
      }
      if (pick(100) == 0) {
        const uint64_t elements = 1 + pick(3);
        pushed += elements;
        log.push_back({log.back().length + elements});
      }
      step(faults);
    }
    for (int round = 0; round < 4; ++round) {
      for (int i = 0; i < 500; ++i) step(false);
      if (faults) pass_patience();
    }
  }

  std::deque<Loop> loops;
  std::vector<Entry> log{Entry{}};
  std::vector<Ticket> joined;
  uint64_t random = 0;
  uint64_t pushed = 0;
  uint64_t served = 0;
  uint64_t overtaken = 0;
  uint64_t in_vain = 0;

 private:
  void log_try(Loop& loop) {
    const Ticket ticket{loop.tries.front(), loop.lines.loop()};
    loop.tries.pop_front();
    const bool found = log.back().length > 0;
    log.push_back({log.back().length - (found ? 1 : 0), ticket, found});
    ++(found ? served : in_vain);
    const auto place = static_cast<uint64_t>(std::ranges::find(joined, ticket) - joined.begin());
    if (found && place >= pushed) ++overtaken;
  }
  void apply(Loop& loop) {
    const Entry& entry = log[++loop.applied];
    loop.touched |= entry.tried.number == 0 || entry.found;
    if (entry.tried.number == 0 || entry.tried.loop != loop.lines.loop()) return;
    if (!entry.found) return loop.lines.end_try(entry.tried.number);
    loop.exchange.retract(entry.tried.number);
    loop.lines.remove(entry.tried);
  }
};

TEST(WaitingLines, ServeTheEarliestWaitersWhateverTheDelaysAndClocks) {
  for (uint64_t seed = 0; seed < 100; ++seed) {
    LinesOfLoops all;
    all.random = seed;
    all.run(false);
    ASSERT_EQ(all.overtaken, 0U) << "seed " << seed;
    ASSERT_EQ(all.in_vain, 0U) << "seed " << seed;
    ASSERT_EQ(all.served, std::min<uint64_t>(all.pushed, all.joined.size())) << "seed " << seed;
  }
}

TEST(WaitingLines, LeaveNoElementLyingAfterNotesWereLost) {
  for (uint64_t seed = 0; seed < 100; ++seed) {
    LinesOfLoops all;
    all.random = seed;
    all.run(true);
    ASSERT_EQ(all.served, std::min<uint64_t>(all.pushed, all.joined.size())) << "seed " << seed;
    const uint64_t waiting = all.joined.size() - all.served;
    for (size_t loop = 0; loop < all.loops.size(); ++loop) {
      const uint64_t last = all.join(loop).number;
      const WaitingLines& lines = all.loops[loop].lines;
      ASSERT_FALSE(lines.offer_to_last(last, 0, {waiting, waiting})) << "seed " << seed;
      ASSERT_TRUE(lines.offer_to_last(last, 0, {waiting + 1, waiting + 1})) << "seed " << seed;
    }
  }
}

TEST(WaitingLines, NeedStoredElementsForBothIfTriesRace) {
  LinesOfLoops all;
  all.join(0, 2);
  all.exchange();
  all.join(1, 3);
  EXPECT_EQ(all.offers(0, {0, 1}), 1U);
  EXPECT_EQ(all.offers(1, {4, 9}), 0U);
  EXPECT_EQ(all.offers(1, {5, 5}), 1U);
}

TEST(WaitingLines, PassOverALoopWhileItIsSilentOrLagsOrCannotWrite) {
  for (const std::string_view fault : {"silent", "lags", "unable"}) {
    LinesOfLoops all;
    for (int i = 0; i < 10'000; ++i) all.join(0);
    all.pass_patience();
    all.join(1);
    EXPECT_EQ(all.offers(1, {10'000, 10'000}), 0U);
    all.loops[0].able = fault != "unable";
    all.loops[1].applied = fault == "lags" ? 1 : 0;
    all.pass_patience(fault == "silent" ? 1 : 0);
    EXPECT_EQ(all.offers(1, {1, 1}), 1U) << fault;
    all.loops[0].able = true;
    all.loops[0].applied = 1;
    all.pass_patience();
    EXPECT_EQ(all.offers(1, {10'000, 10'000}), 0U) << fault;
  }
}

TEST(WaitingLines, IgnoreTruncatedNotes) {
  LinesOfLoops all;
  all.join(0);
  const std::string note = all.loops[0].exchange.take_notes(0, true).at(0);
  for (size_t size = 0; size <= note.size(); ++size) {
    all.loops[1].exchange.receive(note.substr(0, size));
    EXPECT_EQ(all.loops[1].lines.is_awaited("k"), size == note.size());
  }
}

TEST(PushesInFlight, CountNoElementThatTheViewMayHaveTwice) {
  PushesInFlight pushes;
  pushes.add("k", "list", 2, 1, 7);
  EXPECT_EQ(pushes.expected("k", "list", 3, 7), 5U);
  EXPECT_EQ(pushes.expected("k", "list", 3, 8), 3U);
  EXPECT_EQ(pushes.expected("k", "list", 0, 8), 2U);
  EXPECT_EQ(pushes.expected("k", "stream", 0, 7), 0U);
  pushes.answered(1);
  EXPECT_EQ(pushes.expected("k", "list", 0, 7), 0U);
}

}  // namespace
}  // namespace kvorum::server

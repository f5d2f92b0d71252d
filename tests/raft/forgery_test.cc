// Whatever a member or an impostor sends, the core must continue to run, and so must the next one
// that starts with what it has written.
#include <gtest/gtest.h>

#include <cstdint>
#include <limits>
#include <memory>
#include <optional>
#include <random>
#include <utility>
#include <vector>

#include "tests/raft/cluster.h"

namespace kvorum::raft::test {
namespace {

constexpr uint64_t kMost = std::numeric_limits<uint64_t>::max();

// One node and its disk.
class Victim {
 public:
  Victim() { start(); }

  void start() {
    core_.emplace(CoreOptions{.id = NodeId(1), .random_seed = ++starts_},
                  Recovered{hard_state_, {{}, 0, make_configuration({1, 2, 3})}, log_});
    settle();
  }
  void step(uint64_t from, Term term, Message message) {
    core_->step({NodeId(from), NodeId(1), term, std::move(message)});
    settle();
  }
  void tick() {
    core_->tick();
    settle();
  }
  Core& core() { return *core_; }

 private:
  void settle() {
    while (core_->has_ready()) {
      Ready ready = core_->take_ready();
      if (ready.persist) {
        if (ready.persist->hard_state) hard_state_ = *ready.persist->hard_state;
        for (const EntryPtr& entry : ready.persist->entries) {
          log_.resize(entry->id.index.value() - 1);
          log_.push_back(entry);
        }
        core_->persisted(ready.persist->token);
      }
      if (!ready.committed.empty()) core_->applied(ready.committed.back()->id.index);
      for (NodeId peer : ready.snapshot_peers) core_->snapshot_sent(peer, {}, false);
      core_->check_invariants();
    }
  }

  uint64_t starts_ = 0;
  HardState hard_state_;
  std::vector<EntryPtr> log_;
  std::optional<Core> core_;
};

class Forger {
 public:
  explicit Forger(uint32_t seed) : random_(seed) {}

  uint64_t below(uint64_t bound) { return random_() % bound; }
  // Usually close to the real value, sometimes arbitrary.
  uint64_t number(uint64_t near) {
    constexpr uint64_t kOdd[] = {0, 1, kMost, kMost - 1, kMost / 2, uint64_t{1} << 62};
    return below(8) == 0 ? kOdd[below(std::size(kOdd))]
                         : near + below(5) - std::min<uint64_t>(near, 2);
  }
  EntryId id(const Core& core) {
    const EntryId last = core.status().last;
    return {Term(number(last.term.value())), Index(number(last.index.value()))};
  }
  EntryPtr entry(EntryId id) {
    const auto kind = static_cast<EntryKind>(below(3));
    std::string data;
    if (kind == EntryKind::kConfiguration) {
      Configuration configuration = make_configuration({1, 2, 3}, {4});
      if (below(3) == 0) configuration.voters.push_back(NodeId(below(6)));
      if (below(3) == 0) configuration.learners = {NodeId(below(6))};
      if (below(3) == 0) configuration.members.clear();
      if (below(3) == 0) configuration.level = FeatureLevel(static_cast<uint32_t>(below(100)));
      if (below(8) != 0) data = encode(configuration);
    }
    auto entry = std::make_shared<Entry>();
    entry->id = id;
    entry->kind = kind;
    entry->stamp = below(20) == 0 ? number(kMost / 2) : 0;
    entry->data = std::move(data);
    return entry;
  }
  Message message(const Core& core) {
    switch (below(8)) {
      case 0:
        return VoteRequest{below(2) == 0, id(core), below(2) == 0};
      case 1:
        return VoteReply{below(2) == 0, below(2) == 0};
      case 2:
        return ReadIndexRequest{below(9), below(2) == 0};
      case 3:
        return ReadIndexReply{below(9), below(2) == 0, Index(number(5))};
      case 4:
        return TimeoutNow{};
      case 5:
        return AppendReply{
            below(2) == 0,  number(3), Index(number(core.status().last.index.value())),
            id(core).index, id(core),  number(100)};
      default:
        break;
    }
    AppendRequest append{
        .previous = id(core), .commit = id(core).index, .entries = {}, .round = number(3)};
    EntryId last = append.previous;
    for (uint64_t left = below(4); left > 0; --left) {
      last = {Term(last.term.value() + below(2)),
              below(20) == 0 ? id(core).index : last.index.next()};
      append.entries.push_back(entry(last));
    }
    return append;
  }

 private:
  std::minstd_rand random_;
};

TEST(Forgery, EndsNoNodeAndSpoilsNoLog) {
  for (uint32_t seed = 1; seed <= 300; ++seed) {
    SCOPED_TRACE(seed);
    Forger forger(seed);
    Victim victim;
    for (int i = 0; i < 300; ++i) {
      const uint64_t term = victim.core().term().value();
      victim.step(2 + forger.below(3), Term(forger.number(term)), forger.message(victim.core()));
      if (forger.below(4) == 0) victim.tick();
      if (forger.below(10) == 0) victim.core().read_index(forger.below(9), true);
      if (forger.below(50) == 0) victim.start();
    }
  }
}

TEST(Forgery, OneMessageDoesNotUseUpTheTerms) {
  Cluster cluster({1, 2, 3});
  cluster.elect(1);
  const Term before = cluster.node(2).core->term();
  for (const uint64_t term : {kMost, uint64_t{1} << 62, uint64_t{1} << 40}) {
    cluster.step(1, 2, Term(term), AppendRequest{});
    EXPECT_EQ(cluster.node(2).core->term(), before);
  }
}

TEST(Forgery, ConfigurationsThatMakeNoSenseAreNotLogged) {
  Configuration nobody = make_configuration({1, 2, 3});
  nobody.members.clear();
  Configuration zero = make_configuration({0, 1, 2});
  Configuration future = make_configuration({1, 2, 3});
  future.level = FeatureLevel(1000);
  for (const Configuration& configuration : {nobody, zero, future}) {
    Victim victim;
    const AppendRequest append{
        .previous = {},
        .commit = Index(1),
        .entries = {make_entry(1, 1, encode(configuration), EntryKind::kConfiguration)},
        .round = 1};
    victim.step(2, Term(1), append);
    EXPECT_EQ(victim.core().status().last.index, Index());
  }
}

// After a voter has lost its log, a leader may lack committed entries. An acknowledgement would
// count for entries that the follower does not have.
TEST(Forgery, NothingIsAcknowledgedThatContradictsACommittedEntry) {
  for (const uint64_t index : {3, 5, 6}) {  // compacted, the base, and in memory
    for (const uint64_t term : {1, 2}) {
      Recovered recovered{{}, {{Term(1), Index(5)}, 0, make_configuration({1, 2, 3})}, {}};
      recovered.hard_state.term = Term(2);
      recovered.hard_state.commit = Index(7);
      for (const uint64_t next : {6, 7}) {
        recovered.entries.push_back(
            std::make_shared<Entry>(Entry{.id = {Term(1), Index(next)}, .data = {}}));
      }
      Core core({.id = NodeId(1)}, std::move(recovered));
      const EntryId previous{Term(term), Index(index)};
      EXPECT_EQ(core.contradicts_committed(previous), term == 2) << index;
      core.step({NodeId(2), NodeId(1), Term(2), AppendRequest{.previous = previous, .round = 1}});
      EXPECT_EQ(core.take_ready().messages.empty(), term == 2) << index;
      EXPECT_FALSE(core.contradicts_committed({Term(term), Index(8)}));
    }
  }
}

}  // namespace
}  // namespace kvorum::raft::test

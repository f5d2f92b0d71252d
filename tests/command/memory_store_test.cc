// The memory store behaves like the real one, which many tests and the simulation rely on. The same
// random transactions, committed or rolled back, read the same data and leave the same state at
// each step.
#include "memory_store.h"

#include <random>

#include "command_fixture.h"
#include "tests/base/sanitized.h"
#include "tests/storage/store/store_testing.h"

namespace kvorum::command::testing {
namespace {

using storage::Transaction;

// What a transaction has seen: the state after each step, and all results of reads.
struct Seen {
  std::vector<storage::AppliedState> states;
  std::vector<std::string> keys;
  std::vector<std::string> values;
  std::vector<storage::KeyHeader> headers;
  storage::HistoryRows history;
  UnixMillis first_deadline = 0;
  bool operator==(const Seen&) const = default;
};

class RandomTransaction {
 public:
  // `revision` must be larger than in all previous calls.
  RandomTransaction(Transaction& transaction, uint64_t revision)
      : transaction_(transaction), revision_(revision), random_(revision) {}

  Seen play() {
    note();
    for (uint64_t steps = random_() % 12; steps > 0; --steps) {
      take_step();
      note();
    }
    look();
    if (random_() % 2 == 0) {
      transaction_.rollback();
    } else {
      EXPECT_TRUE(transaction_.commit());
    }
    return std::move(seen_);
  }

 private:
  void note() { seen_.states.push_back(transaction_.applied_state()); }
  std::string some_key() { return fmt::format("{}", random_() % 8); }
  EventId next_id() { return {revision_, changes_++}; }

  void take_step() {
    const std::string key = some_key();
    switch (random_() % 12) {
      case 0:
      case 1:
        return put(key);
      case 2:
        if (auto header = transaction_.header(key)) {
          header->modified = next_id();
          header->deadline = random_() % 3;
          EXPECT_EQ(transaction_.put_header(key, *header), transaction_.get(key)->value.size());
        }
        return;
      case 3:
        seen_.keys.push_back(transaction_.erase(key) ? key : "none");
        return;
      case 4:
        if (random_() % 4 == 0) transaction_.erase_all();
        return;
      case 5:
        return transaction_.set_applied({raft::Term(revision_), raft::Index(revision_)}, revision_,
                                        revision_);
      case 6:
        return transaction_.set_partly_applied(1 + random_() % 5, revision_);
      case 7:
        return transaction_.set_proposer(
            {raft::NodeId(1 + random_() % 80), revision_, random_(), raft::Index(revision_)});
      case 8:
        return configure();
      case 9:
      case 10:
        return change_element(key);
      default:
        storage::append_row(transaction_, next_id(), key);
        if (random_() % 2 == 0) storage::trim_rows(transaction_, random_() % 4);
    }
  }
  void put(const std::string& key) {
    const auto old = transaction_.header(key);
    const EventId id = next_id();
    const UnixMillis deadline = random_() % 4;
    transaction_.put(key,
                     {.modified = id, .created = old ? old->created : id, .deadline = deadline},
                     std::string(random_() % 5, 'v'));
  }
  void change_element(const std::string& key) {
    const bool present = transaction_.element(key).has_value();
    if (present && random_() % 3 == 0) return transaction_.erase_element(key);
    transaction_.put_element(key, std::string(random_() % 5, 'e'));
  }
  void configure() {
    raft::Configuration configuration;
    configuration.voters = {raft::NodeId(revision_)};
    configuration.members = {{raft::NodeId(revision_), "peer:1", "client:1"}};
    transaction_.set_configuration(configuration);
  }
  void look() {
    transaction_.for_each("", [this](std::string_view key, const storage::Record& record) {
      seen_.keys.emplace_back(key);
      seen_.values.emplace_back(record.value);
      seen_.headers.push_back(record.header);
      return true;
    });
    for (const std::string& key : storage::newest_first(transaction_)) seen_.keys.push_back(key);
    for (const std::string& key : storage::due(transaction_, 2)) seen_.keys.push_back(key);
    const auto note_element = [this](std::string_view key, std::string_view value) {
      seen_.keys.emplace_back(key);
      seen_.values.emplace_back(value);
      return seen_.keys.size() % 5 != 0;
    };
    transaction_.for_each_element("3", note_element);
    transaction_.for_each_element_back("6", note_element);
    seen_.values.emplace_back(transaction_.element(some_key()).value_or("none"));
    seen_.first_deadline = transaction_.first_deadline();
    seen_.history = storage::history_after(transaction_);
  }

  Transaction& transaction_;
  const uint64_t revision_;
  uint32_t changes_ = 0;
  std::mt19937_64 random_;
  Seen seen_;
};

TEST(MemoryStore, BehavesAsTheRealOne) {
  TestStore memory(StoreKind::kMemory);
  TestStore real(StoreKind::kWiredTiger);
  auto memory_writer = memory.get().new_writer();
  auto real_writer = real.get().new_writer();
  const auto revisions = static_cast<uint64_t>(scaled(3000, 1000, 500));
  for (uint64_t revision = 1; revision <= revisions; ++revision) {
    const Seen expected = RandomTransaction(real_writer->begin(), revision).play();
    ASSERT_TRUE(RandomTransaction(memory_writer->begin(), revision).play() == expected) << revision;
    ASSERT_EQ(memory.get().applied_state(), real.get().applied_state()) << revision;
  }
}

TEST(MemoryStore, FailsATransactionAtAnyStep) {
  MemoryStore store;
  auto writer = store.new_writer();
  for (uint64_t step = 1; step <= 4; ++step) {
    store.fail_change(step);
    Transaction& transaction = writer->begin();
    EXPECT_FALSE(transaction.get("k"));
    EXPECT_EQ(transaction.failed(), step == 1);
    transaction.put("k", storage::made_at(1), "v");
    EXPECT_EQ(transaction.get("k").has_value(), step == 4);
    transaction.set_partly_applied(3, 1);
    EXPECT_FALSE(transaction.commit());
    EXPECT_EQ(store.applied_state(), storage::AppliedState{});
  }
}

}  // namespace
}  // namespace kvorum::command::testing

#include "storage/wal/wal_tail.h"

#include <gtest/gtest.h>

#include <random>

#include "storage/wal/wal.h"
#include "tests/storage/fault_file_system.h"

namespace kvorum::storage {
namespace {

// A log that leaders append to and overwrite, with what it should contain.
class TailedLog {
 public:
  explicit TailedLog(uint64_t seed) : random_(seed) {
    WalRecovery nothing;
    wal_ = Wal::open(files_, {.folder = "wal", .segment_bytes = 256 << 10}, {}, nothing).value();
  }

  void change() {
    const uint64_t choice = below(100);
    if (choice < 60) return append();
    if (choice < 70) {
      ++term_;
      entries_.resize(committed_ + below(entries_.size() - committed_ + 1));
      return append();
    }
    if (choice < 95) {
      committed_ += below(entries_.size() - committed_ + 1);
    } else if (choice < 99) {
      compacted_ += below(committed_ - compacted_ + 1);
      ASSERT_TRUE(wal_->compact(raft::Index(compacted_)));
    } else {
      ++term_;
      for (int i = 0; i < 3; ++i) add_entry();
      compacted_ = committed_ = entries_.size();
      ASSERT_TRUE(wal_->reset(id_at(committed_), {raft::Term(term_), {}, {}}));
    }
  }

  void read_somewhere() {
    const uint64_t after =
        below(4) == 0 ? below(committed_ + 1) : compacted_ + below(committed_ - compacted_ + 1);
    const uint64_t last = std::min(committed_, after + 1 + below(50));
    uint64_t seen = after;
    const auto read = tail_.read(id_at(after), id_at(committed_), [&](const auto& entry) {
      EXPECT_EQ(entry.id, entries_.at(seen)->id);
      EXPECT_TRUE(entry.data == entries_.at(seen)->data);
      return ++seen < last;
    });
    ASSERT_TRUE(read) << read.error().message;
    ASSERT_TRUE(*read || after < compacted_) << after;
    ASSERT_EQ(seen, *read ? last : after);
  }

  void append() {
    const size_t first = entries_.size();
    for (uint64_t count = 1 + below(4); count > 0; --count) add_entry();
    const WalBatch batch{{}, std::span(entries_).subspan(first)};
    ASSERT_TRUE(wal_->append({&batch, 1}));
  }

  Result<bool> read(raft::EntryId after, raft::EntryId committed) {
    return tail_.read(after, committed, [](const auto&) { return true; });
  }
  raft::EntryId id_at(uint64_t index) const {
    return index == 0 ? raft::EntryId{} : entries_.at(index - 1)->id;
  }

 private:
  uint64_t below(uint64_t limit) { return random_() % limit; }

  void add_entry() {
    const size_t bytes = below(below(40) == 0 ? 200'000 : 3000);
    entries_.push_back(std::make_shared<raft::Entry>(
        raft::Entry{{raft::Term(term_), raft::Index(entries_.size() + 1)},
                    raft::EntryKind::kCommands,
                    0,
                    std::string(bytes, static_cast<char>(below(256)))}));
  }

  std::mt19937_64 random_;
  FaultFileSystem files_;
  std::unique_ptr<Wal> wal_;
  WalTail tail_{files_, "wal"};
  std::vector<raft::EntryPtr> entries_;
  uint64_t term_ = 1;
  uint64_t committed_ = 0;
  uint64_t compacted_ = 0;
};

TEST(WalTail, ReadsExactlyTheCommittedEntriesOfALogThatIsOverwrittenAndCompacted) {
  for (uint64_t seed = 1; seed <= 12; ++seed) {
    SCOPED_TRACE(seed);
    TailedLog log(seed);
    for (uint64_t step = 0; step < 400 && !HasFailure(); ++step) {
      log.change();
      if (step % seed == 0) log.read_somewhere();
    }
  }
}

TEST(WalTail, RefusesToContinueAnotherLogOrToGuess) {
  TailedLog log(1);
  log.append();
  log.append();
  EXPECT_EQ(log.read(log.id_at(1), log.id_at(2)).value(), true);
  EXPECT_EQ(log.read({raft::Term(7), raft::Index(1)}, log.id_at(2)).value(), false);
  EXPECT_FALSE(log.read(log.id_at(1), {raft::Term(7), raft::Index(2)}).has_value());
  EXPECT_FALSE(log.read(log.id_at(1), {raft::Term(1), raft::Index(99)}).has_value());
}

}  // namespace
}  // namespace kvorum::storage

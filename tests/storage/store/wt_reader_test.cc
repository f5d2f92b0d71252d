// What a read does when the engine rolls back its transaction, which can happen when the cache is
// full. The engine's function tables are patched, because there is no other way to cause this at a
// chosen step.
#include <gtest/gtest.h>

#include "storage/store/wt_backing.h"
#include "store_testing.h"

namespace kvorum::storage {
namespace {

// The number of calls until one returns WT_ROLLBACK; negative: never.
int calls_left = -1;
bool refused() {
  return calls_left >= 0 && calls_left-- == 0;
}

WT_CURSOR real_cursor;
decltype(WT_SESSION::open_cursor) real_open_cursor = nullptr;
decltype(WT_CONNECTION::open_session) real_open_session = nullptr;

template <int (*WT_CURSOR::*Call)(WT_CURSOR*)>
int patched_call(WT_CURSOR* cursor) {
  return refused() ? WT_ROLLBACK : (real_cursor.*Call)(cursor);
}

int open_patched_cursor(WT_SESSION* session, const char* uri, WT_CURSOR* duplicate,
                        const char* options, WT_CURSOR** opened) {
  const int code = real_open_cursor(session, uri, duplicate, options, opened);
  WT_CURSOR* const cursor = *opened;
  if (code != 0 || cursor->next == patched_call<&WT_CURSOR::next>) return code;
  real_cursor = *cursor;
  cursor->next = patched_call<&WT_CURSOR::next>;
  cursor->prev = patched_call<&WT_CURSOR::prev>;
  cursor->search = patched_call<&WT_CURSOR::search>;
  return 0;
}

int open_patched_session(WT_CONNECTION* connection, WT_EVENT_HANDLER* handler, const char* options,
                         WT_SESSION** session) {
  const int code = real_open_session(connection, handler, options, session);
  real_open_cursor = std::exchange((*session)->open_cursor, open_patched_cursor);
  return code;
}

class RenewedView : public testing::Test {
 protected:
  RenewedView() {
    {
      const auto store = open_store(folder_.path());
      const auto writer = store->new_writer();
      Transaction& transaction = writer->begin();
      for (uint64_t i = 0; i < 10; ++i) {
        all_.push_back(fmt::format("k{}", i));
        transaction.put_element(all_.back(), "v" + all_.back());
      }
      CHECK(transaction.commit());
    }
    engine_.emplace(std::move(*WtConnection::open(folder_.path(), "create", {})));
    engine_->connection().note_elements();
    WT_CONNECTION* const connection = WtSession(engine_->connection()).get()->connection;
    real_open_session = std::exchange(connection->open_session, open_patched_session);
    reader_ = new_wt_reader(*engine_);
    reader_->begin();
    connection->open_session = real_open_session;
  }
  void TearDown() override {
    calls_left = -1;
    reader_->end();
  }

  // `inside` is called at each row, before its value is read.
  std::vector<std::string> walk(Direction direction, const std::function<void()>& inside) {
    std::vector<std::string> met;
    for (auto cursor = reader_->walk(Table::kElements, direction, {}); cursor->valid();
         cursor->advance()) {
      inside();
      met.emplace(direction == Direction::kForward ? met.end() : met.begin(), cursor->key());
      EXPECT_EQ(cursor->value().substr(1), cursor->key());
    }
    return met;
  }

  StoreFolder folder_;
  std::vector<std::string> all_;
  std::optional<StoreEngine> engine_;
  std::unique_ptr<BackingReader> reader_;
};

TEST_F(RenewedView, AnswersALookup) {
  EXPECT_FALSE(reader_->renewed());
  calls_left = 0;
  EXPECT_EQ(reader_->find(Table::kElements, "k3"), "vk3");
  EXPECT_TRUE(reader_->renewed());
}

TEST_F(RenewedView, LetsAWalkContinueWithNothingSkippedOrMetTwice) {
  for (const Direction direction : {Direction::kForward, Direction::kBackward}) {
    for (int calls = 0; calls < 10; ++calls) {
      calls_left = calls;
      EXPECT_EQ(walk(direction, [] {}), all_);
      EXPECT_EQ(calls_left, -1);
    }
  }
}

TEST_F(RenewedView, LetsAWalkContinueAfterALookupWithinIt) {
  for (const Direction direction : {Direction::kForward, Direction::kBackward}) {
    const auto look_up = [this] {
      calls_left = 0;
      EXPECT_EQ(reader_->find(Table::kElements, "k3"), "vk3");
    };
    EXPECT_EQ(walk(direction, look_up), all_);
  }
}

TEST_F(RenewedView, FindsRowsInAnyOrderWhileItEvictsTheirPages) {
  engine_->outgrows_cache().store(true);
  for (const size_t step : {7U, 1U, 9U, 3U}) {
    for (size_t i = 0; i < 20; ++i) {
      const std::string& key = all_[i * step % all_.size()];
      if (i % 3 == 0) calls_left = 0;
      EXPECT_EQ(reader_->find(Table::kElements, key), "v" + key);
      EXPECT_EQ(reader_->find(Table::kElements, key + "0"), std::nullopt);
    }
  }
  EXPECT_TRUE(reader_->renewed());
}

}  // namespace
}  // namespace kvorum::storage

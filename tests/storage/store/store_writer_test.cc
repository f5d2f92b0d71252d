// A transaction that changes the same keys repeatedly. It writes each row once, but must show every
// change.
#include <map>
#include <random>

#include "store_testing.h"

namespace kvorum::storage {
namespace {

using Rows = std::map<std::string, std::pair<KeyHeader, std::string>>;

Rows rows_of(View& view) {
  Rows rows;
  view.for_each("", [&rows](std::string_view key, const Record& record) {
    rows[std::string(key)] = {record.header, std::string(record.value)};
    return true;
  });
  return rows;
}

class RepeatedChanges : public testing::Test {
 protected:
  void change(Transaction& transaction, const std::string& key) {
    const auto row = rows_.find(key);
    const std::optional<Record> found = transaction.get(key);
    ASSERT_EQ(found.has_value(), row != rows_.end());
    if (found) {
      ASSERT_EQ(found->header, row->second.first);
      ASSERT_EQ(found->value, row->second.second);
    }
    KeyHeader header = made_at(++revision_, 0, random_() % 4 == 0 ? 100 + random_() % 5 : 0);
    if (found) header.created = found->header.created;
    switch (random_() % 8) {
      case 0:
        ASSERT_EQ(transaction.erase(key), found.has_value());
        rows_.erase(key);
        break;
      case 1:
        if (!found) break;
        ASSERT_EQ(transaction.put_header(key, header), row->second.second.size());
        row->second.first = header;
        break;
      default:
        const std::string value =
            (found ? std::string(found->value) : "") + std::to_string(random_() % 10);
        transaction.put(key, header, value);
        rows_[key] = {header, value};
    }
  }
  void compare(View& view) {
    ASSERT_EQ(rows_of(view), rows_);
    ASSERT_EQ(view.applied_state().key_count, rows_.size());
    size_t expiring = 0;
    for (const auto& [key, row] : rows_) expiring += row.first.deadline != 0 ? 1 : 0;
    ASSERT_EQ(due(view, 1000).size(), expiring);
    ASSERT_EQ(newest_first(view).size(), rows_.size());
  }

  StoreFolder folder_;
  std::unique_ptr<Store> store_ = open_store(folder_.path());
  std::unique_ptr<Writer> writer_ = store_->new_writer();
  std::unique_ptr<Reader> reader_ = store_->new_reader();
  std::mt19937_64 random_{1};
  uint64_t revision_ = 0;
  Rows rows_;
};

TEST_F(RepeatedChanges, AreSeenAtOnceAndKept) {
  for (uint64_t round = 1; round <= 300 && !HasFatalFailure(); ++round) {
    const Rows before = rows_;
    const uint64_t keys = 1 + random_() % 6;
    Transaction& transaction = writer_->begin();
    for (int i = 0; i < 60 && !HasFatalFailure(); ++i) {
      change(transaction, "k" + std::to_string(random_() % keys));
      if (random_() % 20 == 0) compare(transaction);
    }
    transaction.set_applied(entry(round), 0, revision_);
    if (random_() % 4 == 0) {
      transaction.rollback();
      rows_ = before;
    } else {
      ASSERT_TRUE(transaction.commit());
    }
    compare(reader_->begin());
    reader_->end();
  }
}

TEST_F(RepeatedChanges, AreSeenByTheWalkThatMakesThem) {
  Transaction& transaction = writer_->begin();
  for (const char* key : {"a", "b", "c"}) transaction.put(key, made_at(++revision_), "0");
  for (int round = 0; round < 2; ++round) {
    std::string seen;
    transaction.for_each("", [&](std::string_view key, const Record& record) {
      seen.append(key).append(record.value);
      transaction.put("b", made_at(1), "1");
      transaction.put("c", made_at(1), "2");
      return true;
    });
    EXPECT_EQ(seen, "a0b1c2");
  }
  ASSERT_TRUE(transaction.commit());
}

}  // namespace
}  // namespace kvorum::storage

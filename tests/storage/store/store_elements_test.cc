// The writer remembers element rows and the gaps between them. That must never show.
#include <map>
#include <random>

#include "store_fixture.h"
#include "tests/base/sanitized.h"

namespace kvorum::storage {
namespace {

class ElementRows : public StoreTest {
 protected:
  using Table = std::map<std::string, std::string>;
  using Walked = std::vector<std::pair<std::string, std::string>>;

  // Some keys are direct neighbours, with no other key between them.
  std::string random_key() {
    return std::to_string(random_() % keys_) + std::string(random_() % 3, '\0');
  }

  void put_random(Transaction& transaction, const std::string& key) {
    table_[key] = std::to_string(random_()) + std::string(random_() % 8 == 0 ? 100 : 0, 'v');
    transaction.put_element(key, table_[key]);
  }

  void erase(Transaction& transaction, const std::string& key) {
    if (table_.erase(key) > 0) transaction.erase_element(key);
  }

  Walked walk(View& view, bool forward, const std::string& bound, size_t rows) {
    Walked walked;
    const auto visit = [&](std::string_view key, std::string_view value) {
      walked.emplace_back(key, value);
      return walked.size() < rows;
    };
    forward ? view.for_each_element(bound, visit) : view.for_each_element_back(bound, visit);
    const auto at = table_.lower_bound(bound);
    Walked expected =
        forward ? Walked(at, table_.end()) : Walked(std::reverse_iterator(at), table_.rend());
    expected.resize(std::min(expected.size(), rows));
    EXPECT_EQ(walked, expected);
    return walked;
  }

  void step(Transaction& transaction) {
    const std::string key = random_key();
    const uint64_t choice = random_() % 10;
    if (choice < 5) {
      const auto row = table_.find(key);
      EXPECT_EQ(transaction.element(key),
                row == table_.end() ? std::nullopt : std::optional<std::string_view>(row->second));
      if (choice < 3) put_random(transaction, key);
      if (choice == 3) erase(transaction, key);
      return;
    }
    for (const auto& row : walk(transaction, random_() % 2 == 0, key, choice == 5 ? 5 : 1)) {
      if (choice == 6) erase(transaction, row.first);
      if (choice > 7) put_random(transaction, row.first);
    }
  }

  std::mt19937_64 random_{1};
  uint64_t keys_ = 1;
  Table table_;
};

TEST_F(ElementRows, MatchAMapThroughCommitsAndRollbacks) {
  for (int round = 0; round < scaled(600, 300, 120) && !HasFailure(); ++round) {
    Transaction& transaction = writer_->begin();
    const Table before = table_;
    if (round % 40 == 0) {
      transaction.erase_all();
      table_.clear();
      keys_ = 1 + random_() % 60;
    }
    for (int i = 0; i < 60; ++i) step(transaction);
    if (random_() % 8 == 0) {
      transaction.rollback();
      table_ = before;
    } else {
      ASSERT_TRUE(transaction.commit());
    }
    read([&](View& view) { walk(view, true, "", table_.size() + 1); });
  }
}

TEST_F(ElementRows, LargeRowsArePoppedFromBothEnds) {
  write([&](Transaction& transaction) {
    for (char c = 'a'; c < 'z'; ++c) put_random(transaction, std::string(10'000, c));
    for (bool front = true; !table_.empty(); front = !front) {
      erase(transaction, walk(transaction, front, front ? "a" : "z", 1).at(0).first);
    }
  });
}

TEST_F(ElementRows, AWalkFindsWhatItsVisitChanges) {
  write([&](Transaction& transaction) {
    for (const char* key : {"a", "b", "c", "d"}) put_random(transaction, key);
    walk(transaction, true, "d", 1);
    transaction.for_each_element("a", [&](std::string_view key, std::string_view value) {
      EXPECT_EQ(value, table_[std::string(key)]);
      put_random(transaction, "d");
      return true;
    });
  });
}

TEST_F(ElementRows, ChangesSurviveWhenTheWriterForgetsWhatItKnows) {
  write([&](Transaction& transaction) {
    put_random(transaction, "a");
    walk(transaction, true, "a", 1);
    walk(transaction, true, "b", 1);
    put_random(transaction, "a");
    for (int i = 0; i < 100; ++i) {
      put_random(transaction, std::string(60'000, 'k') + std::to_string(i));
    }
  });
  read([&](View& view) { walk(view, true, "", 1); });
}

}  // namespace
}  // namespace kvorum::storage

// A transaction that is rolled back, at any step and for any reason, must leave nothing behind:
// neither in the tables nor in the state that the writer keeps in memory.
#include <functional>

#include "store_fixture.h"

namespace kvorum::storage {
namespace {

struct Step {
  std::string_view name;
  std::function<void(Transaction& transaction)> run;
};

// Together they change every field of the applied state.
const std::vector<Step>& steps() {
  static const std::vector<Step> all = {
      {"add a key", [](Transaction& t) { t.put("new", made_at(90, 0, 7), "v"); }},
      {"change a key", [](Transaction& t) { t.put("kept", made_at(90), "changed"); }},
      {"change a header", [](Transaction& t) { t.put_header("kept", made_at(91, 0, 9)); }},
      {"remove a key", [](Transaction& t) { t.erase("kept"); }},
      {"apply a part", [](Transaction& t) { t.set_partly_applied(8, 90); }},
      {"apply an entry", [](Transaction& t) { t.set_applied(entry(6), 60, 91); }},
      {"note a proposer",
       [](Transaction& t) {
         t.set_proposer({raft::NodeId(2), 1, 1, raft::Index(6)});
       }},
      {"replace the configuration", [](Transaction& t) { t.set_configuration(only_voter(2)); }},
      {"append to the history",
       [](Transaction& t) {
         append_row(t, {92, 0}, "row");
       }},
      {"trim the history", [](Transaction& t) { trim_rows(t, 1); }},
      {"remove all keys", [](Transaction& t) { t.erase_all(); }},
  };
  return all;
}

// Stops halfway through an entry that is executed in parts.
void fill(Writer& writer) {
  Transaction& transaction = writer.begin();
  transaction.put("kept", made_at(1, 0, 5), "v");
  transaction.set_configuration(only_voter(1));
  transaction.set_proposer({raft::NodeId(1), 1, 1, raft::Index(6)});
  append_row(transaction, {2, 0}, "first");
  append_row(transaction, {3, 0}, "second");
  transaction.set_applied(entry(5), 50, 2);
  transaction.set_partly_applied(3, 4);
  ASSERT_TRUE(transaction.commit());
}

// Checks the state in the writer, and the one that the next commit stores.
void expect_as_before(Store& store, Writer& writer, const AppliedState& before) {
  Transaction& next = writer.begin();
  EXPECT_EQ(next.applied_state(), before);
  ASSERT_TRUE(next.commit());
  EXPECT_EQ(store.applied_state(), before);
  auto reader = store.new_reader();
  View& view = reader->begin();
  EXPECT_EQ(view.applied_state(), before);
  EXPECT_EQ(contents(view), (std::map<std::string, std::string>{{"kept", "v"}}));
  expect_indexes_match(view);
  expect_history_matches(view);
  reader->end();
}

class Rollback : public StoreTest {
 protected:
  void SetUp() override {
    StoreTest::SetUp();
    fill(*writer_);
    before_ = store_->applied_state();
    ASSERT_EQ(before_.items_done, 3U);
  }

  AppliedState before_;
};

TEST_F(Rollback, RevertsEachChange) {
  for (const Step& step : steps()) {
    SCOPED_TRACE(step.name);
    Transaction& transaction = writer_->begin();
    step.run(transaction);
    transaction.rollback();
    expect_as_before(*store_, *writer_, before_);
  }
}

TEST_F(Rollback, RevertsAllChangesUpToAnyStep) {
  for (size_t count = 0; count <= steps().size(); ++count) {
    SCOPED_TRACE(count);
    Transaction& transaction = writer_->begin();
    for (size_t i = 0; i < count; ++i) steps()[i].run(transaction);
    transaction.rollback();
    expect_as_before(*store_, *writer_, before_);
  }
}

}  // namespace
}  // namespace kvorum::storage

// Riders and chains: the node with the clients and a node without must reach the same state.
#include <gtest/gtest.h>

#include "command_fixture.h"

namespace kvorum::command {
namespace {

class MixedBatch : public testing::CommandTest {
 protected:
  void write(const testing::Words& args, uint64_t chain = 0) {
    if (chain != 0) batch_.chain(chain);
    batch_.add(std::vector<std::string_view>(args.begin(), args.end()));
  }
  void ride(const std::vector<std::string_view>& args) {
    riders_->add({.before_item = batch_.items()});
    riders_->add_command(*testing::test_table().find(args), args);
  }

  // Each part is first rolled back once. Returns the number of parts.
  static int execute(storage::Store& store, const std::string& data, ReplyBuffer* replies) {
    raft::Entry entry;
    entry.id = {raft::Term(1), store.applied_state().applied.index.next()};
    entry.kind = raft::EntryKind::kCommands;
    entry.stamp = 1000;
    entry.data = data;
    const auto writer = store.new_writer();
    for (int attempt = 1;; ++attempt) {
      Executor executor(testing::test_table(), kSmallPartWeight);
      const ReplyBuffer::Mark mark = replies != nullptr ? replies->mark() : ReplyBuffer::Mark();
      storage::Transaction& transaction = writer->begin();
      const Executed executed = executor.execute(entry, transaction, nullptr, {}, replies);
      if (attempt % 2 == 1) {
        transaction.rollback();
        if (replies != nullptr) replies->cut(mark);
        continue;
      }
      EXPECT_TRUE(transaction.commit());
      if (executed == Executed::kDone) return attempt / 2;
    }
  }
  int execute_on_two_nodes() {
    testing::TestStore other(GetParam());
    testing::CommandRunner there(other.get());
    const std::string data = batch_.take();
    replies_.riders = riders_;
    const int parts = execute(store_.get(), data, &replies_);
    EXPECT_EQ(execute(other.get(), data, nullptr), parts);
    EXPECT_EQ(run.contents(), there.contents());
    return parts;
  }

  static constexpr uint64_t kSmallPartWeight = 200;
  BatchBuilder batch_;
  std::shared_ptr<Riders> riders_ = std::make_shared<Riders>();
  ReplyBuffer replies_;
};

using testing::StoreKind;
KVORUM_COMMAND_TESTS(MixedBatch);

TEST_P(MixedBatch, RidersSeeExactlyTheItemsBeforeThemAcrossPartsAndRollbacks) {
  ride({"STRLEN", "k"});
  for (int i = 0; i < 5; ++i) {
    write({"APPEND", "k", "x"});
    ride({"STRLEN", "k"});
  }
  EXPECT_GT(execute_on_two_nodes(), 1);
  EXPECT_EQ(replies_.ridden.bytes, ":0\r\n:1\r\n:2\r\n:3\r\n:4\r\n:5\r\n");
}

TEST_P(MixedBatch, RidersTakeNoRandomNumbersFromWrites) {
  write(testing::words("SADD s a b c d e f g h i j k l"));
  for (int i = 0; i < 6; ++i) {
    ride({"SRANDMEMBER", "s"});
    write({"SPOP", "s"});
  }
  execute_on_two_nodes();
  EXPECT_EQ(replies_.ridden.replies.size(), 6U);
}

TEST_P(MixedBatch, AReplyBeyondTheLimitIsAnErrorForItsRiderAlone) {
  riders_->reply_bytes_max = 2000;
  write({"SET", "k", std::string(3000, 'x')});
  ride({"GET", "k"});
  ride({"STRLEN", "k"});
  execute_on_two_nodes();
  EXPECT_EQ(replies_.ridden.bytes, "-" + std::string(kRiderTooLong) + "\r\n:3000\r\n");
}

TEST_P(MixedBatch, APopThatFindsNothingSkipsTheRestOfItsChainOnly) {
  write({"RPUSH", "q", "a"});
  write({"BLPOP", "q", "0"}, 7);
  write({"BLPOP", "q", "0"}, 8);
  write({"LPOP", "q"}, 7);
  for (int i = 0; i < 5; ++i) {
    write({"INCR", "served"}, 7);
    write({"INCR", "blocked"}, 8);
    write({"INCR", "other"});
  }
  execute_on_two_nodes();
  EXPECT_EQ(run("MGET served blocked other"), R"(["5", (nil), "5"])");
}

TEST_P(MixedBatch, EveryKindOfBlockingWriteBreaksItsChain) {
  write(testing::words("XGROUP CREATE stream group $ MKSTREAM"));
  uint64_t chain = 0;
  for (const char* line :
       {"BRPOP q 0", "BLMOVE q r LEFT LEFT 0", "BRPOPLPUSH q r 0", "BLMPOP 0 1 q LEFT",
        "BZPOPMIN q 0", "BZMPOP 0 1 q MIN", "XREADGROUP GROUP group me BLOCK 0 STREAMS stream >"}) {
    write(testing::words(line), ++chain);
    write({"INCR", "n"}, chain);
  }
  write(testing::words("XADD stream * f v"));
  write(testing::words("XREADGROUP GROUP group me BLOCK 0 STREAMS stream >"), ++chain);
  write({"INCRBY", "n", "100"}, chain);
  execute_on_two_nodes();
  EXPECT_EQ(run("GET n"), R"("100")");
}

}  // namespace
}  // namespace kvorum::command

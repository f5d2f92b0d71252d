// A write that was checked against users which have changed since is checked again.
#include "command/acl/user_versions.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "command/acl/caller.h"
#include "command_fixture.h"

namespace kvorum::command::acl {
namespace {

using namespace testing;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::StartsWith;
using Login = Caller::Login;

std::string change_users(CommandRunner& run, const std::string& line) {
  const Words command = words("users " + line);
  BatchBuilder batch;
  batch.add(std::vector<std::string_view>(command.begin(), command.end()));
  return run.apply(batch.take()).at(0);
}

class SecondChecks : public CommandTest {
 protected:
  SecondChecks() {
    change("SET anna on #" + hash_password("old") + " ~* +@all");
    change("SET bert on nopass ~* +@all");
    catch_up();
  }

  void change(const std::string& line) {
    ASSERT_THAT(change_users(run, line), ::testing::Not(StartsWith("-")));
  }
  void catch_up() {
    const std::unique_ptr<storage::Reader> reader = store_.get().new_reader();
    known_ = users_version(reader->begin());
    reader->end();
  }
  BatchBuilder batch_of(const Caller& caller, std::string_view permissions = {}) const {
    BatchBuilder batch;
    batch.set_users_version(known_);
    batch.restrict_scripts(permissions);
    batch.name_caller(caller.encode());
    return batch;
  }
  std::vector<std::string> forward(BatchBuilder& batch) {
    std::string data = batch.take();
    identify(data, {raft::NodeId(2), 1, ++sequence_});
    return run.apply(std::move(data));
  }
  // As a member sends it that has the users of the last catch_up().
  std::string send(const Caller& caller, const Words& command, std::string_view permissions = {}) {
    BatchBuilder batch = batch_of(caller, permissions);
    batch.add(std::vector<std::string_view>(command.begin(), command.end()));
    return readable(forward(batch).front());
  }

  static constexpr Caller kAnna{Login::kConfirmed, "anna"};
  static constexpr Caller kBert{Login::kConfirmed, "bert"};
  const Words set_ = words("SET k v");
  std::optional<uint64_t> known_;
  uint64_t sequence_ = 0;
};

KVORUM_COMMAND_TESTS(SecondChecks);

TEST_P(SecondChecks, TheStateNamesTheUsersOfRecentChanges) {
  const auto changed = [this] {
    const std::unique_ptr<storage::Reader> reader = store_.get().new_reader();
    auto names = users_changed_after(reader->begin(), known_.value_or(0));
    reader->end();
    return names.value_or(Words{"unknown"});
  };
  EXPECT_THAT(changed(), ElementsAre());
  change("SET anna off");
  change("SET anna off");
  change("REMOVE bert nobody");
  change("SET carl on");
  EXPECT_THAT(changed(), ElementsAre("anna", "bert", "carl"));
  for (int number = 0; number < 256; ++number) change("SET user" + std::to_string(number));
  EXPECT_THAT(changed(), ElementsAre("unknown"));
  catch_up();
  change("SET " + std::string(5000, 'n'));
  EXPECT_THAT(changed(), ElementsAre("unknown"));
}

TEST_P(SecondChecks, TheLimitCountsTheUsersThatAChangeDoesNotName) {
  const std::string pattern = " ~" + std::string(32'000, 'k');
  for (int number = 0; number < 130; ++number)
    change("SET user" + std::to_string(number) + pattern);
  EXPECT_THAT(change_users(run, "SET carl" + pattern), StartsWith("-OOM"));
  change("SET user0 resetkeys" + pattern);
  change("REMOVE user1");
  change("SET carl" + pattern);
}

TEST_P(SecondChecks, RefuseOnlyTheUserThatWasRemoved) {
  change("REMOVE anna");
  EXPECT_THAT(send(kAnna, set_), StartsWith("(error) NOAUTH"));
  EXPECT_THAT(send(kAnna, words("users SET admin on nopass +@all")), StartsWith("(error) NOAUTH"));
  EXPECT_EQ(run("EXISTS k"), "0");
  EXPECT_EQ(send(kBert, set_), "OK");
  EXPECT_EQ(send({}, set_), "OK");
  EXPECT_EQ(send({Login::kNode}, set_), "OK");
}

TEST_P(SecondChecks, TellAUserFromAnEarlierOneOfItsName) {
  change("REMOVE anna");
  change("SET anna on nopass ~* +@all");
  EXPECT_THAT(send(kAnna, set_), StartsWith("(error) NOAUTH"));
  catch_up();
  change("SET bert off");
  EXPECT_EQ(send(kAnna, set_), "OK");
}

TEST_P(SecondChecks, ApplyTheNewRules) {
  change("SET anna resetkeys ~mine -del db=0");
  EXPECT_EQ(send(kAnna, set_), "(error) NOPERM No permissions to access a key");
  EXPECT_THAT(send(kAnna, words("DEL mine")), HasSubstr("no permissions to run the 'del'"));
  EXPECT_THAT(send(kAnna, in_database(1, words("SET mine v"))), StartsWith("(error) NOPERM"));
  EXPECT_THAT(send(kAnna, words("users SET anna allkeys")), StartsWith("(error) TRYAGAIN"));
  EXPECT_EQ(send(kAnna, words("SET mine v")), "OK");
  BatchBuilder batch = batch_of(kAnna);
  batch.add_transaction({}, std::vector{words("INCR mine"), set_});
  EXPECT_THAT(forward(batch), ElementsAre(StartsWith("-NOPERM")));
  EXPECT_EQ(run("MGET mine k"), R"(["v", (nil)])");
}

TEST_P(SecondChecks, GiveScriptsTheNewRulesAndKeepRenamedCommandsAway) {
  const std::string before =
      encode(*changed_by({.name = "anna"}, {"on", "~*", "+@all", "-incr"}, nullptr));
  const auto call = [&](const char* command, const char* key) {
    return send(kAnna, {"EVAL", "return redis.call(ARGV[1], ARGV[2])", "0", command, key}, before);
  };
  run("MSET mine 1 other 1");
  change("SET anna resetkeys ~mine");
  EXPECT_THAT(call("DEL", "other"), HasSubstr("ACL failure"));
  EXPECT_THAT(call("INCR", "mine"), HasSubstr("ACL failure"));
  EXPECT_EQ(call("DEL", "mine"), "1");
}

TEST_P(SecondChecks, RefuseOnlyRecentLoginsAfterAChangeOfPasswords) {
  const std::string old_hash = hash_password("old");
  change("SET anna #" + hash_password("new"));
  EXPECT_EQ(send({Login::kPassword, "anna", old_hash}, set_), "OK");
  change("SET anna !" + old_hash);
  EXPECT_THAT(send({Login::kPassword, "anna", old_hash}, set_), StartsWith("(error) NOAUTH"));
  EXPECT_EQ(send({Login::kPassword, "anna", hash_password("new")}, set_), "OK");
  EXPECT_EQ(send({Login::kCertificate, "anna"}, set_), "OK");
  change("SET anna off");
  EXPECT_THAT(send({Login::kCertificate, "anna"}, set_), StartsWith("(error) NOAUTH"));
  EXPECT_EQ(send(kAnna, set_), "OK");
  EXPECT_EQ(send({Login::kOpen}, set_), "OK");
  change("SET default #" + old_hash);
  EXPECT_THAT(send({Login::kOpen}, set_), StartsWith("(error) NOAUTH"));
}

TEST_P(SecondChecks, SeeAChangeEarlierInTheSameBatch) {
  BatchBuilder batch = batch_of(kBert);
  batch.add(std::vector<std::string_view>{"users", "REMOVE", "anna"});
  batch.name_caller(kAnna.encode());
  batch.add(std::vector<std::string_view>{"SET", "k", "v"});
  EXPECT_THAT(forward(batch), ElementsAre(":1\r\n", StartsWith("-NOAUTH")));
}

TEST_P(SecondChecks, RefuseAMemberThatHasNotReachedTheFeatureLevel) {
  known_.reset();
  EXPECT_THAT(send({}, set_), StartsWith("(error) TRYAGAIN"));
}

TEST(UsersVersion, IsNotCountedBelowItsFeatureLevel) {
  TestStore store(StoreKind::kMemory);
  store.set_feature_level(first_level_with(&FeatureLevel::has_users_versions).previous());
  CommandRunner run(store.get());
  EXPECT_EQ(change_users(run, "SET anna on nopass"), "+OK\r\n");
  const std::unique_ptr<storage::Reader> reader = store.get().new_reader();
  EXPECT_EQ(users_version(reader->begin()), 0U);
  reader->end();
}

TEST(UsersVersion, SaysWhetherItsBatchChangesTheUsers) {
  BatchBuilder batch;
  batch.set_users_version(7);
  for (const bool changes : {true, false}) {
    batch.add(std::vector<std::string_view>{changes ? "users" : "set", "REMOVE", "anna"});
    const std::string data = batch.take();
    EXPECT_EQ(BatchReader(data).users_version(), 7U);
    EXPECT_EQ(BatchReader(data).changes_users(), changes);
  }
}

}  // namespace
}  // namespace kvorum::command::acl

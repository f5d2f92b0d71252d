#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "command/acl/user.h"
#include "command/settings/settings_ledger.h"
#include "command/shared/stored_options.h"
#include "tests/command/command_fixture.h"

namespace kvorum::command::testing {
namespace {

using setting::kDatabases;
using setting::kLimit;
using setting::kNotify;
using setting::kPassword;
using setting::kPolicy;
using setting::kSecret;
using setting::kVersioned;

std::string user_with(const std::string& name, const acl::Rules& rules) {
  return acl::encode(acl::changed_by({.name = name}, rules, nullptr).value());
}

std::string databases_with(const std::vector<DatabaseLimit>& limits) {
  return cache_settings({.databases = limits})[kDatabases];
}

class SettingsRule : public ::testing::Test {
 protected:
  // The first member founds the cluster.
  void found(uint64_t size, const Settings& options) {
    for (uint64_t node = 1; node <= size; ++node) join(node, options);
  }
  void join(uint64_t node, const Settings& options, bool votes = true) {
    cluster_.members.push_back({raft::NodeId(node), "", ""});
    start(node, options);
    if (votes) cluster_.voters.emplace_back(node);
  }
  void start(uint64_t node, const Settings& options, UserSource source = UserSource::kFile) {
    reports_[node] = {.node = node, .run = ++runs_, .source = source, .options = options};
    hear(node);
    const Settings before = values_;
    hear(node);  // each client loop reports
    EXPECT_EQ(values_, before);
  }
  void save(uint64_t node, const Settings& users) {
    reports_[node].saved = users;
    ++reports_[node].saves;
    hear(node);
  }
  void set(const std::string& name, const std::string& value) {
    values_[name] = value;
    ledger_.note_command({{name, value}}, cluster_);
  }
  void hear(uint64_t node) {
    ledger_ = SettingsLedger::decode(ledger_.encode());
    const SettingsReport report = SettingsReport::decode(reports_[node].encode()).value();
    for (const auto& [name, value] : ledger_.hear(report, values_, cluster_)) {
      values_[name] = value;
      if (is_user_setting(name)) values_.emplace("user:default", "");
    }
  }
  std::string value(std::string_view name) const { return std::string(setting_in(values_, name)); }

  raft::Configuration cluster_;
  SettingsLedger ledger_;
  Settings values_;
  std::map<uint64_t, SettingsReport> reports_;
  uint64_t runs_ = 0;
};

TEST_F(SettingsRule, ASingleNodeStartsWithItsOptions) {
  found(1, {{kLimit, "100"}, {kPassword, "a"}});
  set(kLimit, "200");
  set(kPolicy, "allkeys-lru");
  set(kPassword, "b");
  start(1, {{kLimit, "100"}, {kPolicy, ""}, {kPassword, "a"}});
  EXPECT_EQ(values_, (Settings{{kLimit, "100"}, {kPolicy, ""}, {kPassword, "a"}}));
}

TEST_F(SettingsRule, LeavingOutAnOptionRemovesOnlyWhatItHadSet) {
  found(1, {{kLimit, "100"}, {kPassword, "a"}, {kNotify, "AK"}});
  set(kPassword, "b");
  set(kLimit, "200");
  start(1, {});
  EXPECT_EQ(values_, (Settings{{kLimit, "200"}, {kPassword, "b"}, {kNotify, ""}}));
}

TEST_F(SettingsRule, UnchangedOptionsAndNewMembersChangeNothing) {
  const Settings options{{kPolicy, ""}, {kLimit, "900"}, {kPassword, "a"}};
  found(3, options);
  set(kPolicy, "allkeys-lru");
  set(kLimit, "100");
  set(kPassword, "b");
  const Settings before = values_;
  for (uint64_t node = 1; node <= 3; ++node) start(node, options);
  join(4, {{kPolicy, ""}, {kPassword, "c"}, {kVersioned, prefixes_value({""})}});
  EXPECT_EQ(values_, before);
}

TEST_F(SettingsRule, ANewMemberMayProtectWhatNobodyHasEverProtected) {
  found(3, {});
  join(4, {{kPassword, "a"}, {kPolicy, "allkeys-lru"}, {kLimit, "1"}});
  EXPECT_EQ(values_, (Settings{{kPassword, "a"}}));
}

TEST_F(SettingsRule, AStricterEditAppliesAtOnceAndAnotherOnceAllVotersHaveIt) {
  const CacheLimit small{EvictionPolicy::kAllLru, 100};
  const CacheLimit large{EvictionPolicy::kAllLru, 200};
  const std::vector<std::tuple<const char*, std::string, std::string>> loose_and_strict = {
      {kPolicy, "allkeys-lru", ""},
      {kPolicy, "allkeys-lru", "volatile-ttl"},
      {kLimit, "100", "200"},
      {kLimit, "100", ""},
      {kDatabases, databases_with({{1, small}}), databases_with({{1, large}})},
      {kDatabases, databases_with({{1, small}, {2, small}}), databases_with({{1, small}})},
      {kPassword, "", "a"},
      {kNotify, "gK", "AKE"},
      {kVersioned, prefixes_value({""}), prefixes_value({"a/", "b/"})},
      {kSecret, prefixes_value({"a/b/"}), prefixes_value({"a/"})}};
  for (const auto& [name, loose, strict] : loose_and_strict) {
    SCOPED_TRACE(name);
    cluster_ = {};
    ledger_ = {};
    values_ = {};
    found(3, {{name, loose}});
    join(4, {{name, loose}}, /*votes=*/false);
    for (uint64_t node = 4; node >= 1; --node) {
      start(node, {{name, strict}});
      EXPECT_EQ(value(name), strict);
    }
    for (uint64_t node = 1; node <= 3; ++node) {
      EXPECT_EQ(value(name), strict);
      start(node, {{name, loose}});
    }
    EXPECT_EQ(value(name), loose);
  }
}

TEST_F(SettingsRule, AnEditOfPrefixesAppliesAsFarAsItIsStricter) {
  found(3, {{kSecret, prefixes_value({"a"})}, {kVersioned, prefixes_value({"c", "d"})}});
  start(1, {{kSecret, prefixes_value({"b"})}, {kVersioned, prefixes_value({"dd", "e"})}});
  EXPECT_EQ(prefixes_of(value(kSecret)), (Words{"a", "b"}));
  EXPECT_EQ(prefixes_of(value(kVersioned)), Words{"dd"});
}

TEST_F(SettingsRule, RemovingAnExemptionIsNotStricter) {
  const Settings shared{{kPolicy, "allkeys-lru"}, {kLimit, "100"}};
  Settings exempt = shared;
  exempt[kDatabases] = databases_with({{0, {}}});
  found(3, exempt);
  start(1, shared);
  EXPECT_EQ(values_, exempt);
}

TEST_F(SettingsRule, AnExemptionStaysAlsoWhileNothingEvicts) {
  const Settings exempt{{kDatabases, databases_with({{0, {}}})}};
  found(3, exempt);
  start(1, {});
  start(2, {{kDatabases, databases_with({{1, {}}})}});
  EXPECT_EQ(values_, exempt);
}

TEST_F(SettingsRule, RewrittenOptionsDoNotUndoALaterCommand) {
  const Settings cache{{kPolicy, "allkeys-lru"}, {kLimit, "100"}};
  found(3, {});
  for (uint64_t node = 1; node <= 3; ++node) {
    reports_[node].rewritten = cache;
    hear(node);
  }
  set(kPolicy, "");
  set(kLimit, "");
  for (const uint64_t node : {1U, 2U, 3U, 1U}) start(node, cache);
  EXPECT_EQ(value(kPolicy) + value(kLimit), "");
}

TEST_F(SettingsRule, ANewMemberAddsNoUsersToAPassword) {
  found(3, {{kPassword, "a"}});
  join(4, {{"user:web", user_with("web", {"on", "nopass"})}});
  EXPECT_EQ(values_, (Settings{{kPassword, "a"}}));
}

TEST_F(SettingsRule, AFileRevokesAlsoWhatACommandHasRevokedAndGrantedAgain) {
  const std::string on = user_with("web", {"on"});
  const std::string off = user_with("web", {"off"});
  found(1, {{"user:web", on}});
  values_["user:web"] = off;
  start(1, {{"user:web", on}});
  values_["user:web"] = on;
  start(1, {{"user:web", off}});
  EXPECT_EQ(value("user:web"), off);
}

TEST_F(SettingsRule, ASurvivorKeepsWhatItsClusterHad) {
  const Settings options{{kPolicy, "allkeys-lru"}, {kPassword, "old"}};
  found(3, options);
  set(kPolicy, "");
  set(kPassword, "new");
  cluster_.members.resize(1);
  cluster_.voters.resize(1);
  start(1, options);
  EXPECT_EQ(values_, (Settings{{kPolicy, ""}, {kPassword, "new"}}));
}

TEST_F(SettingsRule, AnEditLeavesTheOtherHalfOfAUserAsCommandsHaveMadeIt) {
  const auto web = [](const acl::Rules& rules) { return user_with("web", rules); };
  found(3, {{"user:web", web({"on", ">a", "+@all"})}});
  values_["user:web"] = web({"off", ">b", "+@all"});
  start(1, {{"user:web", web({"on", ">a", "+get", "+set"})}});
  EXPECT_EQ(value("user:web"), web({"off", ">b", "+get", "+set"}));
  values_["user:web"] = web({"off", ">b", "+get"});
  start(1, {{"user:web", web({"on", ">c", "+get", "+set"})}});
  EXPECT_EQ(value("user:web"), web({"on", ">c", "+get"}));
  values_["user:web"] = "";
  start(1, {{"user:web", web({"on", ">c"})}});
  EXPECT_EQ(value("user:web"), "");
}

TEST_F(SettingsRule, AnOvertakenPasswordDoesNotReturn) {
  found(3, {{kPassword, "a"}});
  start(1, {{kPassword, "b"}});
  set(kPassword, "c");
  for (uint64_t node = 2; node <= 3; ++node) start(node, {{kPassword, "b"}});
  EXPECT_EQ(value(kPassword), "c");
}

TEST_F(SettingsRule, EditedUsersApplyOnceAndOthersStay) {
  const std::string old_web = user_with("web", {"on", ">old"});
  const std::string new_web = user_with("web", {"on", ">new"});
  const std::string job = user_with("job", {"on", ">job"});
  found(3, {{"user:web", old_web}, {"user:job", job}});
  values_["user:added"] = user_with("added", {"on"});
  start(1, {{"user:web", new_web}});
  EXPECT_EQ(value("user:web"), new_web);
  EXPECT_EQ(value("user:job"), "");
  EXPECT_NE(value("user:added"), "");
  values_["user:web"] = "";  // ACL DELUSER
  start(2, {{"user:web", old_web}, {"user:job", job}});
  for (uint64_t node = 1; node <= 3; ++node) start(node, {{"user:web", new_web}});
  EXPECT_EQ(value("user:web") + value("user:job"), "");
}

TEST_F(SettingsRule, OnlyAllVotersOpenTheDefaultUser) {
  const std::string off = user_with("default", {"off"});
  found(3, {{"user:default", off}});
  for (uint64_t node = 1; node <= 3; ++node) {
    EXPECT_EQ(value("user:default"), off);
    start(node, {});
  }
  EXPECT_EQ(value("user:default"), "");
}

TEST_F(SettingsRule, SavedUsersAreNoEditAndTheirRemovalIsOne) {
  const std::string web = user_with("web", {"on"});
  const std::string job = user_with("job", {"on"});
  found(1, {});
  values_ = {{"user:default", ""}, {"user:web", web}, {"user:job", job}};
  save(1, {{"user:web", web}, {"user:job", job}});
  values_["user:web"] = "";
  start(1, {{"user:web", web}});
  EXPECT_EQ(value("user:web") + value("user:job"), "");
}

TEST_F(SettingsRule, OptionsThatListNoUsersRemoveNone) {
  const Settings users{{"user:web", user_with("web", {"on"})}};
  found(1, users);
  for (const UserSource source : {UserSource::kUnknown, UserSource::kNone}) start(1, {}, source);
  EXPECT_NE(value("user:web"), "");
  start(1, users, UserSource::kRedis);
  start(1, {}, UserSource::kNone);
  EXPECT_EQ(value("user:web"), "");
}

TEST(SettingsCommand, RefusesToTurnEvictionOnAboveALimitThatItDoesNotName) {
  TestStore store(StoreKind::kMemory);
  CommandRunner run(store.get());
  const auto set = [&run](const Settings& wanted) {
    return run.run({"settings", SettingsReport{.node = 1, .run = 1, .wanted = wanted}.encode()});
  };
  const auto refused = ::testing::HasSubstr("the data exceed maxmemory");
  const std::string exempt = databases_with({{0, {}}});
  run.run({"RPUSH", "list", std::string(6000, 'a'), std::string(6000, 'b')});
  EXPECT_EQ(set({{kLimit, "10000"}}), "OK");
  EXPECT_THAT(set({{kPolicy, "volatile-lru"}}), refused);
  EXPECT_EQ(set({{kPolicy, "volatile-lru"}, {kLimit, "10000"}}), "OK");
  EXPECT_EQ(set({{kPolicy, "volatile-ttl"}}), "OK");
  EXPECT_THAT(set({{kPolicy, "allkeys-lru"}}), refused);
  EXPECT_EQ(set({{kPolicy, "allkeys-lru"}, {kDatabases, exempt}}), "OK");
  EXPECT_THAT(set({{kDatabases, ""}}), refused);
  run("LPOP list");
  EXPECT_EQ(set({{kDatabases, ""}}), "OK");
}

}  // namespace
}  // namespace kvorum::command::testing

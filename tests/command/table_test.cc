#include "command/table.h"

#include <fmt/format.h>
#include <gmock/gmock.h>

#include <algorithm>
#include <set>
#include <string>
#include <variant>

#include "base/feature_level.h"
#include "base/split.h"
#include "command/introspection/categories.h"
#include "command/introspection/key_specs.h"
#include "command_fixture.h"

namespace kvorum::command::testing {

using Views = std::vector<std::string_view>;

std::string refusal(const Views& args) {
  return test_table().refusal(test_table().find(args), args);
}

TEST(Table, FindsRowsInAnyCase) {
  const CommandTable& table = test_table();
  ASSERT_NE(table.find(Views{"GET", "k"}), nullptr);
  EXPECT_EQ(table.find(Views{"GeT", "k"}), table.find_name("get"));
  EXPECT_EQ(table.find(Views{"Object", "EnCoding", "k"})->name, "object|encoding");
  EXPECT_EQ(table.find_name("OBJECT|ENCODING")->name, "object|encoding");
  EXPECT_EQ(table.find(Views{"object"})->name, "object");
  EXPECT_EQ(table.find(Views{"object|encoding", "k"}), nullptr);
  EXPECT_EQ(table.find(Views{}), nullptr);
  EXPECT_EQ(table.find(Views{""}), nullptr);
  EXPECT_EQ(table.find(Views{std::string(1000, 'g')}), nullptr);
  EXPECT_EQ(table.find(Views{"object", std::string(1000, 'g')}), nullptr);
}

TEST(Table, RefusesInRedisWords) {
  EXPECT_EQ(refusal({"get", "k"}), "");
  EXPECT_EQ(refusal({"get"}), "ERR wrong number of arguments for 'get' command");
  EXPECT_EQ(refusal({"GET", "a", "b"}), "ERR wrong number of arguments for 'get' command");
  EXPECT_EQ(refusal({"mget"}), "ERR wrong number of arguments for 'mget' command");
  EXPECT_EQ(refusal({"foo"}), "ERR unknown command 'foo', with args beginning with: ");
  EXPECT_EQ(refusal({"Foo", "a", "b"}),
            "ERR unknown command 'Foo', with args beginning with: 'a' 'b' ");
  EXPECT_EQ(refusal({"object"}), "ERR wrong number of arguments for 'object' command");
  EXPECT_EQ(refusal({"Object", "Nope", "k"}), "ERR unknown subcommand 'Nope'. Try OBJECT HELP.");
  EXPECT_EQ(refusal({"object", "freq"}), "ERR wrong number of arguments for 'object|freq' command");
}

TEST(Table, CutsWhatAnUnknownCommandShows) {
  const std::string longest(200, 'x');
  EXPECT_EQ(refusal({longest, longest, "b"}), "ERR unknown command '" + longest.substr(0, 128) +
                                                  "', with args beginning with: '" +
                                                  longest.substr(0, 128) + "' ");
  EXPECT_EQ(refusal({std::string_view("f\0o", 3), std::string_view("a\0b", 3)}),
            "ERR unknown command 'f', with args beginning with: 'a' ");
}

TEST(Table, ListsRowsByName) {
  const std::vector<const CommandSpec*> rows = test_table().rows();
  ASSERT_GE(rows.size(), 50U);
  for (size_t i = 1; i < rows.size(); ++i) EXPECT_LT(rows[i - 1]->name, rows[i]->name);
  std::vector<std::string_view> names;
  for (const auto* row : test_table().subcommands(*test_table().find_name("object"))) {
    names.push_back(row->name);
  }
  EXPECT_EQ(names, Views({"object|encoding", "object|freq", "object|help", "object|idletime",
                          "object|refcount"}));
}

TEST(Table, FindsTheKeysOfACall) {
  const auto keys = [](const Views& args) { return keys_of(*test_table().find(args), args); };
  EXPECT_EQ(keys({"get", "a"}), Views({"a"}));
  EXPECT_EQ(keys({"mset", "a", "1", "b", "2"}), Views({"a", "b"}));
  EXPECT_EQ(keys({"del", "a", "b", "c"}), Views({"a", "b", "c"}));
  EXPECT_EQ(keys({"rename", "a", "b"}), Views({"a", "b"}));
  EXPECT_EQ(keys({"bitop", "or", "a", "b", "c"}), Views({"a", "b", "c"}));
  EXPECT_EQ(keys({"object", "encoding", "a"}), Views({"a"}));
  EXPECT_EQ(keys({"scan", "0"}), Views());
  EXPECT_EQ(keys({"copy", "a"}), Views({"a"}));
}

TEST(Table, FindsKeysThatFollowTheirNumber) {
  constexpr CommandSpec kPop{.key_count_at = 2, .handler = Container{}};
  constexpr CommandSpec kStore{.keys = kOneKey, .key_count_at = 2, .handler = Container{}};
  EXPECT_EQ(keys_of(kPop, Views{"pop", "0", "2", "a", "b", "left"}), Views({"a", "b"}));
  EXPECT_EQ(keys_of(kStore, Views{"store", "to", "1", "a", "x"}), Views({"to", "a"}));
  for (std::string_view count : {"0", "-1", "3", "x", "9223372036854775807"}) {
    EXPECT_EQ(keys_of(kStore, Views{"store", "to", count, "a", "b"}), Views()) << count;
  }
  EXPECT_EQ(keys_of(kPop, Views{"pop", "0"}), Views());
}

TEST(Table, DescribesHowKeysAreUsed) {
  const auto described = [](KeyRange keys, int count_at) {
    const CommandSpec spec{.keys = keys,
                           .key_count_at = count_at,
                           .key_flags = keys.first != 0 ? "OW update@1;RO access@2" : "",
                           .handler = Container{}};
    std::string text;
    for (const KeySpec& key : key_specs_of(spec)) {
      text += fmt::format("{} {}", key.flags, key.first);
      text += key.counted ? " counted;" : fmt::format("..{};", key.last);
    }
    return text;
  };
  EXPECT_EQ(described({}, 1), "RO access 1 counted;");
  EXPECT_EQ(described(kOneKey, 2), "OW update 1..0;RO access 2 counted;");
  EXPECT_EQ(described(kTwoKeys, 0), "OW update 1..0;RO access 2..0;");
  EXPECT_EQ(described(kAllKeys, 0), "OW update 1..0;RO access 2..-1;");
}

TEST(Table, CategoriesFollowFromFlagsAndGroup) {
  const auto categories = [](std::string_view name) {
    return categories_of(*test_table().find_name(name));
  };
  EXPECT_EQ(categories("get"), Views({"@read", "@string", "@fast"}));
  EXPECT_EQ(categories("rename"), Views({"@keyspace", "@write", "@slow"}));
  EXPECT_EQ(categories("keys"), Views({"@keyspace", "@read", "@slow", "@dangerous"}));
  EXPECT_EQ(categories("memory|usage"), Views({"@read", "@slow"}));
  EXPECT_EQ(categories("object"), Views({"@slow"}));
}

TEST(Table, EveryRowIsComplete) {
  const auto expect_complete = [](const CommandSpec& row) {
    EXPECT_NE(row.arity, 0) << row.name;
    for (std::string_view text : {row.group, row.since, row.complexity, row.summary}) {
      EXPECT_FALSE(text.empty()) << row.name;
    }
    // These may go through the log, but Redis does not call them writes.
    const bool of_scripts = runs_script(row) || row.name.starts_with("script|");
    const bool write = std::holds_alternative<Write>(row.handler) && !of_scripts;
    EXPECT_EQ((row.flags & kFlagWrite) != 0, write) << row.name;
    const Views categories = categories_of(row);
    EXPECT_EQ(std::ranges::count(categories, "@write"), write ? 1 : 0) << row.name;
    for (std::string_view named : split(row.categories, ' ')) {
      EXPECT_EQ(std::ranges::count(categories, named), 1) << row.name << " is in " << named;
    }
    const bool has_keys = row.keys.first != 0 || row.key_count_at != 0 || !row.key_keyword.empty();
    EXPECT_EQ(has_keys, !key_specs_of(row).empty()) << row.name;
  };
  for (const CommandSpec* row : test_table().rows()) {
    expect_complete(*row);
    for (const CommandSpec* subcommand : test_table().subcommands(*row)) {
      expect_complete(*subcommand);
    }
  }
}

// Members of version 0.1.0 may still be in the cluster, at level 3. A command that they do not know
// would end them.
TEST(Table, NewCommandsNeedANewLevel) {
  const std::set<std::string_view> known = {"append",
                                            "copy",
                                            "dbsize",
                                            "decr",
                                            "decrby",
                                            "del",
                                            "delifeq",
                                            "dump",
                                            "exists",
                                            "expire",
                                            "expireat",
                                            "expiretime",
                                            "flushall",
                                            "flushdb",
                                            "get",
                                            "getdel",
                                            "getex",
                                            "getrange",
                                            "getset",
                                            "incr",
                                            "incrby",
                                            "incrbyfloat",
                                            "keys",
                                            "lcs",
                                            "memory|help",
                                            "memory|usage",
                                            "mget",
                                            "mset",
                                            "msetnx",
                                            "object|encoding",
                                            "object|freq",
                                            "object|help",
                                            "object|idletime",
                                            "object|refcount",
                                            "persist",
                                            "pexpire",
                                            "pexpireat",
                                            "pexpiretime",
                                            "psetex",
                                            "pttl",
                                            "randomkey",
                                            "rename",
                                            "renamenx",
                                            "restore",
                                            "scan",
                                            "set",
                                            "setex",
                                            "setnx",
                                            "setrange",
                                            "strlen",
                                            "substr",
                                            "touch",
                                            "ttl",
                                            "type",
                                            "unlink"};
  const auto expect_level = [&](const CommandSpec& row) {
    const bool logged =
        std::holds_alternative<Read>(row.handler) || std::holds_alternative<Write>(row.handler);
    EXPECT_TRUE(!logged || row.level.has_data_types() || known.contains(row.name)) << row.name;
  };
  for (const CommandSpec* row : test_table().rows()) {
    expect_level(*row);
    for (const CommandSpec* subcommand : test_table().subcommands(*row)) expect_level(*subcommand);
  }
  const std::vector<std::string_view> copy = {"copy", "a", "b", "DB", "1"};
  EXPECT_EQ(test_table().find(copy)->level_for(copy), kDataTypes);
  EXPECT_EQ(test_table().find(copy)->level_for(Args(copy).first(3)), FeatureLevel(0));
}

TEST(Table, AWriteHasALimitedNumberOfArgumentsAtEarlyLevels) {
  std::vector<std::string_view> args((1 << 17) + 1, "x");
  args[0] = "sadd";
  std::string text;
  resp::ReplyWriter reply(text, resp::Protocol::kResp2);
  EXPECT_FALSE(within_limits(*test_table().find(args), args, {}, reply));
  EXPECT_THAT(text, ::testing::HasSubstr("write in portions"));
  EXPECT_TRUE(within_limits(*test_table().find(args), args, {.feature_level = kAnySize}, reply));
  args.pop_back();
  EXPECT_TRUE(within_limits(*test_table().find(args), args, {}, reply));
}

}  // namespace kvorum::command::testing

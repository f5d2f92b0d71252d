#include "config/runtime_settings.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <thread>
#include <vector>

#include "config/load.h"
#include "tests/base/temp_folder.h"

namespace kvorum {
namespace {

using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Key;
using ::testing::Pair;
using ::testing::StartsWith;
using Pairs = std::vector<RuntimeSettings::Pair>;
using Patterns = std::vector<std::string_view>;

std::string error_of(RuntimeSettings& settings, const Pairs& pairs) {
  Status status = settings.set(pairs);
  return status ? "" : status.error().message;
}

std::string value_of(const RuntimeSettings& settings, std::string_view name) {
  auto found = settings.get(Patterns{name});
  return found.size() == 1 ? found[0].second : "(absent)";
}

TEST(ConfigGet, AnswersWithTheNameAsItWasAsked) {
  RuntimeSettings settings{Config()};
  EXPECT_THAT(settings.get(Patterns{"MaxClients"}), ElementsAre(Pair("MaxClients", "10000")));
  EXPECT_THAT(settings.get(Patterns{"nosuch"}), IsEmpty());
}

TEST(ConfigGet, TakesSeveralPatternsAndAnswersEachOptionOnce) {
  RuntimeSettings settings{Config()};
  EXPECT_THAT(settings.get(Patterns{"timeout", "maxc*nts", "TIMEOUT", "maxclients"}),
              ElementsAre(Pair("timeout", "0"), Pair("maxclients", "10000")));
  EXPECT_THAT(
      settings.get(Patterns{"SLOWLOG-[LM]*"}),
      ElementsAre(Pair("slowlog-log-slower-than", "10000"), Pair("slowlog-max-len", "128")));
  EXPECT_EQ(settings.get(Patterns{"*"}).size(), config::options().size());
}

TEST(ConfigGet, SaysOnlyWhetherThereIsAPassword) {
  RuntimeSettings settings{Config()};
  EXPECT_EQ(value_of(settings, "requirepass"), "");
  EXPECT_EQ(error_of(settings, {{"requirepass", "geheim"}}), "");
  EXPECT_EQ(value_of(settings, "requirepass"), "***");
  EXPECT_THAT(error_of(settings, {{"requirepass", "***"}}), HasSubstr("the secret itself"));
}

TEST(ConfigGet, AnswersWhatRedisToolsAskFor) {
  RuntimeSettings settings{Config()};
  EXPECT_EQ(value_of(settings, "save"), "");
  EXPECT_EQ(value_of(settings, "appendonly"), "yes");
  EXPECT_EQ(value_of(settings, "appendfsync"), "always");
  EXPECT_EQ(value_of(settings, "databases"), "16");
  EXPECT_EQ(value_of(settings, "bind"), "127.0.0.1 -::1");
  EXPECT_EQ(value_of(settings, "protected-mode"), "yes");
  EXPECT_EQ(value_of(settings, "proto-max-bulk-len"), "536870912");
  EXPECT_EQ(value_of(settings, "unixsocketperm"), "0");
  EXPECT_EQ(value_of(settings, "client-output-buffer-limit"),
            "normal 0 0 0 slave 268435456 67108864 60 pubsub 33554432 8388608 60");
  EXPECT_THAT(settings.get(Patterns{"*"}), Contains(Key("storage.cache_bytes")));
}

TEST(ConfigSet, KeepsAPercentageOfMaxmemory) {
  RuntimeSettings settings{Config()};
  ASSERT_EQ(error_of(settings, {{"maxmemory-clients", "5%"}, {"maxmemory", "1g"}}), "");
  EXPECT_EQ(settings.snapshot()->server.max_pending_bytes, 50'000'000U);
  ASSERT_EQ(error_of(settings, {{"maxmemory", "2g"}}), "");
  EXPECT_EQ(settings.snapshot()->server.max_pending_bytes, 100'000'000U);
  EXPECT_EQ(value_of(settings, "maxmemory-clients"), "5%");
  ASSERT_EQ(error_of(settings, {{"maxmemory-clients", "100m"}}), "");
  ASSERT_EQ(error_of(settings, {{"maxmemory", "1g"}}), "");
  EXPECT_EQ(value_of(settings, "maxmemory-clients"), "100000000");
}

TEST(ConfigSet, ChangesAllPairsOrNone) {
  RuntimeSettings settings{Config()};
  EXPECT_EQ(error_of(settings, {{"timeout", "5"}, {"MAXCLIENTS", "7"}}), "");
  EXPECT_EQ(settings.snapshot()->server.idle_timeout_s, 5U);
  EXPECT_EQ(settings.snapshot()->server.max_clients, 7U);
  EXPECT_NE(error_of(settings, {{"timeout", "6"}, {"maxclients", "x"}}), "");
  EXPECT_EQ(settings.snapshot()->server.idle_timeout_s, 5U);
}

TEST(ConfigSet, RefusesInRedisWords) {
  RuntimeSettings settings{Config()};
  const std::string failed = "ERR CONFIG SET failed (possibly related to argument '";
  struct {
    Pairs pairs;
    std::string error;
  } const cases[] = {
      {{{"nosuch", "1"}}, "ERR Unknown option or number of arguments for CONFIG SET - 'nosuch'"},
      {{{"port", "1"}}, failed + "port') - can't set immutable config"},
      {{{"timeout", "1"}, {"TIMEOUT", "2"}}, failed + "TIMEOUT') - duplicate parameter"},
      {{{"maxclients", "abc"}},
       failed + "maxclients') - argument couldn't be parsed into an integer"},
      {{{"MaxClients", "0"}},
       failed + "MaxClients') - argument must be between 1 and 1000000 inclusive"},
      {{{"proto-max-bulk-len", "abc"}},
       failed + "proto-max-bulk-len') - argument must be a memory value"},
      {{{"protected-mode", "maybe"}}, failed + "protected-mode') - argument must be 'yes' or 'no'"},
      {{{"reads.default_consistency", "x"}},
       failed + "reads.default_consistency') - argument(s) must be one of the following: lease, "
                "leaseread, linearizable, linearizableread, eventual, eventualconsistency"},
      {{{"notify-keyspace-events", "Q"}},
       failed + "notify-keyspace-events') - Invalid event class character. Use "
                "'Ag$lshzxeKEtmdnocaSTIV'."},
      {{{"client-output-buffer-limit", "normal 1 2"}},
       failed + "client-output-buffer-limit') - Wrong number of arguments in buffer limit "
                "configuration."},
      {{{"client-output-buffer-limit", "foo 1 2 3"}},
       failed + "client-output-buffer-limit') - Invalid client class specified in buffer limit "
                "configuration."},
      {{{"client-output-buffer-limit", "normal x 2 3"}},
       failed + "client-output-buffer-limit') - Error in hard, soft or soft_seconds setting in "
                "buffer limit configuration."},
      {{{"appendonly", "on"}}, failed + "appendonly') - argument must be 'yes' or 'no'"},
      {{{"save", "60"}}, failed + "save') - Invalid save parameters"},
      {{{"dir", "."}}, failed + "dir') - can't set protected config"},
      {{{"replicaof", "a 1"}}, failed + "replicaof') - can't set immutable config"},
  };
  for (const auto& c : cases) EXPECT_EQ(error_of(settings, c.pairs), c.error);
  EXPECT_EQ(settings.version(), RuntimeSettings{Config()}.version());
}

TEST(ConfigSet, NormalisesWhatItIsGiven) {
  RuntimeSettings settings{Config()};
  ASSERT_EQ(error_of(settings, {{"notify-keyspace-events", "KEA"}}), "");
  EXPECT_EQ(value_of(settings, "notify-keyspace-events"), "AKE");
  ASSERT_EQ(error_of(settings, {{"client-query-buffer-limit", "64MB"}}), "");
  EXPECT_EQ(value_of(settings, "client-query-buffer-limit"), "67108864");
  ASSERT_EQ(error_of(settings, {{"loglevel", "verbose"}}), "");
  EXPECT_EQ(value_of(settings, "loglevel"), "verbose");
  ASSERT_EQ(error_of(settings, {{"client-output-buffer-limit", "pubsub 1mb 0 0"}}), "");
  EXPECT_EQ(value_of(settings, "client-output-buffer-limit"),
            "normal 0 0 0 slave 268435456 67108864 60 pubsub 1048576 0 0");
  EXPECT_EQ(value_of(settings, "server.output_buffer_pubsub"), "1048576 0 0");
}

TEST(ConfigSet, AcceptsTheCurrentValueOfWhatOnlyRedisCanChange) {
  RuntimeSettings settings{Config()};
  EXPECT_EQ(error_of(settings, {{"port", "6379"}, {"tls-port", "0"}, {"log-format", "legacy"}}),
            "");
  EXPECT_THAT(error_of(settings, {{"log-format", "json"}}), HasSubstr("immutable"));
}

TEST(ConfigSet, ReadsBackWhatHasNoEffectAndTellsSoOnce) {
  RuntimeSettings settings{Config()};
  std::vector<std::string> notices;
  settings.tell_notices_to([&](const std::string& notice) { notices.push_back(notice); });
  const Pairs pairs = {{"appendonly", "no"},
                       {"appendfsync", "everysec"},
                       {"save", "900 1"},
                       {"lua-time-limit", "7"}};
  EXPECT_NE(error_of(settings, {{"hz", "5"}, {"timeout", "x"}}), "");
  EXPECT_EQ(error_of(settings, pairs), "");
  EXPECT_EQ(error_of(settings, pairs), "");
  for (const auto& [name, value] : pairs) EXPECT_EQ(value_of(settings, name), value);
  EXPECT_EQ(value_of(settings, "busy-reply-threshold"), "7");
  EXPECT_THAT(notices, ElementsAre(HasSubstr("cannot be turned off"),
                                   HasSubstr("no effect: appendfsync, lua-time-limit, save")));
  ASSERT_EQ(error_of(settings, {{"client-output-buffer-limit", "replica 1kb 0 0"}}), "");
  EXPECT_EQ(value_of(settings, "client-output-buffer-limit"),
            "normal 0 0 0 slave 1024 0 0 pubsub 33554432 8388608 60");
}

TEST(ConfigSet, HidesTheSecretsThatHaveNoEffect) {
  for (const char* name : {"masterauth", "primaryauth", "tls-client-key-file-pass"}) {
    RuntimeSettings settings{Config()};
    ASSERT_EQ(error_of(settings, {{name, "geheim"}}), "");
    EXPECT_EQ(value_of(settings, name), "***");
    EXPECT_THAT(error_of(settings, {{name, "***"}}), HasSubstr("the secret itself"));
  }
}

TEST(ConfigSet, ValidatesTheWholeConfig) {
  RuntimeSettings settings{Config()};
  EXPECT_THAT(error_of(settings, {{"timeout", "1"}, {"storage.max_bulk_rows", "100"}}),
              StartsWith("ERR CONFIG SET failed (possibly related to argument "
                         "'storage.max_bulk_rows') - storage.max_bulk_rows (100) must be"));
  EXPECT_EQ(settings.snapshot()->server.idle_timeout_s, 0U);
}

TEST(ConfigSet, TellsTheObserverOfEveryChange) {
  RuntimeSettings settings{Config()};
  std::vector<uint64_t> seen;
  settings.observe([&](const Config& config) {
    EXPECT_EQ(&config, settings.snapshot().get());
    seen.push_back(config.server.idle_timeout_s);
  });
  ASSERT_EQ(error_of(settings, {{"timeout", "1"}, {"loglevel", "trace"}}), "");
  EXPECT_NE(error_of(settings, {{"timeout", "2"}, {"loglevel", "loud"}}), "");
  ASSERT_EQ(error_of(settings, {{"maxclients", "100"}}), "");
  EXPECT_THAT(seen, ElementsAre(1U, 1U));
}

TEST(SettingsView, FollowsChanges) {
  RuntimeSettings settings{Config()};
  SettingsView view(settings);
  const Config* before = &view.get();
  EXPECT_EQ(before, &view.get());
  ASSERT_EQ(error_of(settings, {{"timeout", "9"}}), "");
  EXPECT_EQ(view.get().server.idle_timeout_s, 9U);
}

// Two options that are always set together must always be seen together.
TEST(SettingsView, NeverShowsHalfOfAChange) {
  RuntimeSettings settings{Config()};
  ASSERT_EQ(error_of(settings, {{"timeout", "1"}, {"maxclients", "1"}}), "");
  std::atomic<bool> stop{false};
  std::vector<std::thread> readers;
  std::atomic<int> torn{0};
  for (int r = 0; r < 3; ++r) {
    readers.emplace_back([&] {
      SettingsView view(settings);
      uint64_t last = 0;
      while (!stop.load()) {
        const Config& config = view.get();
        if (config.server.idle_timeout_s != config.server.max_clients) ++torn;
        if (config.server.idle_timeout_s < last) ++torn;
        last = config.server.idle_timeout_s;
        (void)settings.get(Patterns{"timeout"});
      }
    });
  }
  for (int i = 2; i < 300; ++i) {
    const std::string number = std::to_string(i);
    EXPECT_EQ(error_of(settings, {{"timeout", number}, {"maxclients", number}}), "");
  }
  stop.store(true);
  for (std::thread& reader : readers) reader.join();
  EXPECT_EQ(torn.load(), 0);
}

TEST(ConfigRewrite, NeedsAFile) {
  RuntimeSettings settings{Config()};
  EXPECT_EQ(settings.rewrite().error().message, "ERR The server is running without a config file");
}

TEST(ConfigRewrite, WritesWhatWasSetAndNothingElse) {
  TempFolder folder;
  const std::string text = "# mine\nserver:\n  max_clients: 9   # few\n  idle_timeout_s: 3\n";
  const std::string file = folder.write("k.yaml", text);
  Config config = config::load_file(file)->config;
  config.server.port = 7001;  // set by a flag, so it must not be written to the file
  RuntimeSettings settings(config, file);
  ASSERT_TRUE(settings.rewrite());
  EXPECT_EQ(folder.read("k.yaml"), text);
  ASSERT_EQ(error_of(settings, {{"maxclients", "11"}, {"loglevel", "debug"}}), "");
  ASSERT_TRUE(settings.rewrite());
  EXPECT_EQ(folder.read("k.yaml"),
            "# mine\nserver:\n  max_clients: 11   # few\n  idle_timeout_s: 3\nlog:\n  level: "
            "debug\n");
  ASSERT_EQ(error_of(settings, {{"maxclients", "9"}, {"loglevel", "info"}}), "");
  ASSERT_TRUE(settings.rewrite());
  EXPECT_THAT(folder.read("k.yaml"), HasSubstr("max_clients: 9   # few"));
  EXPECT_THAT(folder.read("k.yaml"), HasSubstr("level: info"));
  EXPECT_EQ(folder.files(), 1U);
}

TEST(ConfigRewrite, SaysWhyItFailed) {
  TempFolder folder;
  RuntimeSettings settings(Config(), folder.path("gone.yaml"));
  EXPECT_THAT(settings.rewrite().error().message,
              StartsWith("ERR Rewriting config file: " + folder.path("gone.yaml")));
}

}  // namespace
}  // namespace kvorum

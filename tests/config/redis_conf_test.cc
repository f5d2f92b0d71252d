#include "config/redis_conf.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <random>

#include "config/load.h"
#include "config/runtime_settings.h"
#include "config/secrets.h"
#include "tests/base/temp_folder.h"

namespace kvorum::config {
namespace {

using ::testing::AllOf;
using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;

class RedisOptions : public ::testing::Test {
 protected:
  static Startup run(const std::vector<std::string>& words, const char* program = "kvorum") {
    std::vector<const char*> arguments{program};
    for (const std::string& word : words) arguments.push_back(word.c_str());
    return start_up(static_cast<int>(arguments.size()), arguments.data(), "1");
  }
  static Config config_of(const std::vector<std::string>& words, const char* program = "kvorum") {
    Startup startup = run(words, program);
    EXPECT_TRUE(startup.run) << startup.errors;
    return startup.config;
  }
  std::string conf(const std::string& text) { return folder_.write("redis.conf", text); }

  TempFolder folder_;
  const std::string dir_ = std::filesystem::canonical(folder_.path("."));
};

TEST_F(RedisOptions, HaveTheSyntaxOfRedisOnTheCommandLine) {
  const Config config =
      config_of({"--save", "60", "1", "--save", "", "--save", "--bind", "10.0.0.1", "-::1",
                 "--timeout 7", "--MAXCLIENTS=9", "--save", "9 1 3 10", "--requirepass", "--a b",
                 "--slowlog-log-slower-than", "-1"});
  EXPECT_THAT(config.server.bind, ElementsAre("10.0.0.1", "-::1"));
  EXPECT_EQ(config.server.idle_timeout_s, 7U);
  EXPECT_EQ(config.server.max_clients, 9U);
  EXPECT_EQ(config.server.requirepass, "--a b");
  EXPECT_EQ(config.slowlog.slower_than_us, -1);
}

TEST_F(RedisOptions, AreReadHoweverTheFileWasSaved) {
  for (const char* end : {"\n", "\r\n", "  \n\n"}) {
    const Config config =
        config_of({conf(fmt::format("\xef\xbb\xbf# it's: a comment{0}PORT\t7000{0} requirepass "
                                    "\"a\\x41 #\\\"\"{0}node.site 'b'",
                                    end))});
    EXPECT_EQ(config.server.port, 7000);
    EXPECT_EQ(config.server.requirepass, "aA #\"");
    EXPECT_EQ(config.node.site, "b");
  }
}

TEST_F(RedisOptions, ApplyInOrderThroughIncludesAndFlags) {
  folder_.write("1.part", "port 2\ntimeout 2\nmaxclients 2\n");
  folder_.write("2.part", "timeout 3\nbind 0.0.0.0\n");
  const Config config = config_of({conf("port 1\ndir " + dir_ + "\ninclude *.part\ninclude no*\n"),
                                   "--maxclients", "4", "--bind", "*", "--bind", "::1"});
  EXPECT_EQ(config.server.port, 2);
  EXPECT_EQ(config.server.idle_timeout_s, 3U);
  EXPECT_EQ(config.server.max_clients, 4U);
  EXPECT_THAT(config.server.bind, ElementsAre("::1"));
  EXPECT_THAT(run({conf("include " + dir_ + "/redis.conf")}).errors, HasSubstr("itself"));
  EXPECT_THAT(run({conf("include missing.conf")}).errors, HasSubstr("missing.conf"));
}

TEST_F(RedisOptions, BringTheDefaultsOfRedisOnlyToItsCommandLines) {
  for (const Config& config : {config_of({}, "/bin/valkey-server"), config_of({conf("")}),
                               config_of({"--port", "1", "--appendonly", "yes"})}) {
    EXPECT_THAT(config.server.bind, ElementsAre("*", "-::*"));
    EXPECT_TRUE(config.server.protected_mode);
    EXPECT_EQ(config.redis.dir, std::filesystem::current_path());
  }
  for (const Config& config : {config_of({"--port", "1", "--requirepass", "a"}),
                               config_of({"--data-dir", "a", "--maxmemory", "1gb"})}) {
    EXPECT_EQ(config.server.bind, Config().server.bind);
    EXPECT_EQ(config.redis.dir, "");
  }
}

TEST_F(RedisOptions, NeverMoveAnExistingDataFolder) {
  EXPECT_EQ(config_of({"--dir", dir_}).node.data_dir, dir_ + "/data");
  EXPECT_EQ(config_of({"--save", ""}).node.data_dir, std::filesystem::absolute("data"));
  EXPECT_EQ(config_of({"--dir", dir_, "--data-dir", "data"}).node.data_dir,
            std::filesystem::absolute("data"));
  EXPECT_EQ(config_of({"--save", R"("")", "--site", "a"}).redis.dir,
            std::filesystem::current_path());
  folder_.write("identity", "");
  EXPECT_EQ(config_of({"--dir", dir_}).node.data_dir, dir_);
}

TEST_F(RedisOptions, ThatDoNotHoldAreNamed) {
  const Startup startup =
      run({conf("hz 5\nwatchdog-period 1\nsave ''\nmaxmemory 1gb\nport 1\n"
                "maxmemory-policy allkeys-lru\ndatabases 70000\n"
                "maxmemory-clients 50%\nreplicaof no one")});
  EXPECT_THAT(startup.notes, ElementsAre(HasSubstr("databases is 65536"), HasSubstr("kept on disk"),
                                         HasSubstr("no effect: hz, watchdog-period")));
  EXPECT_EQ(cache_bytes_of(startup.config), 1U << 30);
  EXPECT_EQ(startup.config.server.max_pending_bytes, (1U << 30) / 100 * 50);
  const std::string_view all[] = {"*"};
  using ::testing::Pair;
  EXPECT_THAT(RuntimeSettings(startup.config).get(all),
              AllOf(Contains(Pair("maxmemory", "1073741824")), Contains(Pair("appendonly", "yes")),
                    Contains(Pair("maxmemory-policy", "allkeys-lru")),
                    Contains(Pair("watchdog-period", "1"))));
}

TEST_F(RedisOptions, NameAPolicyWithoutConfirmingIt) {
  const Config config = config_of({"--maxmemory", "2mb", "--maxmemory-policy", "ALLKEYS-LFU"});
  EXPECT_EQ(config.cache.policy, EvictionPolicy::kAllLfu);
  EXPECT_EQ(config.cache.max_bytes, 2U << 20);
  EXPECT_EQ(cache_bytes_of(config), 64U << 20);
  EXPECT_FALSE(config.given.cache_policy);
  EXPECT_TRUE(config_of({"--cache.policy", "allkeys-lfu"}).given.cache_policy);
  EXPECT_EQ(config_of({"--cache.max-bytes", "100gb"}).storage.cache_bytes, 0U);
}

TEST_F(RedisOptions, RefuseALimitForADatabaseThatDoesNotExist) {
  EXPECT_THAT(run({conf("cache.databases 16:allkeys-lru:1mb")}).errors,
              HasSubstr("lists database 16, but server.databases allows only 0 to 15"));
  RuntimeSettings settings(config_of({conf("cache.databases 16:noeviction\ndatabases 17")}));
  const RuntimeSettings::Pair beyond[] = {{"cache.databases", "17:noeviction"}};
  EXPECT_FALSE(settings.set(beyond));
}

TEST_F(RedisOptions, NameTheLineOfWhatWasPastedWithThem) {
  EXPECT_THAT(run({conf("```conf\nport 7000\n```\n")}).errors,
              HasSubstr("redis.conf:3: expected a name"));
  EXPECT_THAT(run({conf("timeout 1\nport\u00a07000\n")}).errors,
              HasSubstr("redis.conf:2: expected a name"));
  EXPECT_EQ(config_of({conf("requirepass a\u00a0b")}).server.requirepass, "a\u00a0b");
}

TEST_F(RedisOptions, TakeALimitForEachDatabase) {
  const Config config = config_of({conf("cache.databases 3:volatile-ttl:1gb 0:noeviction")});
  EXPECT_THAT(
      config.cache.databases,
      ElementsAre(DatabaseLimit{0, {}}, DatabaseLimit{3, {EvictionPolicy::kVolatileTtl, 1 << 30}}));
  for (const char* wrong : {"1", "1:lru:1mb", "1:allkeys-lru", "1:noeviction:1mb",
                            "65536:noeviction", "1:allkeys-lru:x", "1:noeviction 1:noeviction"}) {
    EXPECT_THAT(run({"--cache.databases", wrong}).errors, HasSubstr("1:allkeys-lru:512mb"))
        << wrong;
  }
}

TEST_F(RedisOptions, MeanTheSameToConfigSet) {
  const RuntimeSettings::Pair cases[] = {
      {"maxclients", "2000000"},
      {"proto-max-bulk-len", "4gb"},
      {"maxmemory-clients", "10%"},
      {"maxmemory-clients", "101%"},
      {"tls-protocols", "TLSv1.1 TLSv1.3"},
      {"tls-protocols", ""},
      {"client-output-buffer-limit", "normal 1 2 3 slave 4 5 6"},
      {"client-output-buffer-limit", "slave 4 5 x"},
      {"min-replicas-to-write", "0"},
      {"min-replicas-to-write", "1"},
      {"acl-pubsub-default", "allchannels"},
      {"replica-announce-ip", "db.example"},
      {"stream-node-max-entries", "5"},
  };
  const std::string_view all[] = {"*"};
  for (const RuntimeSettings::Pair& pair : cases) {
    SCOPED_TRACE(fmt::format("{} {}", pair.first, pair.second));
    const std::string file = conf("maxmemory 1gb");
    const Startup started = run({file, "--" + std::string(pair.first), std::string(pair.second)});
    RuntimeSettings settings(config_of({file}), file);
    Errors notices;
    settings.tell_notices_to([&](const std::string& notice) { notices.push_back(notice); });
    ASSERT_EQ(settings.set({&pair, 1}).has_value(), started.run);
    if (!started.run) continue;
    EXPECT_EQ(notices, started.notes);
    EXPECT_EQ(settings.get(all), RuntimeSettings(started.config).get(all));
    ASSERT_TRUE(settings.rewrite());
    EXPECT_EQ(settings.get(all), RuntimeSettings(config_of({file})).get(all));
  }
}

TEST_F(RedisOptions, DoNotMakeAStartClaimLessDurability) {
  const std::string_view names[] = {"append[of]*[yc]"};
  const Config config = config_of({conf("appendonly no\nappendfsync no\nsave 1 1")});
  EXPECT_EQ(RuntimeSettings(config).get(names), RuntimeSettings(Config()).get(names));
}

TEST_F(RedisOptions, CollectSavePointsAsRedisDoes) {
  const auto points_of = [this](const std::string& lines) {
    return config_of({conf(lines)}).tuning_texts.at("save");
  };
  EXPECT_EQ(points_of("hz 10"), "3600 1 300 100 60 10000");
  EXPECT_EQ(points_of("save 900 1\nsave 60 5 30 7"), "900 1 60 5 30 7");
  EXPECT_EQ(points_of("save 900 1\nsave \"\""), "");
  EXPECT_EQ(points_of("save 900 1\nsave \"\"\nsave 60 5"), "60 5");
}

TEST_F(RedisOptions, WithAnInvalidValueStopTheStartAlsoIfTheyHaveNoEffect) {
  for (const char* line : {"lua-time-limit 5s", "replica-announce-ip ${IP}", "syslog-enabled on"}) {
    const Startup startup = run({conf(line)});
    EXPECT_FALSE(startup.run) << line;
    EXPECT_THAT(startup.errors, HasSubstr("redis.conf:1: ")) << line;
  }
}

TEST_F(RedisOptions, ThatAskForAProtectionWhichIsNotGivenStopTheStart) {
  for (const std::string lines :
       {"tls-replication yes\nraft.secret long", "tls-replication on", "aof-timestamp-enabled yes",
        "import-mode yes", "stream-idmp-duration 101", "stream-idmp-maxsize 101",
        "rdb-del-sync-files yes\nsave ''", "http.auth_clients yes\nconsul.port 8500"}) {
    const Startup startup = run({conf(lines)});
    EXPECT_FALSE(startup.run) << lines;
    EXPECT_THAT(startup.errors, HasSubstr(lines.substr(0, lines.find(' '))));
  }
  EXPECT_TRUE(run({conf("tls-replication yes\naof-timestamp-enabled no\nimport-mode no\n"
                        "stream-idmp-duration 100\nrdb-del-sync-files yes")})
                  .run);
}

TEST_F(RedisOptions, ThatAskForAProtectionWhichIsNotGivenCannotBeSet) {
  RuntimeSettings settings{Config(), ""};
  for (const char* name : {"tls-replication", "aof-timestamp-enabled", "import-mode"}) {
    const RuntimeSettings::Pair on[] = {{name, "yes"}};
    const RuntimeSettings::Pair off[] = {{name, "no"}};
    EXPECT_FALSE(settings.set(on)) << name;
    EXPECT_TRUE(settings.set(off)) << name;
  }
}

TEST_F(RedisOptions, ArePrintedOrNamedAsMissing) {
  const std::string printed =
      run({conf("dir " + dir_ +
                "\nappendonly yes\ndbfilename a.rdb\ndaemonize yes\nsyslog-enabled yes\n"
                "replica-announce-ip db\ncluster-enabled yes\nmaxmemory-policy noeviction"),
           "--print-config"})
          .output;
  for (const char* part : {"--dir", "--save", "--appendonly", "--dbfilename", "--daemonize",
                           "--syslog-enabled", "--replica-announce-ip", "the closed peer port"}) {
    EXPECT_THAT(printed, HasSubstr(std::string("# This file lacks ") + part));
  }
  EXPECT_THAT(printed, Not(HasSubstr("--cluster-enabled")));
  EXPECT_THAT(printed, HasSubstr("\n  policy: noeviction\n"));
  EXPECT_EQ(config_of({"--config", folder_.write("k.yaml", printed)}).server.mode,
            ServerMode::kCluster);
}

TEST_F(RedisOptions, ThatLimitAccessCannotBeLostByPrinting) {
  for (const char* line : {"user default on >word ~* +@all", "rename-command flushall ''"}) {
    const std::string printed = run({conf(line), "--print-config"}).output;
    EXPECT_THAT(printed, Not(HasSubstr(">word")));
    EXPECT_THAT(run({"--config", folder_.write("k.yaml", printed)}).errors,
                HasSubstr("incomplete"));
  }
}

TEST_F(RedisOptions, AnnounceTheMostSpecificAddress) {
  const auto announced = [this](const std::string& lines) {
    const Config config =
        config_of({conf("slave-announce-ip a\nreplica-announce-port 1\n"
                        "cluster-announce-ip b\ncluster-announce-port 2\n"
                        "cluster-announce-hostname c\n"
                        "cluster-announce-tls-port 3\nunixsocket s\n" +
                        lines)});
    return fmt::format("{}:{}", announced_host(config), announced_port(config));
  };
  EXPECT_EQ(announced(""), "a:1");
  EXPECT_EQ(announced("cluster-enabled yes"), "b:2");
  EXPECT_EQ(announced("cluster-enabled yes\nport 0"), "b:3");
  EXPECT_EQ(announced("cluster-enabled yes\ncluster-preferred-endpoint-type hostname"), "c:2");
  EXPECT_EQ(announced("cluster-enabled yes\ncluster-announce-client-ipv6 ::1\n"
                      "cluster-announce-client-port 4"),
            "::1:4");
}

TEST_F(RedisOptions, ThatAreUnsafeOrWrongAreRefusedWithoutShowingSecrets) {
  folder_.write("nodes.conf", "a :1@2 myself,master\nb :3@4 master\nvars currentEpoch 1\n");
  const std::pair<std::string, std::string> cases[] = {
      {"replicaof a 1", "redis.conf:2: replicaof is refused"},
      {"loadmodule a.so hidden", "no modules"},
      {"min-slaves-to-write 1", "majority"},
      {"unixsocketgroup web", "setgid"},
      {"cluster-enabled yes", "only a part of the keys"},
      {"sentinel monitor a b 1 2", "sentinel.port"},
      {"requirepas hidden", "did you mean 'requirepass'"},
      {"requirepass=hidden", "expected a name"},
      {"requirepass hidden words", "takes one value"},
      {"requirepass \"hidden", "unbalanced quotes"},
      {"requirepass", "needs a value"},
      {"appendonly true", "yes or no"},
      {"save 60", "pairs"},
      {"dbfilename ../a", "not a path"},
      {"dir missing", "existing folder"},
      {"tls-protocols TLSv1.1", "TLSv1.2"},
      {"user a\naclfile b", "choose one"},
  };
  for (const auto& [line, error] : cases) {
    const Startup startup = run({conf(fmt::format("dir {}\n{}", dir_, line))});
    EXPECT_EQ(startup.exit_code, 1) << line;
    EXPECT_THAT(startup.errors, AllOf(HasSubstr(error), Not(HasSubstr("hidden"))));
  }
  EXPECT_THAT(run({"--apendonly", "yes"}).errors, HasSubstr("did you mean '--appendonly'"));
}

TEST_F(RedisOptions, LetTheDefaultUsersPasswordReplaceRequirepass) {
  const auto password_with = [this](const std::string& line) {
    return config_of({conf("requirepass old\n" + line)}).server.requirepass;
  };
  EXPECT_EQ(password_with("user default on nopass >new"), "");
  EXPECT_EQ(password_with("aclfile " + folder_.write("acl", "user default on >new")), "");
  EXPECT_EQ(password_with("user default on >new nopass"), "old");
  EXPECT_EQ(password_with("user other on >new"), "old");
  const RuntimeSettings::Pair change{"requirepass", "new"};
  EXPECT_FALSE(RuntimeSettings(config_of({"--user", "default", "on", ">old"})).set({&change, 1}));
}

TEST_F(RedisOptions, AreRewrittenWithAnyPassword) {
  std::mt19937 random(1);
  const std::string file = conf("# kept\nrequirepass first\ntimeout 3");
  for (int i = 0; i < 20; ++i) {
    std::string password;
    while (password.size() < 60) password += static_cast<char>(1 + random() % 255);
    RuntimeSettings settings(config_of({file}), file);
    const RuntimeSettings::Pair pairs[] = {{"requirepass", password},
                                           {"client-output-buffer-limit", "pubsub 1 2 3"}};
    ASSERT_TRUE(settings.set(pairs).and_then([&] { return settings.rewrite(); }));
    const Config config = config_of({file});
    EXPECT_EQ(config.server.requirepass, password);
    EXPECT_EQ(config.server.idle_timeout_s, 3U);
    EXPECT_EQ(config.server.output_buffer_pubsub, (OutputBufferLimit{1, 2, 3}));
  }
  EXPECT_LT(std::filesystem::file_size(file), 400U);
}

TEST_F(RedisOptions, KeepSecretsOutOfTheProcessList) {
  std::vector<std::string> words{"x", "--user", "a", ">b", "--masterauth", "c", "--requirepass d"};
  std::vector<char*> arguments;
  arguments.reserve(words.size());
  for (std::string& word : words) arguments.push_back(word.data());
  hide_secrets(static_cast<int>(arguments.size()), arguments.data());
  EXPECT_THAT(words, ElementsAre("x", "--user", "a", "**", "--masterauth", "*", "--requirepass *"));
}

}  // namespace
}  // namespace kvorum::config

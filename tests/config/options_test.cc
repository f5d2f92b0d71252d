#include "config/options.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>
#include <iterator>
#include <set>

#include "base/feature_level.h"
#include "config/load.h"
#include "config/log_memory.h"
#include "config/write_limits.h"

namespace kvorum::config {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

std::string shipped_file() {
  std::ifstream file(KVORUM_SOURCE_DIR "/config/kvorum.yaml", std::ios::binary);
  return {std::istreambuf_iterator<char>(file), std::istreambuf_iterator<char>()};
}

TEST(Options, HaveNamesOfTheirOwn) {
  std::set<std::string> paths;
  std::set<std::string> names;
  std::set<std::string> flags;
  for (const Option& option : options()) {
    EXPECT_TRUE(names.insert(option.config_name).second) << option.config_name;
    if (!option.in_file()) continue;
    EXPECT_TRUE(paths.insert(option.path).second) << option.path;
    EXPECT_TRUE(flags.insert(option.long_flag()).second) << option.path;
    EXPECT_TRUE(option.flag.empty() || flags.insert(option.flag).second) << option.path;
    EXPECT_FALSE(option.doc.empty()) << option.path;
    EXPECT_EQ(option.doc.back(), '.') << option.path;
  }
}

TEST(Options, AreFoundByPathAndByConfigName) {
  ASSERT_NE(find_path("server.max_clients"), nullptr);
  EXPECT_EQ(find_path("server.max_clients"), find_config_name("MaxClients"));
  EXPECT_EQ(find_path("max_clients"), nullptr);
  EXPECT_EQ(find_path(""), nullptr);
  EXPECT_EQ(find_config_name("server.max_clients"), nullptr);
}

// Every value can parse what it writes, and setting one option does not change another.
TEST(Options, ReadBackTheirOwnTexts) {
  Config defaults;
  defaults.server.io_threads = io_threads_of(defaults);  // CONFIG GET shows the actual number
  for (const Option& option : options()) {
    Config config = defaults;
    EXPECT_FALSE(option.value.parse(config, option.value.config_text(defaults)))
        << option.config_name;
    for (const Option& other : options()) {
      EXPECT_EQ(other.value.file_text(config), other.value.file_text(defaults))
          << option.config_name << " changed " << other.config_name;
    }
  }
}

TEST(Options, AllowTheirDefaults) {
  EXPECT_THAT(validate(Config()), ElementsAre());
}

TEST(ShippedFile, IsTheDocumentOfTheDefaults) {
  EXPECT_EQ(shipped_file(), yaml_document(Config()))
      << "regenerate it with: kvorum --print-config > config/kvorum.yaml";
}

TEST(ShippedFile, SetsNothingAsItIs) {
  auto loaded = load_yaml(shipped_file(), "kvorum.yaml");
  ASSERT_TRUE(loaded);
  EXPECT_TRUE(loaded->entries.empty());
}

TEST(ShippedFile, NamesEveryOptionWithExactlyItsDefault) {
  std::string text = "\n" + shipped_file();
  for (std::string_view indent : {"\n  #", "\n    #"}) {
    const size_t mark = indent.size() - 1;
    for (size_t at = 0; (at = text.find(indent, at)) != std::string::npos; ++at) {
      if (text[at + mark + 1] != ' ') text.erase(at + mark, 1);
    }
  }
  auto loaded = load_yaml(text, "kvorum.yaml");
  ASSERT_TRUE(loaded) << loaded.error().front();
  std::set<std::string> present;
  for (const FileEntry& entry : loaded->entries) present.insert(entry.option->path);
  const Config defaults;
  for (const Option& option : options()) {
    if (!option.in_file()) continue;
    EXPECT_TRUE(present.contains(option.path)) << option.path;
    EXPECT_EQ(option.value.file_text(loaded->config), option.value.file_text(defaults))
        << option.path;
  }
}

TEST(Document, LoadsAsTheConfigItWasMadeOf) {
  Config config;
  config.server.port = 7001;
  config.server.bind = {"10.0.0.1", "::1"};
  config.server.pid_file = "quote \" backslash \\ tab \t hash # é";
  config.storage.cache_bytes = (4 << 20) + 1;
  config.slowlog.slower_than_us = -1;
  config.watch.notify_keyspace_events = *NotifyFlags::parse("KEA");
  auto loaded = load_yaml(yaml_document(config), "printed");
  ASSERT_TRUE(loaded) << loaded.error().front();
  EXPECT_EQ(loaded->entries.size(), 6U);
  EXPECT_EQ(loaded->config.server.port, 7001);
  EXPECT_EQ(loaded->config.server.bind, config.server.bind);
  EXPECT_EQ(loaded->config.server.pid_file, config.server.pid_file);
  EXPECT_EQ(loaded->config.storage.cache_bytes, config.storage.cache_bytes);
  EXPECT_EQ(loaded->config.slowlog.slower_than_us, -1);
  EXPECT_EQ(loaded->config.watch.notify_keyspace_events.to_string(), "AKE");
}

TEST(Document, HidesSecretsAndDoesNotTakeThemBackHidden) {
  Config config;
  config.server.requirepass = "geheim";
  const std::string text = yaml_document(config);
  EXPECT_EQ(text.find("geheim"), std::string::npos);
  const auto loaded = load_yaml(text, "printed");
  ASSERT_FALSE(loaded);
  EXPECT_THAT(loaded.error(), ElementsAre(HasSubstr("must be the secret itself")));
}

TEST(Validate, KeepsBackupsOutOfTheData) {
  Config config;
  config.node.data_dir = "/var/lib/kvorum/";
  EXPECT_EQ(backup_folder_of(config), "/var/lib/kvorum-backups");
  EXPECT_THAT(validate(config), ElementsAre());
  for (const char* inside :
       {"/var/lib/kvorum", "/var/lib/kvorum/store/x", "/var/lib/./kvorum/b/"}) {
    config.node.backup_dir = inside;
    EXPECT_THAT(validate(config), ElementsAre(HasSubstr("must be outside node.data_dir")));
  }
}

TEST(Validate, WantsSomethingToListenOn) {
  Config config;
  config.server.port = 0;
  EXPECT_THAT(validate(config), ElementsAre(HasSubstr("nothing to listen on")));
  config.server.unix_socket = "k.sock";
  EXPECT_THAT(validate(config), ElementsAre());
  config.server.unix_socket = std::string(200, 'k');
  EXPECT_THAT(validate(config), ElementsAre(HasSubstr("server.unix_socket is 200 bytes long")));
  config = Config();
  config.server.bind.clear();
  EXPECT_THAT(validate(config), ElementsAre(HasSubstr("nothing to listen on")));
}

TEST(Validate, KeepsRaftTimesInOrder) {
  Config config;
  config.raft.heartbeat_interval_ms = 151;
  EXPECT_THAT(validate(config), ElementsAre(HasSubstr("raft.heartbeat_interval_ms (151)")));
  config = Config();
  config.raft.clock_drift_ms = 280;
  EXPECT_THAT(validate(config), ElementsAre(HasSubstr("raft.clock_drift_ms (280)")));
  config = Config();
  config.raft.tick_ms = 51;
  EXPECT_THAT(validate(config), ElementsAre(HasSubstr("raft.tick_ms (51)")));
}

TEST(Validate, AllowsEachSizeToBeLoweredAlone) {
  Config config;
  config.storage.cache_bytes = 16 << 20;
  config.server.max_command_bytes = 1 << 20;
  config.raft.max_uncommitted_bytes = 1 << 20;
  EXPECT_THAT(validate(config), ElementsAre());
}

TEST(WriteLimits, OfAScriptFollowTheCacheUnlessTheyWereSet) {
  Config config;
  config.storage.cache_bytes = 512 << 20;
  EXPECT_EQ(script_bytes_max_of(config), 128U << 20);
  ASSERT_FALSE(find_config_name("scripts.max_memory_bytes")->value.parse(config, "1gb"));
  EXPECT_EQ(script_bytes_max_of(config), 1U << 30);
}

TEST(Defaults, OfTheLogAreSharesOfTheCache) {
  Config config;
  config.storage.cache_bytes = 64 << 20;
  config.storage.checkpoint_log_bytes = 256 << 20;
  EXPECT_EQ(log_memory_of(config).tail_bytes, 8U << 20);
  EXPECT_EQ(log_memory_of(config).replayed_bytes, 32U << 20);
  config.storage.cache_bytes = uint64_t{64} << 30;
  EXPECT_EQ(log_memory_of(config).tail_bytes, 128U << 20);
  EXPECT_EQ(log_memory_of(config).replayed_bytes, 256U << 20);
  config.raft.max_tail_bytes = 7;
  EXPECT_EQ(log_memory_of(config).tail_bytes, 7U);
}

TEST(Defaults, OfTheMemoryYieldToOptions) {
  Config config;
  config.storage.cache_bytes = 12345;
  EXPECT_EQ(cache_bytes_of(config), 12345U);
  config.server.max_pending_bytes = 7;
  EXPECT_EQ(pending_bytes_max_of(config), 7U);
}

TEST(Names, OfChoicesAreThoseOfTheFile) {
  Config config;
  for (int level = 0; level <= static_cast<int>(LogLevel::kOff); ++level) {
    config.log.level = static_cast<LogLevel>(level);
    EXPECT_EQ(find_path("log.level")->value.file_text(config), to_string(config.log.level));
  }
  for (int c = 0; c <= static_cast<int>(Consistency::kEventual); ++c) {
    config.reads.default_consistency = static_cast<Consistency>(c);
    EXPECT_EQ(find_path("reads.default_consistency")->value.file_text(config),
              to_string(config.reads.default_consistency));
  }
}

}  // namespace
}  // namespace kvorum::config

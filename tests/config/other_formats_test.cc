#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <random>

#include "config/load.h"

namespace kvorum::config {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

std::string only_error_of(const std::string& text) {
  const auto loaded = load_yaml(text, "f");
  return loaded || loaded.error().size() != 1 ? "not one error" : loaded.error().front();
}

TEST(RedisConf, IsTranslatedHoweverItWasSaved) {
  for (const char* end : {"\n", "\r\n", "  \n\n"}) {
    const std::string text = fmt::format(
        "\xef\xbb\xbf# Note: a comment{0}bind 10.0.0.1 -::1{0}PORT 7000{0}requirepass \"hidden\"{0}"
        "dir /var/lib/redis{0}appendonly YES{0}maxmemory 1gb{0}save 900 1{0}",
        end);
    EXPECT_THAT(
        only_error_of(text),
        AllOf(HasSubstr("f: this is a redis.conf"), HasSubstr("server.port: 7000"),
              HasSubstr(R"(server.bind: ["10.0.0.1", "-::1"])"), HasSubstr("server.requirepass"),
              Not(HasSubstr("hidden")), HasSubstr("no equivalent: maxmemory, save"),
              HasSubstr(R"(kvorum import "/var/lib/redis/appendonlydir")")));
  }
}

TEST(RedisConf, IsTranslatedIntoOptionsThatLoad) {
  std::mt19937 random(1);
  for (int i = 0; i < 100; ++i) {
    const auto port = 1 + random() % 65'535;
    const auto clients = 1 + random() % 100'000;
    const std::string message =
        only_error_of(fmt::format("port {}\nmaxclients {}\n", port, clients));
    const size_t begin = message.find('\n');
    const auto loaded = load_yaml(message.substr(begin, message.rfind('\n') - begin), "f");
    ASSERT_TRUE(loaded) << message;
    EXPECT_EQ(loaded->config.server.port, port);
    EXPECT_EQ(loaded->config.server.max_clients, clients);
  }
}

TEST(Yaml, CallsATabATab) {
  for (const char* indent : {"\t", "  \t", "\t  "}) {
    EXPECT_EQ(only_error_of(fmt::format("server:\n  port: 1\n{}databases: 2\n", indent)),
              "f:3: this line is indented with a tab; YAML needs spaces");
  }
}

TEST(Yaml, TakesTheSpellingsOfOtherStores) {
  const auto loaded = load_yaml(
      "raft:\n  watch:\n    event_queue_size: 7\n    history: {max_age: 8}\n"
      "watch.enabled: no\nreads.default_consistency: LinearizableRead\n",
      "f");
  ASSERT_TRUE(loaded) << loaded.error().front();
  EXPECT_EQ(loaded->config.watch.event_queue_size, 7U);
  EXPECT_EQ(loaded->config.watch.history.max_age_s, 8U);
  EXPECT_EQ(loaded->config.reads.default_consistency, Consistency::kLinearizable);
  EXPECT_THAT(only_error_of("watch.enabled: no\nraft.watch.enabled: yes\n"), HasSubstr("twice"));
}

}  // namespace
}  // namespace kvorum::config

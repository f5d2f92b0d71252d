#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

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

TEST(Yaml, SaysWhatToDoWithAnotherFormat) {
  EXPECT_THAT(only_error_of("\xef\xbb\xbf# Note: a comment\r\nPORT 7000\r\nrequirepass hidden\r\n"),
              AllOf(HasSubstr("f: this is a redis.conf"), HasSubstr("'kvorum f' starts"),
                    Not(HasSubstr("hidden"))));
  EXPECT_THAT(only_error_of("port 26379\nsentinel monitor shop ::1 7001 2\n"),
              AllOf(HasSubstr("sentinel.port"), Not(HasSubstr("server.port"))));
  for (const char* text :
       {"[watch]\nenabled = true\n", "port = 1\n", "requirepass=hidden\nport=1"}) {
    EXPECT_THAT(only_error_of(text), AllOf(HasSubstr("TOML"), Not(HasSubstr("hidden"))));
  }
}

TEST(Yaml, CallsATabATab) {
  for (const char* indent : {"\t", "  \t", "\t  "}) {
    EXPECT_EQ(only_error_of(fmt::format("server:\n  port: 1\n{}databases: 2\n", indent)),
              "f:3: this line is indented with a tab; YAML needs spaces");
  }
}

TEST(Yaml, NamesWhatWasPastedWithIt) {
  const auto first_error_of = [](const std::string& text) {
    const auto loaded = load_yaml(text, "f");
    return loaded ? "no error" : loaded.error().front();
  };
  EXPECT_THAT(first_error_of("```yaml\nserver:\n  port: 1\n```\n"),
              HasSubstr("f:1: this line is a Markdown fence"));
  for (const char* text : {"server:\n\u00a0\u00a0port: 1\n", "server:\n  port:\u00a01\n"}) {
    EXPECT_THAT(first_error_of(text), HasSubstr("f:2: this line has a no-break space"));
  }
  EXPECT_THAT(only_error_of("# a\u00a0b\nserver:\n  requirepass: 'a\u00a0b'\n  prot: 1\n"),
              HasSubstr("unknown option"));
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

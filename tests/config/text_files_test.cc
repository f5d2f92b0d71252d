#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>

#include "config/load.h"
#include "config/read_file.h"
#include "tests/base/temp_folder.h"

namespace kvorum::config {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

std::string only_error_of(const std::string& text) {
  const auto loaded = load_yaml(text, "f");
  return loaded || loaded.error().size() != 1 ? "not one error" : loaded.error().front();
}

std::string error_of_start(std::vector<const char*> arguments) {
  arguments.insert(arguments.begin(), "kvorum");
  return start_up(static_cast<int>(arguments.size()), arguments.data(), "1").errors;
}

TEST(TextFiles, LoseOneByteOrderMark) {
  TempFolder folder;
  EXPECT_EQ(read_text_file(folder.write("f", "\ufeff\ufeffa\r\n")).value(), "\ufeffa\r\n");
  const auto loaded = load_file(folder.write("f", "\ufeffserver:\r\n  requirepass: a\r\n"));
  ASSERT_TRUE(loaded) << loaded.error().front();
  EXPECT_EQ(loaded->config.server.requirepass, "a");
  EXPECT_TRUE(loaded->warnings.empty());
}

TEST(TextFiles, AreRefusedInUtf16OrIfTheyAreHuge) {
  using namespace std::string_literals;
  TempFolder folder;
  for (const auto& [text, cause] : {std::pair{"\xff\xfe#\0\n\0"s, "UTF-16"},
                                    {"\xfe\xff\0#\0\n"s, "UTF-16"},
                                    {std::string(kFileBytesMax + 1, '#'), "larger than"}}) {
    const std::string file = folder.write("f", text);
    EXPECT_THAT(error_of_start({"--config", file.c_str()}), HasSubstr(cause));
    EXPECT_THAT(error_of_start({file.c_str()}), HasSubstr(cause));
    setenv("KVORUM_RAFT_SECRET_FILE", file.c_str(), 1);
    EXPECT_THAT(error_of_start({}), HasSubstr(cause));
    unsetenv("KVORUM_RAFT_SECRET_FILE");
  }
  EXPECT_THAT(only_error_of("#\0\n\0"s), HasSubstr("UTF-16"));
}

TEST(Yaml, SaysWhatToDoWithAnotherFormatAndDoesNotShowIt) {
  for (const char* text :
       {"# Note: a comment\r\nPORT 7000\r\nmasterauth hidden\r\n", "requirepass=hidden\nport=1"}) {
    EXPECT_THAT(only_error_of(text),
                AllOf(HasSubstr("'name: value'"), HasSubstr("'kvorum f' starts"),
                      Not(HasSubstr("hidden"))));
  }
}

TEST(Yaml, CallsATabATab) {
  for (const char* indent : {"\t", "  \t", "\t  "}) {
    EXPECT_EQ(only_error_of(fmt::format("server:\n  port: 1\n{}databases: 2\n", indent)),
              "f:3: this line is indented with a tab; YAML needs spaces");
  }
}

TEST(Yaml, RefusesWhatWasPastedWithIt) {
  for (const char* text : {"```yaml\nserver:\n  port: 1\n```\n", "server:\n\u00a0\u00a0port: 1\n",
                           "server:\n  port:\u00a01\n"}) {
    EXPECT_FALSE(load_yaml(text, "f")) << text;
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

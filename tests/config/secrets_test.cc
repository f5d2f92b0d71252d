// A secret is taken as it was typed, or refused without being shown.
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <string>
#include <vector>

#include "config/load.h"
#include "config/rewrite.h"
#include "tests/base/temp_folder.h"

namespace kvorum::config {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

std::vector<const Option*> secret_options() {
  std::vector<const Option*> found;
  for (const Option& option : options()) {
    if (option.in_file() && option.value.is_secret) found.push_back(&option);
  }
  return found;
}

std::string file_with(const Option& option, std::string_view typed) {
  return fmt::format("# caf\xc3\xa9\n{}:\n  {}: {}\nlog:\n  level: info\n", option.section(),
                     option.name(), typed);
}

// The secret in double quotes, or the errors.
std::string outcome_of(const Option& option, const std::string& text) {
  const auto loaded = load_yaml(text, "f.yaml");
  return loaded ? option.value.file_text(loaded->config)
                : fmt::format("refused: {}", fmt::join(loaded.error(), "; "));
}

Startup start_with(std::vector<const char*> arguments) {
  arguments.insert(arguments.begin(), "kvorum");
  return start_up(static_cast<int>(arguments.size()), arguments.data(), "1");
}

TEST(Secrets, ThatYamlWouldChangeAreRefusedWithAdvice) {
  ASSERT_GE(secret_options().size(), 4U);
  for (const Option* option : secret_options()) {
    for (const char* typed : {"!winter",
                              "!winter 26",
                              "! winter",
                              "!",
                              "!!winter",
                              "!!str",
                              "!!binary winter",
                              "!<winter>",
                              "&winter",
                              "&winter 26",
                              "&unused 'winter'",
                              "'winter\n    26'",
                              "*winter",
                              "#winter",
                              "winter #26",
                              "~",
                              "null",
                              "",
                              "[winter]",
                              "[winter",
                              "{winter}",
                              "{winter",
                              "|",
                              ">",
                              ">-",
                              "|2",
                              ">winter",
                              ">#winter",
                              "\"winter",
                              "'winter",
                              "\"winter\"#26",
                              "'winter'26",
                              "\"winter\\q\"",
                              "winter: 26",
                              "winter:",
                              "- winter",
                              "@winter",
                              "`winter",
                              ",winter"}) {
      const std::string outcome = outcome_of(*option, file_with(*option, typed));
      EXPECT_THAT(outcome, HasSubstr("between single quotes")) << option->path << ": " << typed;
      EXPECT_THAT(outcome, Not(HasSubstr("winter"))) << typed;
    }
  }
}

TEST(Secrets, InOrdinaryYamlKeepTheirMeaning) {
  const std::pair<const char*, const char*> cases[] = {{"0123", "0123"},
                                                       {"1e3", "1e3"},
                                                       {"no", "no"},
                                                       {"a#b!&*", "a#b!&*"},
                                                       {"a b", "a b"},
                                                       {"a\\n", "a\\n"},
                                                       {"a,b]", "a,b]"},
                                                       {"${A}", "${A}"},
                                                       {"a # why", "a"},
                                                       {"a  #why", "a"},
                                                       {"a #the reason", "a"},
                                                       {"a \r", "a"},
                                                       {"'!a #b' #why", "!a #b"},
                                                       {"'a''b'", "a'b"},
                                                       {R"("a\\b\"\x09")", "a\\b\"\t"},
                                                       {"\"\"", ""},
                                                       {"''", ""},
                                                       {"!!str 123", "123"},

                                                       {"|-\n    !a", "!a"},
                                                       {">-\n    a\n    b", "a b"},
                                                       {"\n    a", "a"},

                                                       {"\xc3\xa9", "\xc3\xa9"}};
  for (const Option* option : secret_options()) {
    for (const auto& [typed, meant] : cases) {
      EXPECT_EQ(outcome_of(*option, file_with(*option, typed)), quote(meant)) << typed;
    }
  }
  const Option& password = *find_path("server.requirepass");
  for (const char* text :
       {"dns:\n  password: &both a\nserver:\n  requirepass: *both\n",
        "server: {requirepass: a, port: 1}", "server: { requirepass: a }",
        R"({"server":{"requirepass":"a"}})", "\xef\xbb\xbfserver.requirepass: a"}) {
    EXPECT_EQ(outcome_of(password, text), "\"a\"") << text;
  }
}

TEST(Secrets, OfAnyThreeCharactersAreNeverChangedSilently) {
  constexpr std::string_view kCharacters = "a !&*#|>-?:,[{}%~\\";
  for (const char first : kCharacters) {
    for (const char second : kCharacters) {
      for (const char third : kCharacters) {
        const std::string typed{first, second, third};
        if (first == ' ' || third == ' ') continue;
        const auto loaded = load_yaml("server:\n  requirepass: " + typed + "\n", "f.yaml");
        EXPECT_TRUE(!loaded || loaded->config.server.requirepass == typed) << typed;
      }
    }
  }
}

TEST(Secrets, WithAccidentalControlCharactersOnlyWorkBetweenMembers) {
  for (const char* typed : {"|\n    a", R"("a\n")"}) {
    for (const Option* option : secret_options()) {
      const auto loaded = load_yaml(file_with(*option, typed), "f.yaml");
      ASSERT_EQ(loaded.has_value(), option->path == "raft.secret") << typed;
      if (!loaded) continue;
      EXPECT_EQ(loaded->config.raft.secret, "a\n");
      EXPECT_EQ(loaded->warnings.size(), 1U);
    }
  }
}

TEST(Secrets, AreNotShownInOtherErrors) {
  const Option& option = *find_path("server.requirepass");
  for (const char* text :
       {"server:\n  requirepass:winter\n", "requirepass winter\n",
        "server: {requirepass: a,winter}", "server:\n  requirepass: \"winter\\x00\"\n",
        "server.requirepass: winter\nserver:\n  requirepass: ''\n"}) {
    EXPECT_THAT(outcome_of(option, text), HasSubstr("refused: ")) << text;
    EXPECT_THAT(outcome_of(option, text), Not(HasSubstr("winter"))) << text;
  }
}

TEST(Secrets, AreNotSwallowedByACommentThatEndsWithCarriageReturn) {
  EXPECT_THAT(outcome_of(*find_path("server.requirepass"), "# a\rserver:\r  requirepass: b\r"),
              HasSubstr("a line ends with CR alone"));
}

TEST(Secrets, ThatAreNotReadLiterallyGiveAWarning) {
  const Option& option = *find_path("server.requirepass");
  for (const char* typed : {R"("a\_b")", "!!str a #b", ">-\n    a\n    b", "a\n    b", "a # b"}) {
    const auto loaded = load_yaml(file_with(option, typed), "f.yaml");
    ASSERT_TRUE(loaded) << typed;
    EXPECT_EQ(loaded->warnings.size(), 1U) << typed;
  }
  for (const char* typed : {"a#b", "'a''b' # c", R"("a\\b")"}) {
    EXPECT_TRUE(load_yaml(file_with(option, typed), "f.yaml").value().warnings.empty()) << typed;
  }
}

TEST(Secrets, OfAnyBytesSurviveFlagsAndRewrites) {
  std::vector<std::string> secrets = {"{}", "[]",    "[a,b]", "%%",  "++",
                                      "--", "\"a\"", "a\\n",  "a #b"};
  for (int byte = 1; byte < 256; byte += byte < 128 ? 1 : 16) {
    secrets.emplace_back(2, static_cast<char>(byte));
  }
  const Option* const option = find_path("server.requirepass");
  for (const std::string& secret : secrets) {
    const Config config = start_with({"--requirepass", secret.c_str()}).config;
    EXPECT_EQ(config.server.requirepass, secret);
    const Result<std::string> text = edit_yaml(file_with(*option, "x"), "f", {&option, 1}, config);
    ASSERT_TRUE(text) << text.error().message;
    EXPECT_EQ(outcome_of(*option, *text), quote(secret));
  }
  const Startup split = start_with({"--requirepass", "cold", "winter"});
  EXPECT_THAT(split.errors, HasSubstr("between single quotes"));
  EXPECT_THAT(split.errors, Not(HasSubstr("winter")));
}

TEST(Secrets, InTheFileAreNotRemovedSilently) {
  TempFolder folder;
  folder.write("f.yaml", "server:\n  requirepass: a # b\n");
  const std::string file = folder.path("f.yaml");
  const Startup commented = start_with({"--config", file.c_str()});
  EXPECT_TRUE(commented.run);
  EXPECT_THAT(commented.errors, HasSubstr("ends before the #"));
  EXPECT_THAT(start_with({"--config", file.c_str(), "--requirepass", ""}).errors,
              HasSubstr("removes the secret"));
  setenv("KVORUM_SERVER_REQUIREPASS", "", 1);
  const Startup emptied = start_with({"--config", file.c_str()});
  EXPECT_TRUE(start_with({}).run);
  EXPECT_THAT(start_with({}).errors, HasSubstr("is empty, so it sets no server.requirepass"));
  EXPECT_THAT(start_with({"--raft.secret", ""}).errors, HasSubstr("sets no secret"));
  setenv("KVORUM_SERVER_REQUIREPASS", "winter\r", 1);
  EXPECT_EQ(start_with({}).config.server.requirepass, "winter");
  unsetenv("KVORUM_SERVER_REQUIREPASS");
  EXPECT_FALSE(emptied.run);
  EXPECT_THAT(emptied.errors, HasSubstr("KVORUM_SERVER_REQUIREPASS is empty"));
}

}  // namespace
}  // namespace kvorum::config

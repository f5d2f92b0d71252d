#include "server/settings/configured_users.h"

#include <algorithm>

#include "base/file_text.h"
#include "base/letter_case.h"
#include "command/acl/user.h"
#include "config/read_file.h"
#include "config/value.h"

namespace kvorum::server {

namespace {

Result<std::string> read_users_file(const std::string& path) {
  Result<std::string> text = config::read_text_file(path);
  if (!text) return fail("acl.file: {}", text.error().message);
  return text;
}

// That file has no quotes, so a password with spaces becomes its hash.
Result<std::string> as_users_file(const std::vector<std::vector<std::string>>& users) {
  std::string text;
  for (const std::vector<std::string>& words : users) {
    command::acl::Rules rules = command::acl::without_passwords({words.begin() + 1, words.end()});
    rules.insert(rules.begin(), words.front());
    const auto would_split = [](const std::string& rule) {
      return rule.find_first_of(rule.starts_with('(') ? "\r\n" : kBlanks) != std::string::npos;
    };
    if (words.front().empty() || std::ranges::any_of(rules, would_split)) {
      return fail("`user` needs a name and each rule as an argument of its own");
    }
    text += fmt::format("user {}\n", fmt::join(rules, " "));
  }
  return text;
}

// Redis' `acl-pubsub-default allchannels`, for the users that have no rule for channels.
std::string with_all_channels(std::string_view lines) {
  std::string text;
  while (!lines.empty()) {
    const std::string_view line = without_blanks(take_line(lines));
    const std::vector<std::string> words = config::split_words(lower_case(line));
    const bool has_rule = std::ranges::any_of(words, [](const std::string& word) {
      return word.starts_with('&') || word == "resetchannels";
    });
    text.append(line).append(words.size() < 2 || has_rule ? "\n" : " allchannels\n");
  }
  return text;
}

}  // namespace

Result<command::acl::StoredUsers> read_configured_users(const Config& config,
                                                        const command::CommandTable& table) {
  command::acl::StoredUsers stored;
  const std::string& path = config.acl.file;
  if (path.empty() && config.redis.users.empty()) return stored;
  const Result<std::string> text =
      path.empty() ? as_users_file(config.redis.users) : read_users_file(path);
  if (!text) return tl::unexpected(text.error());
  const auto users = command::acl::parse_users(
      config.redis.users_get_all_channels ? with_all_channels(*text) : *text, table);
  if (!users && ends_lines_with_cr(*text)) {
    return fail("{} ends its lines with CR; save it with LF or CRLF", path);
  }
  if (!users && path.empty()) return fail("`user` number {}", users.error().message);
  if (!users) return fail("{}:{}", path, users.error().message);
  for (const command::acl::User& user : *users) stored[user.name] = command::acl::encode(user);
  return stored;
}

}  // namespace kvorum::server

#include "command/acl/user.h"

#include <openssl/crypto.h>
#include <openssl/sha.h>

#include <algorithm>
#include <set>

#include "base/bytes.h"
#include "base/file_text.h"
#include "base/letter_case.h"
#include "base/split.h"
#include "command/acl/foreign_rules.h"

namespace kvorum::command::acl {
namespace {

void append_rule(std::string& text, std::string_view rule) {
  if (!text.empty() && !rule.empty()) text.push_back(' ');
  text.append(rule);
}

std::string text_of(const Selector& selector) {
  std::string text = selector.key_rules();
  if (!selector.channels.all) append_rule(text, "resetchannels");
  append_rule(text, selector.channel_rules());
  // Without `alldbs`, older versions can read the user.
  if (selector.databases) {
    append_rule(text, selector.databases->empty() ? "resetdbs" : selector.database_rule());
  }
  append_rule(text, selector.command_rules());
  return text;
}

// The file has no quoting, so a space ends a password. The message must not show the rest.
Status check_passwords(Args rules, const CommandTable& known) {
  for (size_t i = 0; i < rules.size(); ++i) {
    if (!rules[i].starts_with('>')) continue;
    const bool split = i + 1 < rules.size() && !rules[i + 1].starts_with('(') &&
                       !rules[i + 1].starts_with('<') && !rules[i + 1].starts_with('+') &&
                       !user_of_file("any", {std::string(rules[i + 1])}, known);
    if (rules[i].size() > 1 && !split) continue;
    return fail(
        "ERR a password is empty, or the word after it is no rule. Write a password with spaces as "
        "# and its SHA-256; quotes would be part of it");
  }
  return ok();
}

Result<User> parse_user_line(Args words, const CommandTable& known) {
  if (words.size() < 2 || lower_case(words[0]) != "user")
    return fail("ERR a line begins with: user <name>");
  if (Status s = check_passwords(words.subspan(2), known); !s) return tl::unexpected(s.error());
  return join_selectors(words.subspan(2)).and_then([&](const Rules& rules) {
    return user_of_file(words[1], rules, known);
  });
}

}  // namespace

bool Patterns::allow(std::string_view name, uint8_t access) const {
  return all || std::ranges::any_of(some, [&](const Pattern& pattern) {
           return (pattern.access & access) == access && pattern.glob->matches(name);
         });
}

bool Patterns::contain(std::string_view text, uint8_t access) const {
  return all || std::ranges::any_of(some, [&](const Pattern& pattern) {
           return (pattern.access & access) == access &&
                  (pattern.text == text || pattern.text == "*");
         });
}

std::string Selector::command_rules() const {
  std::string text = all_commands ? "+@all" : "-@all";
  for (const std::string& rule : commands) append_rule(text, rule);
  return text;
}

std::string Selector::key_rules() const {
  constexpr const char* kPrefixes[] = {"", "%R~", "%W~", "~"};
  std::string text = keys.all ? "~*" : "";
  for (const Pattern& pattern : keys.some)
    append_rule(text, kPrefixes[pattern.access] + pattern.text);
  return text;
}

std::string Selector::channel_rules() const {
  std::string text = channels.all ? "&*" : "";
  for (const Pattern& pattern : channels.some) append_rule(text, "&" + pattern.text);
  return text;
}

std::string Selector::database_rule() const {
  if (!databases) return "alldbs";
  return databases->empty() ? "" : fmt::format("db={}", fmt::join(*databases, ","));
}

bool User::accepts(std::string_view password) const {
  const std::string given = hash_password(password);
  bool right = any_password;
  for (const std::string& hash : password_hashes) {
    right |= CRYPTO_memcmp(hash.data(), given.data(), given.size()) == 0;
  }
  return enabled && right;
}

bool User::is_unrestricted() const {
  const Selector& first = selectors.front();
  return first.all_commands && first.commands.empty() && first.keys.all && first.channels.all &&
         !first.databases;
}

bool User::limits_databases() const {
  return std::ranges::any_of(selectors,
                             [](const Selector& each) { return each.databases.has_value(); });
}

Rules User::flags() const {
  Rules rules{enabled ? "on" : "off"};
  if (any_password) rules.emplace_back("nopass");
  rules.emplace_back(sanitizes ? "sanitize-payload" : "skip-sanitize-payload");
  return rules;
}

Rules User::rules() const {
  Rules rules = flags();
  for (const std::string& hash : password_hashes) rules.push_back("#" + hash);
  const std::string first = text_of(selectors.front());
  for (std::string_view rule : split(first, ' ')) rules.emplace_back(rule);
  for (size_t i = 1; i < selectors.size(); ++i)
    rules.push_back(fmt::format("({})", text_of(selectors[i])));
  return rules;
}

User open_user() {
  return *changed_by({.name = std::string(kDefaultUser)}, {"on", "nopass", "~*", "&*", "+@all"},
                     nullptr);
}

std::string hash_password(std::string_view password) {
  unsigned char hash[SHA256_DIGEST_LENGTH];
  SHA256(reinterpret_cast<const unsigned char*>(password.data()), password.size(), hash);
  return fmt::format("{:02x}", fmt::join(hash, ""));
}

std::string encode(const User& user) {
  std::string bytes;
  ByteWriter writer(bytes);
  writer.string(user.name);
  writer.varint(user.created);
  for (const std::string& rule : user.rules()) writer.string(rule);
  return bytes;
}

User decode_user(std::string_view bytes) {
  ByteReader reader(bytes);
  User nobody{.name = std::string(reader.string()), .created = reader.varint()};
  Rules rules;
  while (reader.ok() && !reader.done()) rules.emplace_back(reader.string());
  return reader.ok() ? changed_by(nobody, rules, nullptr).value_or(nobody) : nobody;
}

std::string line_of(const User& user) {
  return fmt::format("user {} {}", user.name, fmt::join(user.rules(), " "));
}

Result<std::vector<User>> parse_users(std::string_view lines, const CommandTable& known) {
  lines = without_byte_order_mark(lines);
  std::vector<User> users;
  std::set<std::string, std::less<>> names;
  for (size_t number = 1; !lines.empty(); ++number) {
    const std::vector<std::string_view> words = split(take_line(lines), " \t\r");
    if (words.empty() || words[0].starts_with('#')) continue;
    Result<User> user = parse_user_line(words, known);
    if (!user) return fail("{}: {}", number, user.error().message.substr(sizeof("ERR")));
    if (!names.insert(user->name).second)
      return fail("{}: Duplicate user '{}'", number, user->name);
    users.push_back(std::move(*user));
  }
  if (!names.contains(kDefaultUser)) users.push_back(open_user());
  return users;
}

}  // namespace kvorum::command::acl

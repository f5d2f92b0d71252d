// User: passwords and permissions, and the rules of ACL SETUSER that describe them. Rules for
// commands stay text, so a user is stored in the same way whichever commands a version has.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/glob.h"
#include "base/result.h"
#include "command/table.h"

namespace kvorum::command::acl {

inline constexpr std::string_view kDefaultUser = "default";

enum Access : uint8_t { kMayRead = 1, kMayWrite = 2, kMayBoth = 3 };

struct Pattern {
  std::string text;
  uint8_t access = kMayBoth;
  std::shared_ptr<const Glob> glob;
};

struct Patterns {
  bool all = false;
  std::vector<Pattern> some;

  // Whether one pattern grants all of `access`.
  bool allow(std::string_view name, uint8_t access) const;
  bool contain(std::string_view pattern, uint8_t access) const;
};

// A command is allowed if one selector allows it, with all its databases, keys and channels.
struct Selector {
  bool all_commands = false;
  std::vector<std::string> commands;  // exceptions such as "+get", "-@admin"; the last match counts
  Patterns keys;
  Patterns channels;
  std::optional<std::set<uint32_t>> databases;  // nullopt: all

  bool allows_database(uint32_t number) const { return !databases || databases->contains(number); }
  std::string command_rules() const;
  std::string key_rules() const;
  std::string channel_rules() const;
  std::string database_rule() const;  // empty if it allows none
};

using Rules = std::vector<std::string>;

struct User {
  std::string name = {};
  uint64_t created = 0;  // a log index; tells it from an earlier user of the same name
  bool enabled = false;
  bool any_password = false;
  bool sanitizes = true;  // only shown: RESTORE always checks its payload
  std::vector<std::string> password_hashes = {};
  std::vector<Selector> selectors = std::vector<Selector>(1);  // the first has no parentheses

  // Takes the same time wherever the password differs.
  bool accepts(std::string_view password) const;
  bool is_unrestricted() const;
  bool limits_databases() const;
  Rules flags() const;
  // They turn a new user into this one.
  Rules rules() const;
};

// The default user as long as nobody has changed it.
User open_user();

// SHA-256, in hexadecimal digits.
std::string hash_password(std::string_view password);

// Joins the words of each selector. Errors, here and below, are replies.
Result<Rules> join_selectors(Args words);
// With `known`, unknown commands and categories are errors.
Result<User> changed_by(User user, const Rules& rules, const CommandTable* known);
// Whether the rule is about databases, or is a selector with such a rule.
bool names_databases(std::string_view rule);
// The same rules with hashes instead of passwords.
Rules without_passwords(Rules rules);

//   user = name:string created:varint rule:string*
std::string encode(const User& user);
// Without permissions if the bytes are malformed.
User decode_user(std::string_view bytes);

// A line of ACL LIST and of the file of users.
std::string line_of(const User& user);
// The result always has a default user. An error begins with the number of its line.
Result<std::vector<User>> parse_users(std::string_view lines, const CommandTable& known);

}  // namespace kvorum::command::acl

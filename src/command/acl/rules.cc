// How rules change a user.

#include <algorithm>

#include "base/letter_case.h"
#include "base/parse_number.h"
#include "base/split.h"
#include "command/acl/user.h"
#include "command/introspection/categories.h"

namespace kvorum::command::acl {
namespace {

// Every command of a user is compared with these, and every script in the log contains them.
constexpr size_t kRulesMax = 1024;
constexpr size_t kUserBytesMax = 32 << 10;

// Empty if a rule is valid.
using Fault = std::string_view;
constexpr Fault kBadSyntax = "Syntax error";
constexpr Fault kUnknownName = "Unknown command or category name in ACL";

bool has_spaces(std::string_view text) {
  return text.find_first_of(std::string_view(" \t\n\v\f\r\0", 7)) != std::string_view::npos;
}

Fault add_pattern(Patterns& patterns, std::string_view text, uint8_t access) {
  if (has_spaces(text)) return kBadSyntax;
  auto same = std::ranges::find(patterns.some, text, &Pattern::text);
  if (same == patterns.some.end()) {
    same = patterns.some.insert(same, {std::string(text), access, std::make_shared<Glob>(text)});
  }
  same->access |= access;
  if (text == "*" && same->access == kMayBoth) patterns = {true, {}};
  return {};
}

Fault add_key_pattern(Patterns& keys, std::string_view rule) {
  if (keys.all) {
    return "Adding a pattern after the * pattern (or the 'allkeys' flag) is not valid and does not "
           "have any effect. Try 'resetkeys' to start with an empty list of patterns";
  }
  const size_t tilde = rule.find('~');
  if (tilde == 0) return add_pattern(keys, rule.substr(1), kMayBoth);
  if (tilde == 1 || tilde == std::string_view::npos) return kBadSyntax;
  uint8_t access = 0;
  for (const char letter : lower_case(rule.substr(1, tilde - 1))) {
    if (letter != 'r' && letter != 'w') return kBadSyntax;
    access |= letter == 'r' ? kMayRead : kMayWrite;
  }
  return add_pattern(keys, rule.substr(tilde + 1), access);
}

Fault add_channel_pattern(Patterns& channels, std::string_view rule) {
  if (!channels.all) return add_pattern(channels, rule.substr(1), kMayBoth);
  return "Adding a pattern after the * pattern (or the 'allchannels' flag) is not valid and does "
         "not have any effect. Try 'resetchannels' to start with an empty list of channels";
}

// Users that were written for Redis often mention these.
bool exists_only_in_redis(std::string_view name) {
  constexpr std::string_view kNames[] = {
      "asking",         "failover", "module",  "pfdebug",   "pfselftest",  "replicaof",
      "restore-asking", "slaveof",  "hotkeys", "trimslots", "xidmprecord", "clusterscan"};
  return std::ranges::find(kNames, name.substr(0, name.find('|'))) != std::end(kNames) ||
         name.starts_with("cluster|") || name == "script|debug" || name == "memory|malloc-stats" ||
         name == "client|import-source";
}

Fault check_command_rule(std::string_view rule, const CommandTable& known) {
  const std::string_view name = rule.substr(1);
  if (name.starts_with('@')) return is_category(name) ? Fault() : kUnknownName;
  if (known.find_name(name) != nullptr || exists_only_in_redis(name)) return {};
  // Otherwise it may allow a command with a certain first argument.
  const size_t bar = name.rfind('|');
  const CommandSpec* parent = known.find_name(name.substr(0, bar));
  if (parent == nullptr || rule.front() == '-') return kUnknownName;
  if (name.find('|') != bar) return "Allowing first-arg of a subcommand is not supported";
  if (bar + 1 == name.size()) return kBadSyntax;
  // In Redis, DEBUG has no subcommands, so any first argument may be named.
  return known.subcommands(*parent).empty() || parent->name == "debug" ? Fault() : kUnknownName;
}

Fault add_command_rule(Selector& selector, const std::string& rule, const CommandTable* known) {
  if (has_spaces(rule)) return kUnknownName;
  const Fault fault = known != nullptr ? check_command_rule(rule, *known) : Fault();
  if (!fault.empty()) return fault;
  const std::string_view name = std::string_view(rule).substr(1);
  std::erase_if(selector.commands, [name](std::string_view earlier) {
    earlier.remove_prefix(1);
    return earlier == name || earlier.substr(0, earlier.find('|')) == name;
  });
  selector.commands.push_back(rule);
  return {};
}

bool is_database_rule(std::string_view word) {
  return word == "alldbs" || word == "resetdbs" || word.starts_with("db=");
}

// Each rule replaces the earlier ones. As in Valkey, a database need not exist.
Fault set_databases(Selector& selector, std::string_view word) {
  selector.databases.reset();
  if (word == "alldbs") return {};
  std::set<uint32_t>& databases = selector.databases.emplace();
  for (size_t before = word.find('='); before != std::string_view::npos; before = word.find(',')) {
    word.remove_prefix(before + 1);
    std::string_view digits = word.substr(0, word.find(','));
    if (digits.starts_with('+') || digits.starts_with('-')) digits.remove_prefix(1);
    const std::optional<uint64_t> number = parse_number<uint64_t>(digits);
    if (!number) return kBadSyntax;
    if (word.starts_with('-') || *number > INT32_MAX)
      return "The provided database ID is out of range";
    databases.insert(static_cast<uint32_t>(*number));
  }
  return {};
}

Fault change_selector(Selector& selector, std::string_view rule, const CommandTable* known) {
  const std::string word = lower_case(rule);
  if (word == "allkeys" || word == "~*" || word == "resetkeys") {
    selector.keys = {word != "resetkeys", {}};
  } else if (word == "allchannels" || word == "&*" || word == "resetchannels") {
    selector.channels = {word != "resetchannels", {}};
  } else if (word == "allcommands" || word == "+@all" || word == "nocommands" || word == "-@all") {
    selector.all_commands = word == "allcommands" || word == "+@all";
    selector.commands.clear();
  } else if (is_database_rule(word)) {
    return set_databases(selector, word);
  } else if (rule.front() == '~' || rule.front() == '%') {
    return add_key_pattern(selector.keys, rule);
  } else if (rule.front() == '&') {
    return add_channel_pattern(selector.channels, rule);
  } else if (rule.front() == '+' || rule.front() == '-') {
    return add_command_rule(selector, word, known);
  } else {
    return kBadSyntax;
  }
  return {};
}

Fault add_selector(User& user, std::string_view rules, const CommandTable* known) {
  Selector& selector = user.selectors.emplace_back();
  for (std::string_view rule : split(rules, ' ')) {
    if (const Fault fault = change_selector(selector, rule, known); !fault.empty()) return fault;
  }
  return {};
}

Fault change_password(User& user, bool adds, std::string_view hash) {
  if (hash.size() != 64 || hash.find_first_not_of("0123456789abcdef") != std::string_view::npos) {
    return "The password hash must be exactly 64 characters and contain only lowercase hexadecimal "
           "characters";
  }
  std::vector<std::string>& hashes = user.password_hashes;
  if (adds) {
    if (std::ranges::find(hashes, hash) == hashes.end()) hashes.emplace_back(hash);
    user.any_password = false;
  } else if (std::erase(hashes, hash) == 0) {
    return "The password you are trying to remove from the user does not exist";
  }
  return {};
}

Fault change_user(User& user, std::string_view rule, const CommandTable* known) {
  if (rule.empty()) return {};
  const char sign = rule.front();
  if (sign == '>' || sign == '<')
    return change_password(user, sign == '>', hash_password(rule.substr(1)));
  if (sign == '#' || sign == '!') return change_password(user, sign == '#', rule.substr(1));
  if (sign == '(' && rule.back() == ')')
    return add_selector(user, rule.substr(1, rule.size() - 2), known);
  const std::string word = lower_case(rule);
  if (word == "on" || word == "off") {
    user.enabled = word == "on";
  } else if (word == "nopass" || word == "resetpass") {
    user.any_password = word == "nopass";
    user.password_hashes.clear();
  } else if (word == "sanitize-payload" || word == "skip-sanitize-payload") {
    user.sanitizes = word == "sanitize-payload";
  } else if (word == "clearselectors") {
    user.selectors.resize(1);
  } else if (word == "reset") {
    user = {.name = user.name, .created = user.created};
  } else {
    return change_selector(user.selectors.front(), rule, known);
  }
  return {};
}

Status check_size(std::string_view name, const Rules& rules) {
  size_t bytes = name.size();
  size_t count = 0;
  for (const std::string& rule : rules) {
    bytes += rule.size();
    count += 1 + static_cast<size_t>(std::ranges::count(rule, ' '));
  }
  if (bytes <= kUserBytesMax && count <= kRulesMax) return ok();
  return fail("ERR a user may have {} rules and {} bytes: use wildcards and categories", kRulesMax,
              kUserBytesMax);
}

}  // namespace

Result<Rules> join_selectors(Args words) {
  Rules rules;
  for (size_t i = 0; i < words.size(); ++i) {
    const std::string_view first = words[i];
    std::string& rule = rules.emplace_back(first);
    while (rule.starts_with('(') && !rule.ends_with(')')) {
      if (++i == words.size())
        return fail("ERR Unmatched parenthesis in acl selector starting at '{}'.", first);
      rule.append(" ").append(words[i]);
    }
  }
  return rules;
}

Result<User> changed_by(User user, const Rules& rules, const CommandTable* known) {
  if (has_spaces(user.name)) return fail("ERR Usernames can't contain spaces or null characters");
  if (user.name.empty()) return fail("ERR Usernames can't be empty");
  if (Status fits = check_size(user.name, rules); !fits) return tl::unexpected(fits.error());
  for (const std::string& rule : rules) {
    const Fault fault = change_user(user, rule, known);
    if (!fault.empty()) return fail("ERR Error in ACL SETUSER modifier '{}': {}", rule, fault);
  }
  if (Status fits = check_size(user.name, user.rules()); !fits) return tl::unexpected(fits.error());
  return user;
}

bool names_databases(std::string_view rule) {
  const bool is_selector = rule.starts_with('(') && rule.ends_with(')');
  const std::string words = lower_case(is_selector ? rule.substr(1, rule.size() - 2) : rule);
  return std::ranges::any_of(split(words, ' '), is_database_rule);
}

Rules without_passwords(Rules rules) {
  for (std::string& rule : rules) {
    if (!rule.starts_with('>') && !rule.starts_with('<')) continue;
    rule = fmt::format("{}{}", rule.front() == '>' ? '#' : '!', hash_password(rule.substr(1)));
  }
  return rules;
}

}  // namespace kvorum::command::acl

// The syntax of redis.conf and of the command line of redis-server. Both consist of directives.
// redis_reading.h gives them their meaning.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "config/options.h"

namespace kvorum::config {

struct Directive {
  std::string name;  // in lower case
  std::vector<std::string> values = {};
  std::string place = {};  // stands before the name in messages: "redis.conf:3: ", or "--"

  // The values, separated by spaces.
  std::string text() const;
};

// An error begins with `file_name`, and shows no value.
Result<std::vector<Directive>> parse_redis_conf(std::string_view text, std::string_view file_name);

// Returns `text` with one line at its end for each option in `changed`, instead of earlier ones.
Result<std::string> edit_redis_conf(std::string_view text, std::string_view file_name,
                                    std::span<const Option* const> changed, const Config& config);

// The values of `user` directives: each a name and its rules.
using UserLines = decltype(Config::Redis::users);

// Returns `text` with lines for `users` instead of its `user` lines, and updates `configured`. A
// configured user that `text` lacks gets no line, because a flag or an included file has one.
std::string edit_user_lines(std::string_view text, const UserLines& users, UserLines& configured);

// Whether the program has the name of Redis' or Valkey's server.
bool is_named_like_redis(std::string_view program);

// The command line of a node, divided by the syntax that each part has.
struct CommandLine {
  std::vector<std::string> own;  // kvorum's flags, and whatever is unknown
  std::string redis_conf;        // "-" is the standard input
  std::vector<Directive> directives;
  // It is meant for Redis: see docs/guides/replace-redis.md. No released version accepts such a
  // line.
  bool replaces_redis = false;
};
// The program's name comes first.
CommandLine divide_command_line(std::span<const char* const> arguments);

// Whether one of kvorum's own flags takes no value.
bool is_switch(std::string_view flag);

}  // namespace kvorum::config

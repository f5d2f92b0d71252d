// The table of options. Each row contains everything about one option. The file, the flags, --help,
// the documented kvorum.yaml, redis.conf and CONFIG GET/SET/REWRITE are derived from it. To add an
// option, add a member to Config and a row here.
#pragma once

#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "config/value.h"

namespace kvorum::config {

enum class Change : uint8_t {
  kAtStart,    // only when the node starts
  kProtected,  // the same, for the options that Redis refuses with another error
  kToSame,     // the same, but CONFIG SET accepts the current value, because Redis can change it
  kAtRunTime,  // also with CONFIG SET
};

struct Directive;
struct RedisReading;

struct Option {
  // Path in the file, with sections and name joined by dots: "server.io_threads". Also the flag,
  // "--server.io-threads". Empty for options that exist only in CONFIG.
  std::string path;
  std::string config_name;  // Redis' name if Redis has the option, otherwise the path
  std::string flag;         // an additional short flag, without dashes; may be empty
  Change change = Change::kAtStart;
  Value value;
  std::string doc;  // full sentences; --help shows only the first
  bool has_effect = true;
  // For a line of redis.conf or a flag of Redis, if a start does more than set the value. CONFIG
  // SET does not call it. An error continues a sentence that begins with the name.
  Status (*read_directive)(RedisReading&, const Directive&) = nullptr;
  bool has_words = false;  // its directive may have several values
  // For redis.conf, Redis' flags and CONFIG SET, if Redis' values go beyond those of `value`.
  MaybeError (*read_value)(RedisReading&, const Option&, std::string_view text) = nullptr;

  bool in_file() const { return !path.empty(); }
  // "server.io-threads"
  std::string long_flag() const;
  // "server" and "io_threads"
  std::string section() const;
  std::string name() const;
};

// In the order of the file.
std::span<const Option> options();

// The section `watch` may also be written as `raft.watch`. The result is a part of `path`.
std::string_view usual_spelling(std::string_view path);

// Finds an option by its path, or by its CONFIG name in any case; nullptr if there is none.
const Option* find_path(std::string_view path);
const Option* find_config_name(std::string_view name);

// options(), followed by the rows that have no value, and that only a start accepts.
std::span<const Option> directive_options();
// Among those, by its CONFIG name in any case, or by its path.
const Option* find_directive(std::string_view name);

// Checks between options that are valid on their own. One sentence per error.
std::vector<std::string> validate(const Config& config);

using GivenOptions = std::set<const Option*>;

// All options with their documentation, in the format of the file. Options with their default value
// are comments, unless they were given. For a default Config, this is config/kvorum.yaml.
std::string yaml_document(const Config& config, const GivenOptions& given = {});

}  // namespace kvorum::config

// The directives of Redis for which a start does more than set a value.

#include <fmt/format.h>
#include <glob.h>

#include <algorithm>

#include "base/letter_case.h"
#include "config/option_rows.h"
#include "config/redis_reading.h"
#include "config/text.h"

namespace kvorum::config {

namespace {

// Files

// As in Redis, it must exist. A missing one is often a volume that is not mounted.
Status read_dir(RedisReading& reading, const Directive& directive) {
  std::error_code error;
  const auto folder = std::filesystem::canonical(reading.path_of(directive.text()), error);
  if (error || !std::filesystem::is_directory(folder, error)) {
    return fail("must be an existing folder, but is {}", quote(directive.text()));
  }
  reading.config.redis.dir = folder;
  return ok();
}

Status read_include(RedisReading& reading, const Directive& directive) {
  const std::string path = reading.path_of(directive.text());
  std::vector<std::string> files{path};
  if (directive.text().find_first_of("*?[") != std::string::npos) {
    glob_t found{};
    ::glob(path.c_str(), 0, nullptr, &found);
    files.assign(found.gl_pathv, found.gl_pathv + found.gl_pathc);
    globfree(&found);
  }
  for (const std::string& file : files) reading.read_conf(file);
  return ok();
}

// Redis leaves rotation to other programs, and the file may be a device.
Status read_logfile(RedisReading& reading, const Directive& directive) {
  const std::string path = directive.text();
  reading.config.log.rotate_bytes = 0;
  reading.config.log.follows_path = true;
  return reading.parse(directive, path == "/dev/stdout" || path == "/dev/stderr" ? "" : path);
}

// As in Redis, each line adds save points, and an empty one removes all.
Status read_save(RedisReading& reading, const Directive& directive) {
  const std::string earlier = reading.config.tuning_texts["save"];
  Status read = reading.parse(directive, directive.text());
  if (!read || earlier.empty() || directive.text().empty()) return read;
  return reading.parse(directive, earlier + " " + directive.text());
}

// Access

Status read_user(RedisReading& reading, const Directive& directive) {
  reading.config.redis.users.push_back(directive.values);
  return ok();
}

Status read_rename(RedisReading& reading, const Directive& directive) {
  const std::vector<std::string>& names = directive.values;
  if (names.size() != 2) return fail("needs a command and its new name, or \"\" to disable it");
  reading.config.redis.renamed.emplace_back(lower_case(names[0]), lower_case(names[1]));
  return ok();
}

// Refusals

Status refuse_module(RedisReading&, const Directive& directive) {
  if (directive.text().empty()) return ok();
  return fail("is refused: kvorum has no modules. Remove it if no program uses the module");
}

Status refuse_sentinel(RedisReading&, const Directive&) {
  return fail(
      "is refused. kvorum needs no Sentinel process: set sentinel.port and sentinel.master_name on "
      "each node, and point the clients at these ports");
}

// The table

constexpr std::pair<const char*, decltype(Option::read_directive)> kDirectives[] = {
    {"dir", read_dir},
    {"include", read_include},
    {"logfile", read_logfile},
    {"save", read_save},
    {"user", read_user},
    {"rename-command", read_rename},
    {"loadmodule", refuse_module},
    {"sentinel", refuse_sentinel},
};

constexpr std::string_view kWithWords =
    "save client-output-buffer-limit user rename-command sentinel replicaof slaveof loadmodule "
    "rdma-bind";
constexpr std::string_view kWithSecrets = "user rename-command";

// Adds a row without a value if there is none.
Option& row_named(Rows& rows, const std::string& name) {
  const auto found = std::ranges::find(rows, name, &Option::config_name);
  return found != rows.end() ? *found : add_setting(rows, name, kAtStart, {});
}

}  // namespace

void add_redis_options(Rows& rows) {
  // What Redis' tools request with CONFIG.
  row_named(rows, "dir").value.config_text = [](const Config& config) {
    return config.redis.dir.empty() ? config.node.data_dir : config.redis.dir;
  };
  for (const auto& [name, read] : kDirectives) row_named(rows, name).read_directive = read;
  for (const std::string& name : split_words(kWithWords)) row_named(rows, name).has_words = true;
  for (const std::string& name : split_words(kWithSecrets))
    row_named(rows, name).value.is_secret = true;
}

}  // namespace kvorum::config

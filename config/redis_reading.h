// RedisReading: applies the directives of a redis.conf, of Redis' flags or of one CONFIG SET to a
// Config, in order. Each directive is applied, or named as having no effect, or refused. One
// thread.
#pragma once

#include <filesystem>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "config/redis_conf.h"

namespace kvorum::config {

struct RedisReading {
  Config& config;
  std::vector<std::string>& errors;
  std::vector<std::string> warnings = {};
  std::set<std::string> without_effect = {};
  std::map<std::string, std::string> last_values = {};  // by the name of the directive
  int files_read = 0;
  bool open_by_default = false;  // protected mode is off, although no option says so

  // Before anything is read.
  void use_redis_defaults();
  void read_conf(const std::string& path);
  void read(const Directive& directive);
  // After kvorum's own flags: settles what depends on several options.
  void finish(bool has_data_dir);

  // For CONFIG SET, instead of the functions above.
  MaybeError change(const Option& option, std::string_view text);
  // After the last change: adds the warnings about what has no effect. finish() calls it too.
  void warn_of_ignored();

  // Sets the directive's option from `text`.
  Status parse(const Directive& directive, std::string_view text);
  // A relative path begins at the current `dir`.
  std::filesystem::path path_of(const std::string& path) const;
  // Empty if there was no such directive.
  std::string last(const std::string& name) const;
};

}  // namespace kvorum::config

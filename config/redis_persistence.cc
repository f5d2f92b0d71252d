#include "config/redis_persistence.h"

#include <algorithm>
#include <csignal>

#include "base/letter_case.h"
#include "config/value.h"

namespace kvorum::config {

namespace {

std::string given_text(const Config& config, const char* name) {
  const auto found = config.tuning_texts.find(name);
  return found == config.tuning_texts.end() ? std::string() : found->second;
}

}  // namespace

std::optional<std::vector<SavePoint>> parse_save_points(std::string_view text) {
  const std::vector<std::string> words = split_words(text);
  if (words.size() % 2 != 0) return std::nullopt;
  std::vector<SavePoint> points;
  for (size_t at = 0; at < words.size(); at += 2) {
    const int64_t seconds = parse_integer(words[at]).value_or(-1);
    const int64_t changes = parse_integer(words[at + 1]).value_or(-1);
    if (seconds < 0 || changes < 0) return std::nullopt;
    points.push_back({std::chrono::seconds(seconds), static_cast<uint64_t>(changes)});
  }
  return points;
}

std::vector<SavePoint> save_points_of(const Config& config) {
  return parse_save_points(given_text(config, "save")).value_or(std::vector<SavePoint>());
}

std::optional<bool> saves_at_signal(const Config& config, int signal) {
  const char* option = signal == SIGINT ? "shutdown-on-sigint" : "shutdown-on-sigterm";
  const std::vector<std::string> words = split_words(lower_case(given_text(config, option)));
  if (std::ranges::count(words, "save") > 0) return true;
  if (std::ranges::count(words, "nosave") > 0) return false;
  return std::nullopt;
}

std::filesystem::path dump_path(const Config::Redis& options) {
  return std::filesystem::path(options.dir) / options.dump_file;
}

std::filesystem::path manifest_path(const Config::Redis& options) {
  return std::filesystem::path(options.dir) / options.aof_folder / (options.aof_file + ".manifest");
}

bool may_exist(const std::filesystem::path& path) {
  std::error_code error;
  return path.has_filename() && std::filesystem::symlink_status(path, error).type() !=
                                    std::filesystem::file_type::not_found;
}

std::string file_that_redis_loads(const Config::Redis& options) {
  if (options.appendonly && may_exist(manifest_path(options))) return manifest_path(options);
  const std::filesystem::path file = options.appendonly
                                         ? std::filesystem::path(options.dir) / options.aof_file
                                         : dump_path(options);
  return may_exist(file) ? file.string() : std::string();
}

}  // namespace kvorum::config

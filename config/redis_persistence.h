// What Redis' options for persistence say: where its files are, and when it writes the dump.
#pragma once

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "config/config.h"

namespace kvorum::config {

inline constexpr std::string_view kDefaultSavePoints = "3600 1 300 100 60 10000";

// A dump is due once the last one is this old, and the data have had so many changes.
struct SavePoint {
  std::chrono::seconds age;
  uint64_t changes = 0;
};
// nullopt if `text` is no value of the option `save`.
std::optional<std::vector<SavePoint>> parse_save_points(std::string_view text);
std::vector<SavePoint> save_points_of(const Config& config);
// What shutdown-on-sigint or shutdown-on-sigterm asks for; nullopt: the save points decide.
std::optional<bool> saves_at_signal(const Config& config, int signal);

std::filesystem::path dump_path(const Config::Redis& options);
std::filesystem::path manifest_path(const Config::Redis& options);
// Also true if that is unknown, or a link is broken: a load must fail then.
bool may_exist(const std::filesystem::path& path);
// The dump, the manifest or the single append-only file. Empty if there is none.
std::string file_that_redis_loads(const Config::Redis& options);

}  // namespace kvorum::config

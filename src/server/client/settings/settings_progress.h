// SettingsProgress: what the cluster has heard from this run of the node. Shared by all loops.
#pragma once

#include <atomic>
#include <cstdint>
#include <mutex>

#include "command/settings/setting_table.h"

namespace kvorum::server {

struct SettingsProgress {
  // 1 plus the highest feature level at which the start was reported; 0 before the first report.
  std::atomic<uint32_t> reported{0};
  // A CONFIG SET below FeatureLevel::has_settings() is newer than the node's options.
  std::atomic<bool> has_early_change{false};

  // How often the node has saved or loaded its users, and how many of these were reported.
  std::atomic<uint64_t> saves{0};
  std::atomic<uint64_t> saves_reported{0};
  std::mutex mutex;         // held to read the users' file, and to change `saves` and `saved`
  command::Settings saved;  // the users that the file had after the last of them
};

}  // namespace kvorum::server

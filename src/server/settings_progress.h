// SettingsProgress: what the cluster has heard from this run of the node. Shared by all loops.
#pragma once

#include <atomic>
#include <cstdint>

#include "base/feature_level.h"

namespace kvorum::server {

// A start is reported again when a higher feature level gives it another form.
enum class ReportForm : uint8_t { kNone, kSeparateCommands, kOneCommand };

constexpr ReportForm report_form_of(FeatureLevel level) {
  return level.has_settings() ? ReportForm::kOneCommand : ReportForm::kSeparateCommands;
}

struct SettingsProgress {
  std::atomic<ReportForm> reported{ReportForm::kNone};
  // Then each member has had its own options, and only the separate commands keep the passwords of
  // all. Set before the loops start.
  bool began_below_floor = false;
  // A CONFIG SET below FeatureLevel::has_settings() is newer than the node's options.
  std::atomic<bool> has_legacy_change{false};
  std::atomic<uint64_t> saves{0};  // how often the node has saved or loaded its users
};

}  // namespace kvorum::server

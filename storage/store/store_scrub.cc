#include "storage/store/store_scrub.h"

#include <optional>

#include "base/damage.h"
#include "storage/store/frozen_files.h"
#include "storage/store/store_verify.h"

#if defined(KVORUM_SANITIZE) && !defined(KVORUM_SANITIZE_THREAD)
#include <sanitizer/lsan_interface.h>
#endif

namespace kvorum::storage {
namespace {

constexpr uint64_t kScrubCacheBytes = 8 << 20;

Status verify_frozen(FrozenFiles& files, const std::string& folder) {
#if defined(KVORUM_SANITIZE) && !defined(KVORUM_SANITIZE_THREAD)
  const __lsan::ScopedDisabler leaks;  // the engine loses a few pages when a verification fails
#endif
  const auto connection = files.connect({folder + "/.", kScrubCacheBytes});
  if (!connection) return tl::unexpected(connection.error());
  const Result<AppliedState> state = verify_tables(**connection, folder);
  return state ? ok() : tl::unexpected(state.error());
}

}  // namespace

ScrubResult scrub_result_of(const Error& error) {
  using enum ScrubResult::Verdict;
  return {reports_damage(error.message) ? kDamaged : kUnknown,
          std::string(without_advice(error.message))};
}

ScrubResult scrub_files(CheckpointFiles& files, const std::string& folder,
                        const ScrubOptions& options) {
  using enum ScrubResult::Verdict;
  if (options.bypasses_cache) files.bypass_cache();
  std::optional<ScrubResult> ended;
  FrozenFiles frozen;
  for (size_t i = 0; i < files.files().size(); ++i) {
    const BackupSource::File& file = files.files()[i];
    // The engine cannot be stopped within its metadata, or ours.
    const bool may_end =
        options.may_read && !file.name.starts_with("WiredTiger") && file.name != "meta.wt";
    frozen.add(file.name, file.bytes, [&, i, may_end](uint64_t offset, std::span<char> into) {
      if (may_end && !ended && !options.may_read(into.size()))
        ended = {kUnknown, "it was interrupted"};
      if (may_end && ended) return false;
      const Result<size_t> read = files.read(i, offset, into);
      if (!read) {
        ended = {kDamaged,
                 fmt::format("the store in {} is damaged: {}", folder, read.error().message)};
      }
      return read.has_value();
    });
  }
  const Status verified = verify_frozen(frozen, folder);
  return ended.value_or(verified ? ScrubResult() : scrub_result_of(verified.error()));
}

ScrubResult scrub_folder(const std::string& folder, const ScrubOptions& options) {
  const auto names = names_in(folder);
  if (!names) return scrub_result_of(names.error());
  CheckpointFiles files;
  for (const std::string& name : *names) {
    if (name == kBackupRecord && has_stale_backup_record(folder)) continue;
    if (Status added = files.add(folder, name); !added) return scrub_result_of(added.error());
  }
  return scrub_files(files, folder, options);
}

}  // namespace kvorum::storage

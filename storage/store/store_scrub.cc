#include "storage/store/store_scrub.h"

#include <functional>
#include <optional>

#include "base/damage.h"
#include "storage/store/frozen_files.h"
#include "storage/store/postponed_changes.h"
#include "storage/store/record_compression.h"
#include "storage/store/store_format.h"

#if defined(KVORUM_SANITIZE) && !defined(KVORUM_SANITIZE_THREAD)
#include <sanitizer/lsan_interface.h>
#endif

namespace kvorum::storage {
namespace {

constexpr uint64_t kScrubCacheBytes = 8 << 20;

// The rows of an index, in any order.
struct IndexSum {
  uint64_t rows = 0;
  uint64_t hashes = 0;

  void add(std::string_view row) {
    ++rows;
    hashes += std::hash<std::string_view>()(row);
  }
  bool operator==(const IndexSum&) const = default;
};

// Returns the engine's code.
int walk_table(WtSession& session, const char* uri, const FunctionRef<void(WT_CURSOR*)>& visit) {
  WT_CURSOR* cursor = nullptr;  // lives as long as the session
  int code = session.get()->open_cursor(session.get(), uri, nullptr, "read_once=true", &cursor);
  if (code != 0) return code;
  while ((code = cursor->next(cursor)) == 0) visit(cursor);
  return code == WT_NOTFOUND ? 0 : code;
}

// Checksums do not show a page that the engine has left out, or taken from another time.
Status compare_indexes(WtConnection& connection, const AppliedState& state,
                       const std::string& folder) {
  WtSession session(connection);
  IndexSum created;
  IndexSum deadlines;
  std::string expanded;
  std::string row;
  int code = walk_table(session, kKeysUri, [&](WT_CURSOR* cursor) {
    Record record;
    if (!decode_record(expand_record(value_of(cursor), expanded), record)) return;
    const std::string_view key = unescape_key(key_of(cursor));
    make_created_key(record.header.created, key, row);
    created.add(row);
    if (record.header.deadline == 0) return;
    make_deadline_key(record.header.deadline, key, row);
    deadlines.add(row);
  });
  const auto sum_of = [&](const char* uri) {
    IndexSum sum;
    if (code == 0) code = walk_table(session, uri, [&sum](WT_CURSOR* at) { sum.add(key_of(at)); });
    return sum;
  };
  const bool match = created.rows == state.key_count && deadlines.rows == state.expiring_count &&
                     sum_of(kCreatedUri) == created && sum_of(kDeadlinesUri) == deadlines;
  if (code != 0) return tl::unexpected(connection.opening_failed(code, folder));
  if (match) return ok();
  return fail("the store in {} is damaged: its indexes do not match its keys. {}", folder,
              kDamageAdvice);
}

Status verify_frozen(FrozenFiles& files, const std::string& folder) {
#if defined(KVORUM_SANITIZE) && !defined(KVORUM_SANITIZE_THREAD)
  const __lsan::ScopedDisabler leaks;  // the engine loses a few pages when a verification fails
#endif
  const auto connection = files.connect({folder + "/.", kScrubCacheBytes});
  if (!connection) return tl::unexpected(connection.error());
  const Result<AppliedState> state = verify_tables(**connection, folder);
  if (!state) return tl::unexpected(state.error());
  return has_postponed_changes(**connection) ? ok() : compare_indexes(**connection, *state, folder);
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

// A checkpoint held open while the store continues to work. The engine keeps a checkpoint as long
// as a cursor is open on it, and drops later ones as usual. So the files grow by at most one copy
// of the data. The engine's backup cursor would keep all of them, and is only used to list the
// files.
#pragma once

#include <atomic>
#include <memory>
#include <string>
#include <vector>

#include "storage/store/checkpoint_files.h"
#include "storage/store/store.h"
#include "storage/store/wt_session.h"

namespace kvorum::storage {

class StoreBackup final : public BackupSource {
 public:
  // It counts among `holders` while it exists. No checkpoint may be taken during the call.
  static Result<std::unique_ptr<StoreBackup>> open(WtConnection& connection,
                                                   const StoreOptions& options,
                                                   std::atomic<int>& holders);

  // For applied_state(), before the next checkpoint. Damage in `meta` makes the engine fail.
  Status read_state(WtConnection& connection);

  const AppliedState& applied_state() override { return state_; }
  const std::vector<File>& files() override { return files_.files(); }
  Result<size_t> read(size_t file, uint64_t offset, std::span<char> into) override {
    return files_.read(file, offset, into);
  }
  void report_damage(std::string_view what) override;

  CheckpointFiles& content() { return files_; }
  // Includes the older ones that the files still have, because others have held them.
  size_t checkpoints() const { return checkpoints_; }

 private:
  // Released last, because the engine must not be replaced before that.
  class Hold {
   public:
    explicit Hold(std::atomic<int>& holders) : holders_(holders) { holders_.fetch_add(1); }
    ~Hold() { holders_.fetch_sub(1); }
    Hold(const Hold&) = delete;
    Hold& operator=(const Hold&) = delete;

   private:
    std::atomic<int>& holders_;
  };

  StoreBackup(WtConnection& connection, const StoreOptions& options, std::atomic<int>& holders)
      : hold_(holders), options_(options), session_(connection) {}
  Status open_files(WtConnection& connection);
  Status hold_checkpoints(WtConnection& connection, const std::string& file);

  const Hold hold_;
  const StoreOptions& options_;
  WtSession session_;
  AppliedState state_;
  CheckpointFiles files_;
  size_t checkpoints_ = 0;
};

}  // namespace kvorum::storage

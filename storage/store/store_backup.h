// A checkpoint held open while the store continues to work: a WiredTiger backup cursor with its own
// session. Until it is closed, the engine does not delete or truncate anything that the checkpoint
// needs.
#pragma once

#include <atomic>
#include <memory>
#include <string>
#include <vector>

#include "storage/store/store.h"
#include "storage/store/store_folder.h"
#include "storage/store/wt_session.h"

namespace kvorum::storage {

class StoreBackup final : public BackupSource {
 public:
  // `held` must be false. It is true while this object exists. No checkpoint may be taken during
  // the call.
  static Result<std::unique_ptr<BackupSource>> open(WtConnection& connection,
                                                    const std::string& folder,
                                                    std::atomic<bool>& held);

  const AppliedState& applied_state() override { return state_; }
  const std::vector<File>& files() override { return files_; }
  Result<size_t> read(size_t file, uint64_t offset, std::span<char> into) override;

 private:
  // Released last, because the engine must not be replaced before that.
  class Hold {
   public:
    explicit Hold(std::atomic<bool>& held) : held_(held) { held_.store(true); }
    ~Hold() { held_.store(false); }
    Hold(const Hold&) = delete;
    Hold& operator=(const Hold&) = delete;

   private:
    std::atomic<bool>& held_;
  };

  StoreBackup(WtConnection& connection, std::atomic<bool>& held)
      : hold_(held), session_(connection) {}
  Status list(const std::string& folder);
  Status open_files(const std::string& folder);

  const Hold hold_;
  WtSession session_;
  AppliedState state_;
  std::vector<File> files_;
  std::vector<std::unique_ptr<Descriptor>> descriptors_;  // one for each of `files_`
};

}  // namespace kvorum::storage

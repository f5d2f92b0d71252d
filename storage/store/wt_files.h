// WtFiles: the file system that the engine uses. If a write finds the disk full, the engine fails,
// and the process with it. So here such a write is held in memory (OverlaidFile), and the next sync
// waits until there is room for it. The disk merely seems slow to the engine. Used by any thread.
#pragma once

#include <wiredtiger.h>

#include <atomic>
#include <cerrno>
#include <mutex>
#include <string_view>
#include <vector>

#include "base/disk.h"
#include "storage/store/overlaid_file.h"
#include "storage/store/store.h"

namespace kvorum::storage {

class FrozenFiles;

class WtFiles : public WT_FILE_SYSTEM {
 public:
  // Without `disk_full`, a full disk is reported to the engine.
  WtFiles(DiskFull disk_full, const EngineWatch& watch);
  WtFiles(const WtFiles&) = delete;
  WtFiles& operator=(const WtFiles&) = delete;

  // Added to the configuration of an engine that uses these files.
  static std::string engine_options();
  // While an Opening exists, wiredtiger_open() on this thread uses these files, or `frozen` if that
  // is not null.
  class Opening {
   public:
    Opening(WtFiles& files, FrozenFiles* frozen);
    ~Opening();
    Opening(const Opening&) = delete;
    Opening& operator=(const Opening&) = delete;
  };
  // Called by the engine that is being opened.
  static int install(WT_CONNECTION* connection);

  // Repeats `operation` until it succeeds, or fails for another reason than a full disk that
  // disk_full() takes care of. `operation` returns a negative number and sets errno when it fails.
  // Returns 0 or that errno.
  template <class Operation>
  int attempt(const Operation& operation) {
    while (operation() < 0) {
      const int error = errno;
      const bool full = means_full_disk(error);
      const bool again =
          error == EINTR || (full && (take_room_of_removed() || (disk_full_ && disk_full_())));
      if (again) continue;
      if (full) were_full_.store(true);
      return error;
    }
    return 0;
  }
  // Waits until the disk has all held writes. Whoever changes pages calls this between its steps,
  // so little more is ever held than the changed pages of the engine's cache. Returns 0 or an
  // errno.
  int flush();
  void opened(OverlaidFile& file);
  void closes(OverlaidFile& file);
  void note_step() const {
    if (watch_.steps != nullptr) watch_.steps->fetch_add(1, std::memory_order_relaxed);
  }
  // Whether a full disk was reported to the engine.
  bool were_full() const { return were_full_.load(); }
  bool were_unreadable() const { return were_unreadable_.load(); }
  // Reports the failure to the engine's log, and returns `error`.
  int failed(WT_SESSION* session, int error, std::string_view operation, const char* path);
  // The same for a read, which is also reported as damage.
  int unreadable(WT_SESSION* session, int error, std::string_view operation, const char* path);

 private:
  bool take_room_of_removed();

  const DiskFull disk_full_;
  const EngineWatch& watch_;
  std::mutex open_mutex_;
  std::vector<OverlaidFile*> open_;
  WT_EXTENSION_API* engine_ = nullptr;
  std::atomic<bool> were_full_{false};
  std::atomic<bool> were_unreadable_{false};
};

}  // namespace kvorum::storage

// RdbExporter: the thread that produces RDB files, one at a time. It takes a checkpoint, converts
// it to a temporary file, releases it, and only then sends the file. So the store never waits for a
// client. post() is for any thread; the destructor abandons all exports.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <string>

#include "base/disk.h"
#include "base/mailbox.h"
#include "base/stage_thread.h"
#include "config/runtime_settings.h"
#include "net/fd.h"
#include "net/temporary_file.h"
#include "storage/store/store.h"

namespace kvorum::server {

// Shared by the exporter and a client's loop.
struct RdbExport {
  enum class Part : uint8_t {
    kMore,
    kLast,
    kError,   // instead of the file; the bytes are the text of an error reply
    kBroken,  // the rest of the file will not come
  };

  bool functions_only = false;
  UnixMillis now = 0;
  // Called on the exporter's thread. After kMore, it waits for `drained`.
  std::function<void(Part part, std::string bytes)> deliver;
  net::Fd drained;  // an eventfd
  std::atomic<bool> cancelled{false};
};

class RdbExporter final : public Stage {
 public:
  RdbExporter(storage::Store& store, RuntimeSettings& settings, const SpareRoom& room);
  ~RdbExporter() override;

  // False if too many exports are waiting.
  [[nodiscard]] bool post(std::shared_ptr<RdbExport> job);
  bool drain() override;

 private:
  // An RDB file without its checksum.
  struct Spool {
    net::TemporaryFile file;
    uint64_t bytes = 0;
  };

  bool is_wanted(const RdbExport& job) const { return !stopping_.load() && !job.cancelled.load(); }
  void run(const RdbExport& job);
  Result<Spool> convert(const RdbExport& job);
  Status send(const RdbExport& job, const Spool& spool) const;
  Status wait_until_drained(const RdbExport& job) const;

  storage::Store& store_;
  RuntimeSettings& settings_;
  const SpareRoom& room_;
  std::atomic<bool> stopping_{false};
  std::atomic<uint32_t> jobs_{0};
  StageThread thread_{"rdb-export"};
  Mailbox<std::shared_ptr<RdbExport>> mailbox_{kUnboundedMailbox, thread_.waker()};
};

}  // namespace kvorum::server

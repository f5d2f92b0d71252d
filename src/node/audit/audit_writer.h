// AuditWriter: the queue of the audit log, and the work of the thread that empties it. That thread
// may be left behind on a disk that hangs, so it uses nothing of the node, not even the logger.
// The stored position never passes a record that is neither synced nor reported as a gap.
#pragma once

#include <condition_variable>
#include <mutex>
#include <string>

#include "config/config.h"
#include "node/audit/audit_file.h"
#include "state/audit_record.h"

namespace kvorum::server {

class AuditWriter {
 public:
  AuditWriter(const Config::Audit& options, std::string position_path, std::string cluster,
              std::shared_ptr<const SpareRoom> room);

  // Returns up to where earlier runs have recorded. `stored` is the position of the store.
  Result<command::AuditPosition> open(command::AuditPosition stored);
  // The thread's function.
  void run();

  // The rest is for any thread.
  void post(command::AuditRecord record);
  void post(command::AuditRecords records, command::AuditPosition position);
  struct Health {
    uint64_t dropped = 0;
    std::string problem;  // empty while the file is written
  };
  Health health() const;
  // Waits a few seconds for the queued records. False if run() has not ended by then.
  bool close();

 private:
  bool write_round();
  bool write_records(const command::AuditRecords& records);
  bool is_in_file(const std::string& line);
  bool write_gap(std::string detail);
  bool write_lines(std::string_view lines);
  bool settle(command::AuditPosition position);
  Status store_position(command::AuditPosition position);
  void note_progress(const Status& status);

  // Only for the thread, once it runs.
  AuditFile file_;
  const std::string position_path_;
  const std::string cluster_;
  net::Fd position_file_;
  command::AuditPosition stored_;
  Monotonic settled_at_{0};
  EventId last_id_;
  std::string tail_;  // of the file at the start, until the replay has passed it
  size_t tail_passed_ = 0;

  mutable std::mutex mutex_;  // never held during I/O
  std::condition_variable changed_;
  command::AuditRecords queue_;
  command::AuditPosition posted_;
  Health health_;  // without what `queue_` has dropped
  Monotonic progress_at_ = SystemClock().monotonic();
  enum class Phase : uint8_t { kRunning, kClosing, kEnded };
  Phase phase_ = Phase::kRunning;
};

}  // namespace kvorum::server

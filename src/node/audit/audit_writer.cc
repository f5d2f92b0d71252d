#include "node/audit/audit_writer.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <sstream>
#include <utility>

#include "base/crc32c.h"
#include "node/audit/audit_line.h"

namespace kvorum::server {
namespace {

using command::AuditPosition;

// Between two syncs, and between two tries of a write that fails.
constexpr std::chrono::milliseconds kAuditPeriod{100};
constexpr std::chrono::seconds kAuditPatience{5};
constexpr size_t kAuditWriteBytes = 256 << 10;

//   position = cluster " " applied " " items " " crc32c "\n"
//
// Its length is fixed, so it is overwritten in place, also on a full disk.
std::string audit_position_text(std::string_view cluster, AuditPosition position) {
  const std::string text =
      fmt::format("{} {:020} {:020}", cluster, position.applied, position.items);
  return fmt::format("{} {:08x}\n", text, crc32c(text));
}

}  // namespace

AuditWriter::AuditWriter(const Config::Audit& options, std::string position_path,
                         std::string cluster, std::shared_ptr<const SpareRoom> room)
    : file_(options.file, std::move(room)),
      position_path_(std::move(position_path)),
      cluster_(std::move(cluster)),
      queue_(options.queue_bytes) {}

Result<AuditPosition> AuditWriter::open(AuditPosition stored) {
  Result<std::string> tail = file_.recover();
  if (!tail) return tl::unexpected(tail.error());
  tail_ = std::move(*tail);
  position_file_ = net::Fd(::open(position_path_.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600));
  std::string text(audit_position_text(cluster_, {}).size(), '\0');
  const ssize_t size =
      position_file_.valid() ? pread(position_file_.get(), text.data(), text.size(), 0) : -1;
  if (size < 0) return fail("can't read {}: {}", position_path_, net::errno_text(errno));
  std::string cluster;
  std::istringstream(text) >> cluster >> posted_.applied >> posted_.items;
  if (size == 0) {
    posted_ = stored;
  } else if (text != audit_position_text(cluster, posted_)) {
    posted_ = {};  // damaged, so anything may be missing
  } else if (cluster != cluster_) {
    posted_ = std::min(posted_, stored);  // later indexes may now be those of other entries
  }
  return store_position(posted_).map([this] { return posted_; });
}

// It needs no sync: an older position only repeats lines, or reports a gap that is none.
Status AuditWriter::store_position(AuditPosition position) {
  const std::string text = audit_position_text(cluster_, position);
  if (pwrite(position_file_.get(), text.data(), text.size(), 0) != std::ssize(text)) {
    return fail("can't write to {}: {}", position_path_, net::errno_text(errno));
  }
  stored_ = position;
  return ok();
}

void AuditWriter::post(command::AuditRecord record) {
  const std::lock_guard lock(mutex_);
  if (queue_.empty()) changed_.notify_all();
  queue_.add(std::move(record));
}

void AuditWriter::post(command::AuditRecords records, AuditPosition position) {
  const std::lock_guard lock(mutex_);
  if (queue_.empty() && !records.empty()) changed_.notify_all();
  queue_.add(std::move(records));
  posted_ = position;
}

AuditWriter::Health AuditWriter::health() const {
  const std::lock_guard lock(mutex_);
  Health health{health_.dropped + queue_.dropped(), health_.problem};
  if (health.problem.empty() && SystemClock().monotonic() - progress_at_ > kAuditPatience) {
    health.problem = "audit.file: the disk does not answer";
  }
  return health;
}

bool AuditWriter::close() {
  std::unique_lock lock(mutex_);
  if (phase_ == Phase::kRunning) phase_ = Phase::kClosing;
  changed_.notify_all();
  changed_.wait_for(lock, kAuditPatience, [this] { return phase_ == Phase::kEnded; });
  return std::exchange(phase_, Phase::kEnded) == Phase::kEnded;
}

void AuditWriter::run() {
  try {
    while (write_round()) {
    }
  } catch (const std::bad_alloc&) {
    note_progress(fail("audit.file: out of memory, restart the node"));
  }
  const std::lock_guard lock(mutex_);
  phase_ = Phase::kEnded;
  changed_.notify_all();
}

// Here and below, false means that the thread has to end.
bool AuditWriter::write_round() {
  std::unique_lock lock(mutex_);
  changed_.wait_for(lock, kAuditPeriod,
                    [this] { return phase_ != Phase::kRunning || !queue_.empty(); });
  const command::AuditRecords records = queue_.take();
  health_.dropped += records.dropped();
  const AuditPosition position = posted_;
  const bool last = phase_ != Phase::kRunning;
  lock.unlock();
  if (!write_records(records)) return false;
  if (!last && SystemClock().monotonic() - settled_at_ < kAuditPeriod) return true;
  return settle(position) && !last;
}

bool AuditWriter::write_records(const command::AuditRecords& records) {
  std::string lines;
  for (const command::AuditRecord& record : records.kept()) {
    last_id_ = record.id;
    const std::string line = audit_line(record);
    if (record.cause->index == 0 || !is_in_file(line)) lines += line;
    if (lines.size() >= kAuditWriteBytes && !write_lines(std::exchange(lines, {}))) return false;
  }
  if (!write_lines(lines)) return false;
  return records.dropped() == 0 ||
         write_gap(fmt::format("{} records were dropped: they exceeded audit.queue_bytes",
                               records.dropped()));
}

// After a crash, the file may be ahead of the stored position.
bool AuditWriter::is_in_file(const std::string& line) {
  const size_t at = tail_.find(line, tail_passed_);
  if (at == std::string::npos) {
    std::string().swap(tail_);
    return false;
  }
  tail_passed_ = at + line.size();
  return true;
}

bool AuditWriter::write_gap(std::string detail) {
  const command::AuditCause cause{SystemClock().wall_ms()};
  return write_lines(audit_line({.cause = std::make_shared<command::AuditCause>(cause),
                                 .type = command::AuditRecord::Type::kLog,
                                 .event = "gap",
                                 .id = last_id_,
                                 .detail = std::move(detail)}));
}

bool AuditWriter::write_lines(std::string_view lines) {
  for (bool failed = false; !lines.empty();) {
    std::unique_lock lock(mutex_);
    if (phase_ == Phase::kEnded || (failed && phase_ == Phase::kClosing)) return false;
    if (failed) changed_.wait_for(lock, kAuditPeriod);
    lock.unlock();
    const Status appended = file_.append(lines);
    note_progress(appended);
    failed = !appended;
  }
  return true;
}

bool AuditWriter::settle(AuditPosition position) {
  Status done = file_.sync();
  settled_at_ = SystemClock().monotonic();
  if (!done && !write_gap("earlier lines may be missing: " + done.error().message)) return false;
  if (done && position != stored_) done = store_position(position);
  note_progress(done);
  return true;
}

void AuditWriter::note_progress(const Status& status) {
  const std::lock_guard lock(mutex_);
  health_.problem = status ? "" : status.error().message;
  progress_at_ = SystemClock().monotonic();
}

}  // namespace kvorum::server

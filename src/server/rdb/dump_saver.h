// DumpSaver: the thread that writes Redis' dump and append-only file, for a node in place of Redis.
// The node does not need them: they are for backup jobs, and for a return to Redis. A file appears
// only when it is complete and durable. Unless a function says otherwise, any thread may call it.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "base/clock.h"
#include "base/mailbox.h"
#include "base/stage_thread.h"
#include "config/runtime_settings.h"
#include "replica/node_state.h"
#include "server/rdb/redis_files.h"
#include "server/rdb/save_schedule.h"
#include "storage/store/store.h"

namespace kvorum::server {

class DumpSaver final : public Stage {
 public:
  using Done = std::function<void(const Status&)>;

  // For INFO.
  struct Report {
    std::atomic<uint64_t> saves{0};
    std::atomic<int64_t> last_duration_s{-1};
    std::atomic<bool> failed{false};
  };

  // `files` must outlive it.
  DumpSaver(RedisFiles& files, storage::Store& store, RuntimeSettings& settings,
            replica::NodeState& state, const Clock& clock);
  ~DumpSaver() override;

  // The control loop calls these in this order: start() when the node has its data, look()
  // regularly, and finish() when nothing is applied any more. With `saves`, or by default with save
  // points, finish() leaves a current dump.
  void start();
  void look();
  void stop();
  Status finish(std::optional<bool> saves);

  bool is_started() const { return started_.load(); }
  // The dump will have everything that is applied now. `done` is called on the saver's thread.
  void save(Done done);
  // Writes the files that finish() would write, so that a failure can keep the node running.
  void prepare_finish(std::optional<bool> saves, Done done);
  // finish() reports no failure then.
  void force_finish() { is_forced_.store(true); }
  // False if the last such request has not ended.
  [[nodiscard]] bool save_in_background();
  [[nodiscard]] bool rewrite_aof();
  // False if no dump is being written in the background.
  [[nodiscard]] bool cancel();

  // A request has failed before it came here. Jobs that ignore the reply look at the report.
  void note_refusal(bool of_aof);

  bool is_saving() const { return in_background_.load() || automatic_.load(); }
  bool is_rewriting() const { return rewrites_.load(); }
  uint64_t changes_since_dump() const { return changes_since(dumped_); }
  uint64_t saved_unix_s() const { return saved_unix_s_.load(); }
  const Report& dump_report() const { return dump_report_; }
  const Report& aof_report() const { return aof_report_; }

  bool drain() override;

 private:
  // How far the data had come. Revisions outlast a restart, but count several changes as one.
  struct Mark {
    std::atomic<uint64_t> changes{0};
    std::atomic<uint64_t> revision{0};
  };
  using IsWanted = std::function<bool()>;

  uint64_t changes_since(const Mark& mark) const;
  void follow_schedule();
  Status write_last_files(std::optional<bool> saves, const IsWanted& is_wanted);
  Status write_dump(const IsWanted& is_wanted, bool is_background_save = false);
  Status write_aof(const IsWanted& is_wanted);
  // Writes and syncs the temporary file, and hands its revision to `publish`.
  Status write_file(const IsWanted& is_wanted, Mark& mark, Report& report,
                    const std::function<Status(uint64_t revision)>& publish);
  Result<uint64_t> convert(const IsWanted& is_wanted);
  void tell_once(std::string& last, const std::string& message);

  RedisFiles& files_;
  storage::Store& store_;
  RuntimeSettings& settings_;
  replica::NodeState& state_;
  const Clock& clock_;
  SaveSchedule schedule_;
  Mark dumped_;
  Mark rewritten_;
  std::atomic<uint64_t> saved_unix_s_{0};
  Report dump_report_;
  Report aof_report_;
  std::string told_warning_;
  std::string told_failure_;
  std::atomic<bool> started_{false};
  std::atomic<bool> stopping_{false};
  std::atomic<bool> is_forced_{false};
  std::atomic<bool> looks_{false};
  std::atomic<uint32_t> requests_{0};  // for a dump, which an automatic one gives way to
  std::atomic<bool> automatic_{false};
  std::atomic<bool> in_background_{false};
  std::atomic<bool> cancelled_{false};
  std::atomic<bool> rewrites_{false};
  StageThread thread_{"dump-saver"};
  Mailbox<std::function<void()>> mailbox_{kUnboundedMailbox, thread_.waker()};
};

}  // namespace kvorum::server

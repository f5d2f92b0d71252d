// Node: a complete kvorum node, and the composition root. It creates every part in start order,
// decides which thread runs each stage, and stops the parts in reverse order.
#pragma once

#include <atomic>
#include <cstdint>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/alarm.h"
#include "base/clock.h"
#include "base/result.h"
#include "base/shared_host.h"
#include "base/stage_thread.h"
#include "base/waker.h"
#include "command/table.h"
#include "config/runtime_settings.h"
#include "net/event_loop.h"
#include "net/listener.h"
#include "net/timer.h"
#include "node/certificates.h"
#include "node/folder/commit_note.h"
#include "node/folder/data_folder.h"
#include "node/folder/stored_state.h"
#include "node/folder/stored_time_lag.h"
#include "node/peers/find_cluster.h"
#include "node/peers/peers.h"
#include "node/preparation.h"
#include "replica/applier.h"
#include "replica/archive_feed.h"
#include "replica/backup_writer.h"
#include "replica/disk_watch.h"
#include "replica/log_reader.h"
#include "replica/log_writer.h"
#include "replica/node_state.h"
#include "replica/periodic_checkpoints.h"
#include "replica/raft_stage.h"
#include "replica/replay_reader.h"
#include "replica/scrubber.h"
#include "replica/snapshotter.h"
#include "replica/space_reclaimer.h"
#include "server/client/dispatch/long_reads.h"
#include "server/client/loop_group.h"
#include "server/node_services.h"
#include "server/rdb/redis_files.h"
#include "storage/store/store.h"

namespace kvorum::checks {
class Checker;
}

namespace kvorum::server {

class AuditLog;
class ConsulPort;
class DnsPort;
class EtcdPort;
class RegistryThread;
class HttpPort;
class SentinelPort;
class TopologyTracker;

class Node {
 public:
  // Opens the data folder and the listening sockets, and recovers what the folder contains. Clients
  // are only served after run(). `config_file` is what CONFIG REWRITE writes; it may be empty.
  // With an empty folder and raft.join, it waits for other nodes: see find_cluster().
  static Result<std::unique_ptr<Node>> open(Config config, std::string config_file = {},
                                            const GoOnWaiting& go_on = {});
  ~Node();

  // Serves clients on the calling thread until stop() or, with `handle_signals`, SIGTERM or SIGINT.
  // Also ends if the node is no longer a member. When it returns, everything acknowledged is on
  // disk.
  Status run(bool handle_signals);
  // After run(): the node must be started again, with current_config(), in a new Node. Its data
  // differ from the other members', or were replaced by theirs, or it is in a takeover.
  bool begins_again() const { return again_.load() != Again::kNo; }
  // After run(): this node is no longer a member, and would end again on its data folder.
  bool was_removed() const { return removed_.load(); }
  Config current_config() const { return *settings_.snapshot(); }
  // Any thread.
  void stop(ShutdownMode mode = ShutdownMode::kCheckpoint);
  // Whether clients are served. Any thread.
  bool ready() const { return ready_.load(); }
  // The TCP port for clients, even if port 0 was requested; 0 if there is none.
  uint16_t port() const;
  NodeServices& services() { return *services_; }
  // Before run(), which fails if `work` does. A folder with the file `loading` needs one.
  void prepare_with(Preparation::Work work);
  // Before run(). `observer` is called on its thread, every raft.tick_ms.
  void on_tick(std::function<void()> observer) { on_tick_ = std::move(observer); }

 private:
  enum class Again : uint8_t { kNo, kDiverged, kRebuilt, kRecovered, kUnaided, kTakeover };

  Node(Config config, std::string config_file, DataFolder folder,
       std::optional<RedisFiles> redis_files);

  Status open_listeners();
  Status open_peers();
  Result<StoredState> open_stored();
  Status open_storage();
  Status open_http();
  RegistryThread& registry_thread();
  Status open_dns();
  Status open_consul();
  Status open_etcd();
  Status open_checker();
  Status first_configuration();
  Status begin_promises();
  void end_old_promises();
  void make_stages(raft::Recovered recovered, const replica::Incarnation& incarnation);
  void make_loops();
  void publish_settings(const Config& config);
  void settings_changed(const Config& config);
  void accept(net::Fd fd, bool tls, const PortPolicy& port);
  Status open_audit_log();
  void tick();
  void note_feature_level();
  void save_feature_level();
  storage::StoreStats measure_disk();
  void note_symptoms();
  void maintain_disk();
  void become_ready();
  bool caught_up() const;
  void begin_to_load();
  void tell_progress();
  bool finish_preparation();
  void start_loops();
  void open_to_clients();
  void hand_over();
  void end_for_good(const std::string& message);
  void begin_again(Again why);
  bool rebuilds() const { return damaged_ || !folder_.divergence().empty(); }
  bool notes_damage_in_tables();
  Status heed_damage_note();
  bool gives_up_store() const { return state_.store_spared_to.load() != 0; }
  Status finish_giving_up();
  void make_room_to_close();
  void begin_rebuild(const raft::Recovered& recovered);
  void look_for_recovery();
  void note_restart();
  Status note_rebuild();
  void stop_for_signal(int signal);
  void write_last_redis_files();
  void shut_down();

  const Config config_;  // as it was at the start
  RuntimeSettings settings_;
  DataFolder folder_;
  std::optional<RedisFiles> redis_files_;  // once the node is ready, only dump_saver_ uses them
  bool opens_storage_ = false;
  bool damaged_ = false;                 // at the start, so that the store has to be rebuilt
  bool may_go_unaided_ = false;          // with its damaged store, if nobody rebuilds it
  bool gave_up_store_ = false;           // in an earlier run, so that it counts as damaged
  std::optional<StoredState> salvaged_;  // until it is opened, if the node is read-only
  std::atomic<int> waits_for_room_{0};   // by the engine, while the store is given up
  Certificates certificates_;
  SystemClock clock_;
  replica::NodeState state_;
  replica::DiskWatch disk_{folder_.path(), state_, backup_folder_of(config_)};
  replica::PeriodicCheckpoints checkpoints_{clock_, state_};
  replica::SpaceReclaimer reclaimer_{clock_, state_};
  NodeIdentity identity_;
  command::CommandTable table_;
  command::CommandTable history_table_;
  std::unique_ptr<SentinelPort> sentinel_;  // null without sentinel.port
  std::unique_ptr<storage::FileSystem> files_;
  const std::unique_ptr<storage::FileSystem> reader_files_ = storage::make_posix_file_system();
  std::atomic<bool> ready_{false};  // the store reads it, so it must outlive the store
  std::unique_ptr<storage::Store> store_;
  std::unique_ptr<storage::Wal> wal_;

  // The control loop, on the thread that calls run(): accepts connections, ticks, handles signals.
  net::EventLoop control_;
  InlineWaker raft_waker_;
  Alarm raft_alarm_;
  SharedHost write_host_{"log-writer"};
  StageThread snapshotter_thread_{"snapshotter", Pace::kPolite};
  StageThread archive_thread_{"archive-feed"};
  StageThread backup_thread_{"backup", Pace::kPolite};
  StageThread scrub_thread_{"scrub", Pace::kPolite};
  std::future<void> noting_level_;  // until it is ready, only its thread may change `folder_`
  CommitNote commit_note_{folder_.path()};
  StoredTimeLag time_lag_{folder_, state_.cluster_time, snapshotter_thread_.waker()};

  LoopGroup loops_;
  std::unique_ptr<Peers> peers_;
  std::unique_ptr<replica::RaftStage> raft_;
  std::unique_ptr<replica::LogWriter> log_writer_;
  std::unique_ptr<replica::Applier> applier_;
  std::unique_ptr<replica::Snapshotter> snapshotter_;
  std::unique_ptr<replica::ArchiveFeed> archive_feed_;
  std::unique_ptr<replica::LogReader> log_reader_;
  std::unique_ptr<replica::BackupWriter> backup_writer_;
  std::unique_ptr<replica::Scrubber> scrubber_;
  std::unique_ptr<LongReads> long_reads_;
  std::unique_ptr<RdbExporter> rdb_exporter_;
  std::unique_ptr<DumpSaver> dump_saver_;  // null without redis_files_
  std::unique_ptr<NodeServices> services_;
  std::unique_ptr<AuditLog> audit_;  // null without audit.file
  std::unique_ptr<TopologyTracker> topology_;
  std::unique_ptr<HttpPort> http_;                   // null without http.port
  std::unique_ptr<EtcdPort> etcd_;                   // null without etcd.port
  std::unique_ptr<RegistryThread> registry_thread_;  // null without the next three
  std::unique_ptr<DnsPort> dns_;                     // null without dns.port
  std::unique_ptr<ConsulPort> consul_;               // null without consul.port
  // Null without services.check_networks and consul.port.
  std::unique_ptr<checks::Checker> checker_;

  std::vector<std::unique_ptr<net::Listener>> listeners_;
  std::function<void()> on_tick_;
  std::unique_ptr<net::Timer> tick_timer_;
  std::unique_ptr<net::Timer> ready_timer_;
  std::unique_ptr<net::Timer> disk_timer_;
  std::unique_ptr<net::Timer> look_timer_;
  // Accepted before the node was open to clients.
  std::vector<std::pair<net::Socket, const PortPolicy*>> pending_sockets_;
  std::atomic<bool> loops_started_{false};
  bool is_open_to_clients_ = false;
  Preparation::Work preparing_work_;
  std::unique_ptr<Preparation> preparation_;
  Status outcome_;                                        // of run()
  std::unique_ptr<replica::ReplayReader> replay_reader_;  // while the node starts
  raft::Index replayed_from_;
  raft::Index replayed_to_;  // clients are only served once the log is executed up to here
  Monotonic running_since_{0};
  Monotonic progress_told_at_{0};
  std::atomic<ShutdownMode> shutdown_mode_{ShutdownMode::kCheckpoint};
  // Until when a leader that is stopping waits for another one to take over (monotonic); 0 if it is
  // not stopping.
  std::atomic<int64_t> handing_over_until_ns_{0};
  std::atomic<bool> removed_{false};
  std::atomic<Again> again_{Again::kNo};
  std::string divergence_;                           // written before again_
  std::optional<identity::Identity> next_identity_;  // the same
  uint64_t promised_ms_ = 0;  // by earlier runs, see DataFolder::promised_ms()
  const Monotonic opened_ = clock_.monotonic();
};

}  // namespace kvorum::server

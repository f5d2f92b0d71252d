#include "node/node.h"

#include <algorithm>
#include <chrono>
#include <thread>
#include <utility>

#include "base/compartment.h"
#include "base/damage.h"
#include "base/lasting_memory.h"
#include "base/logger.h"
#include "base/replace_file.h"
#include "checks/checker.h"
#include "config/log_memory.h"
#include "frontend/sentinel/sentinel_port.h"
#include "net/signals.h"
#include "node/audit/audit_log.h"
#include "node/folder/damage_note.h"
#include "node/folder/plain_file.h"
#include "node/folder/recovered_log.h"
#include "node/folder/stored_key_uses.h"
#include "node/folder/stored_state.h"
#include "node/own_symptoms.h"
#include "node/peers/own_address.h"
#include "node/ports/consul_port.h"
#include "node/ports/descriptor_limits.h"
#include "node/ports/dns_port.h"
#include "node/ports/etcd_port.h"
#include "node/ports/http_port.h"
#include "node/ports/registry_thread.h"
#include "node/process.h"
#include "node/process_signals.h"
#include "node/raft_settings.h"
#include "node/recovery/force_new_cluster.h"
#include "node/start_check.h"
#include "raft/configuration.h"
#include "server/client/cluster/scatter_gather.h"
#include "server/client/users/renamed_commands.h"
#include "server/commands/command_rows.h"
#include "server/rdb/dump_saver.h"
#include "server/rdb/rdb_exporter.h"
#include "server/settings/configured_users.h"
#include "server/topology/topology_tracker.h"
#include "storage/store/calling_thread.h"

namespace kvorum::server {

namespace {

constexpr std::chrono::milliseconds kDiskPeriod{500};
constexpr std::chrono::milliseconds kLookPeriod{500};
// In less memory, huge buffers that were just freed could take a large share.
constexpr uint64_t kRoomyCacheBytes = uint64_t{4} << 30;
// How often a starting node checks whether it can serve clients.
constexpr std::chrono::milliseconds kReadyPeriod{1};

Result<DataFolder> open_folder(const Config& config, const GoOnWaiting& go_on) {
  const std::string loading = loading_path(config.node.data_dir);
  const bool joins = !config.raft.join.empty() || config.raft.replica;
  const bool may_load = !joins && !config.redis.dir.empty();
  if (!may_load && path_exists(loading)) {
    return fail(
        "{} has only a part of the data of Redis: start the node alone and with --dir to load them "
        "again, or remove that folder",
        config.node.data_dir);
  }
  return DataFolder::open(config.node.data_dir, [&]() -> Result<std::optional<std::string>> {
    if (joins) return find_cluster(config, go_on);
    if (Status s = may_load ? replace_file(loading, "") : ok(); !s)
      return tl::unexpected(s.error());
    return std::nullopt;
  });
}

}  // namespace

Result<std::unique_ptr<Node>> Node::open(Config config, std::string config_file,
                                         const GoOnWaiting& go_on) {
  fit_http(config);
  fit_clients(config);
  if (Status s = fit_to_disk(config); !s) return tl::unexpected(s.error());
  // From now on this is the size that the engine really has, because other limits depend on it.
  config.storage.cache_bytes = cache_bytes_of(config);
  if (config.storage.cache_bytes >= kRoomyCacheBytes) let_huge_blocks_last();
  // This takes a while, once per process. Meanwhile folders and sockets can be opened.
  std::jthread warm_up(&storage::Store::warm_up);
  if (Status s = finish_takeover(config); !s) return tl::unexpected(s.error());
  Result<std::optional<RedisFiles>> redis_files = examine_redis_files(config);
  if (!redis_files) return tl::unexpected(redis_files.error());
  if (Status s = *redis_files ? (*redis_files)->check_unused() : ok(); !s)
    return tl::unexpected(s.error());
  Result<DataFolder> folder = open_folder(config, go_on);
  if (!folder) return tl::unexpected(folder.error());
  if (Status s = *redis_files ? (*redis_files)->begin() : ok(); !s)
    return tl::unexpected(s.error());
  std::unique_ptr<Node> node(
      new Node(config, config_file, std::move(*folder), std::move(*redis_files)));
  const BeforeHalt stop_listening([&node] {
    if (node) node->listeners_.clear();
  });
  if (Status s = node->certificates_.configure(node->config_); !s) return tl::unexpected(s.error());
  Result<command::acl::StoredUsers> users = read_configured_users(config, node->table_);
  if (!users) return tl::unexpected(users.error());
  if (Status s = check_renamed(config.redis, node->table_); !s) return tl::unexpected(s.error());
  if (has_damage_note(node->folder_)) {
    warm_up.join();
    if (Status s = node->heed_damage_note(); !s) return tl::unexpected(s.error());
  }
  if (Status s = node->rebuilds() ? ok() : node->open_listeners(); !s)
    return tl::unexpected(s.error());
  if (Status s = node->open_peers(); !s) return tl::unexpected(s.error());
  if (warm_up.joinable()) warm_up.join();
  if (Status s = node->open_storage(); !s) {
    const bool may_rebuild =
        !node->store_ && !node->rebuilds() && reports_damage(s.error().message);
    if (!may_rebuild || !node->notes_damage_in_tables()) return tl::unexpected(s.error());
    node.reset();
    return open(std::move(config), std::move(config_file), go_on);
  }
  if (!node->folder_.is_new() && node->replayed_to_ == raft::Index() &&
      !node->state_.has_peers.load() &&
      identity::may_forget_join(node->folder_.stored_identity(),
                                listed_addresses(node->config_).size())) {
    DataFolder locked = std::move(node->folder_);
    node.reset();
    if (Status s = forget_join(std::move(locked)); !s) return tl::unexpected(s.error());
    return open(std::move(config), std::move(config_file), go_on);
  }
  node->make_loops();
  if (Status s = node->open_http(); !s) return tl::unexpected(s.error());
  if (Status s = node->open_dns(); !s) return tl::unexpected(s.error());
  if (Status s = node->open_consul(); !s) return tl::unexpected(s.error());
  if (Status s = node->open_etcd(); !s) return tl::unexpected(s.error());
  if (Status s = node->open_checker(); !s) return tl::unexpected(s.error());
  if (Status s = node->open_audit_log(); !s) return tl::unexpected(s.error());
  node->services_->initial_users = std::move(*users);
  node->publish_settings(node->config_);
  if (!node->state_.read_only.load()) recall_key_uses(node->folder_.path(), node->state_.key_uses);
  node->settings_.check_with([raw = node.get()](const Config& wanted) {
    if (std::string why = too_many_clients(wanted); !why.empty()) return why;
    // This must be the last check, because it takes effect if it succeeds.
    const Status loaded = raw->certificates_.configure(wanted);
    return loaded ? std::string() : loaded.error().message;
  });
  node->settings_.observe([raw = node.get()](const Config& now) { raw->settings_changed(now); });
  node->settings_.tell_notices_to([](const std::string& notice) { log_warning("{}", notice); });
  return node;
}

Node::Node(Config config, std::string config_file, DataFolder folder,
           std::optional<RedisFiles> redis_files)
    : config_(config),
      settings_(std::move(config), std::move(config_file)),
      folder_(std::move(folder)),
      redis_files_(std::move(redis_files)) {
  if (!config_.embedded) net::ignore_sigpipe();
  identity_ = {folder_.node(), folder_.cluster(), random_hex(40), clock_.wall_ms(), random_u64()};
  add_all_rows(table_, redis_files_ ? Saves::kRedisFiles : Saves::kCheckpoint);
  table_.add(cluster_commands(config_.server.mode));
  history_table_.add(history_commands());
  if (config_.sentinel.port != 0) sentinel_ = std::make_unique<SentinelPort>(config_, table_);
}

Node::~Node() = default;

Result<StoredState> Node::open_stored() {
  if (salvaged_) return *std::exchange(salvaged_, std::nullopt);
  const auto disk_full = [this, opener = std::this_thread::get_id()] {
    // Nobody would answer clients, so they should try another node.
    if (storage::calling_thread == opener && opens_storage_) listeners_.clear();
    gives_up_store() ? make_room_to_close() : disk_.wait_for_room();
    return true;
  };
  const auto damaged = [this](std::string_view what) {
    static_cast<void>(note_damage(folder_, what, !ready_.load() || rebuilds()));
  };
  return open_stored_state(folder_, config_,
                           {disk_full,
                            [this] { return disk_.note_lack_of_room(); },
                            &state_.disk_tight,
                            &state_.disk_free_bytes,
                            &state_.additions_stop,
                            &state_.etcd_bytes,
                            &ready_,
                            {damaged, &state_.store_steps},
                            rebuilds()});
}

Status Node::open_storage() {
  const bool is_full = disk_.begin();
  opens_storage_ = true;
  const bool listens = !listeners_.empty();
  Result<StoredState> stored = open_stored();
  opens_storage_ = false;
  if (!stored) return tl::unexpected(stored.error());
  if (Status s = listens && listeners_.empty() ? open_listeners() : ok(); !s) return s;
  files_ = std::move(stored->files);
  store_ = std::move(stored->store);
  wal_ = std::move(stored->wal);
  storage::WalRecovery& recovery = stored->recovery;
  if (Status s = first_configuration(); !s) return s;
  // Usually the next checkpoint shortens the log, but that checkpoint may need the log's room.
  const bool shortens_log = gave_up_store_ || (is_full && !rebuilds());
  if (Status s = shortens_log ? wal_->compact(store_->applied_state().applied.index) : ok(); !s)
    return s;
  state_.checkpoint_index.store(store_->applied_state().applied.index.value());
  const storage::AppliedState state = load_redo_files(*store_, folder_, recovery);
  state_.checkpoint_unix_s.store(clock_.wall_ms() / 1000);
  state_.key_count.store(state.key_count);
  state_.expiring_count.store(state.expiring_count);
  state_.revision.store(state.revision);
  state_.applied_stamp.store(state.stamp);
  state_.feature_level.store(state.configuration->level);
  state_.applied_index.store(state.applied.index.value());
  if (raft::find_member(state.configuration->members, folder_.node()) == nullptr) {
    state_.joining_id.store(folder_.node().value());
  }
  raft::Recovered recovered = recovered_from(std::move(recovery), state);
  commit_note_.add_to(recovered);
  state_.scrub.damaged.store(damaged_ || state_.read_only.load() || is_damage_known(folder_));
  if (rebuilds()) begin_rebuild(recovered);
  log_info("node {} of cluster {}: {} keys at index {}, {} entries to replay", folder_.node(),
           folder_.cluster(), state.key_count, state.applied.index, recovered.entries.size());
  const storage::Proposer* own = state.find_proposer(folder_.node());
  Result<replica::Incarnation> incarnation =
      folder_.begin_incarnation(own != nullptr ? own->incarnation : 0);
  if (!incarnation) return tl::unexpected(incarnation.error());
  if (Status s = begin_promises(); !s) return s;
  recovered.defends_ms = promised_ms_;
  replayed_from_ = state.applied.index;
  replayed_to_ = known_committed(recovered, state);
  replay_reader_ = std::make_unique<replica::ReplayReader>(*store_, state_,
                                                           entries_up_to(recovered, replayed_to_));
  const raft::EntryId last =
      recovered.entries.empty() ? raft::EntryId() : recovered.entries.back()->id;
  make_stages(std::move(recovered), *incarnation);
  applier_->set_last_recovered(last);
  if (!rebuilds()) raft_->recall(state.proposers);
  const bool has_rows = !rebuilds() && !state_.read_only.load();
  raft_->recall(has_rows ? applier_->stored_terms()
                         : replica::TermHistory({}, state.applied, state.stamp));
  // The replay would set the file back.
  applier_->on_commit([this](raft::EntryId id) {
    if (state_.has_peers.load() && id.index > replayed_to_) commit_note_.write(id);
  });
  return ok();
}

Status Node::open_peers() {
  const auto restart = [this](std::optional<identity::Identity> next) {
    next_identity_ = std::move(next);
    Again no = Again::kNo;
    again_.compare_exchange_strong(no, Again::kTakeover);
  };
  Result<std::unique_ptr<Peers>> peers =
      Peers::open(config_, folder_, state_, certificates_,
                  {[this](const std::string& why) { end_for_good(why); }, restart});
  if (!peers) return tl::unexpected(peers.error());
  peers_ = std::move(*peers);
  peers_->on_divergence(
      [this](std::string how) {
        // The leader has only vouched for the entries so far. Later ones must stay in the log.
        if (gives_up_store()) state_.loading.abandon();
        divergence_ = std::move(how);
        begin_again(Again::kDiverged);
      },
      [this] { begin_again(Again::kRebuilt); });
  return ok();
}

// A store without a configuration belongs to a node that was never a member of a cluster.
Status Node::first_configuration() {
  const raft::Configuration configuration = *store_->applied_state().configuration;
  if (!configuration.voters.empty()) {
    const bool member = raft::find_member(configuration.members, folder_.node()) != nullptr;
    if (!member && !folder_.joined()) peers_->removed();
    return ok();
  }
  if (folder_.joined()) {
    if (!config_.raft.join.empty()) return ok();
    return fail("this node was about to join cluster {}: start it with --join", folder_.cluster());
  }
  return form_cluster(*store_, peers_->self(), config_.raft.hold_feature_level);
}

// This is the only place that decides where each stage runs.
void Node::make_stages(raft::Recovered recovered, const replica::Incarnation& incarnation) {
  const raft::NodeId self = folder_.node();
  const raft::HardState hard_state = recovered.hard_state;
  raft::CoreOptions options = core_options(config_, self);
  options.cluster_begins_at =
      folder_.identity().lineage.takeover.value_or(identity::TakeoverRecord{}).begins_at;
  raft_ = std::make_unique<replica::RaftStage>(raft::Core(options, std::move(recovered)),
                                               incarnation, stage_options(config_), clock_, state_,
                                               loops_, *peers_, raft_waker_);
  raft_waker_.attach(*raft_);
  log_writer_ = std::make_unique<replica::LogWriter>(std::move(wal_), hard_state, disk_, clock_,
                                                     state_, loops_, write_host_);
  write_host_.host(*log_writer_);
  applier_ =
      std::make_unique<replica::Applier>(*store_, table_, clock_, state_, loops_, write_host_);
  applier_->limit_events(log_memory_of(config_).event_bytes);
  if (!state_.read_only.load()) applier_->allow_speculation();
  applier_->set_sort_bytes(std::max(command::kSortBytesMin, config_.storage.cache_bytes / 8));
  applier_->pause_with([this] { disk_.wait_for_room(); });
  write_host_.host(*applier_);
  snapshotter_ = std::make_unique<replica::Snapshotter>(*store_, clock_, state_, loops_,
                                                        snapshotter_thread_.waker());
  snapshotter_thread_.host(time_lag_);
  snapshotter_thread_.host(*snapshotter_);
  raft_->attach(*log_writer_, *applier_);
  log_writer_->attach(*raft_, *applier_);
  applier_->attach(*raft_, *log_writer_, *snapshotter_);
  peers_->attach(*raft_, *snapshotter_);
  snapshotter_->attach(*raft_, *log_writer_);
  state_.archive_log_bytes.store(config_.storage.archive_log_bytes);
  archive_feed_ = std::make_unique<replica::ArchiveFeed>(
      replica::ArchiveFeed::Parts{*store_, clock_, state_, *snapshotter_}, folder_.wal_path(),
      folder_.cluster(), archive_thread_.waker());
  archive_thread_.host(*archive_feed_);
  if (const uint64_t bytes = config_.raft.max_catch_up_bytes)
    state_.catch_up_log_bytes.store(bytes);
  log_reader_ = std::make_unique<replica::LogReader>(*reader_files_, folder_.wal_path(), *raft_,
                                                     archive_thread_.waker());
  archive_thread_.host(*log_reader_);
  raft_->attach(*log_reader_);
  raft_->attach([this](std::optional<Monotonic> time) { raft_alarm_.set(time); });
  backup_writer_ = std::make_unique<replica::BackupWriter>(
      *store_, clock_, state_, folder_.cluster(), backup_thread_.waker());
  backup_thread_.host(*backup_writer_);
  scrubber_ = std::make_unique<replica::Scrubber>(
      *store_, clock_, state_, scrub_thread_.waker(),
      [this](bool damaged) { static_cast<void>(set_damage_known(folder_, damaged)); });
  scrub_thread_.host(*scrubber_);
}

void Node::make_loops() {
  long_reads_ = std::make_unique<LongReads>(*store_, state_, clock_, settings_, loops_,
                                            long_read_threads_of(config_));
  services_ = std::unique_ptr<NodeServices>(
      new NodeServices{clock_, state_, table_, history_table_, settings_, *store_, *raft_,
                       *snapshotter_, *peers_, loops_, *long_reads_, identity_,
                       [this](ShutdownMode mode) { stop(mode); }, FailedLogins(random_u64())});
  services_->settings_progress.began_below_floor = state_.awaits_level();
  services_->registry_prefixes = registry_prefixes_of(config_);
  services_->archive_feed = archive_feed_.get();
  services_->backup_writer = backup_writer_.get();
  if (redis_files_) {
    dump_saver_ = std::make_unique<DumpSaver>(*redis_files_, *store_, settings_, state_, clock_);
    services_->dump_saver = dump_saver_.get();
    services_->copy_refused = [this](const command::CommandSpec& spec) {
      note_refused_save(*dump_saver_, spec);
    };
  }
  const TopologyTracker::Published announce = [this](const Topology& before, const Topology& now) {
    sentinel_->announce(before, now, loops_);
  };
  // Without a peer port, the configuration keeps the addresses of the first start.
  const TopologyTracker::OwnAddress own = [this] { return peers_->client_address(); };
  const bool is_outdated = peers_->self().peer_address.empty() && !own().empty();
  topology_ = std::make_unique<TopologyTracker>(*services_, sentinel_ ? announce : nullptr,
                                                is_outdated ? own : nullptr);
  for (uint32_t number = 0; number < io_threads_of(config_); ++number) {
    loops_.add(*services_);
  }
  peers_->on_loop_message([this](raft::NodeId from, peer::LoopMessage message) {
    loops_.from_peer(from, std::move(message));
  });
  // While the disk is fast, a loop runs the stages of the write path itself.
  for (uint32_t number = 0; number < loops_.size(); ++number) {
    ClientLoop& loop = loops_.loop(number);
    loop.events().host(write_host_.helper(
        {loop.events().waker(),
         [this] { return !state_.loading.active() && log_writer_->quick() && applier_->quick(); },
         [this, &loop] { return state_.leads_pending_batches && loop.events().asleep(); }}));
  }
}

Status Node::open_audit_log() {
  if (config_.audit.file.empty()) return ok();
  return AuditLog::open(config_.audit, folder_, *services_)
      .map([this](std::unique_ptr<AuditLog> log) {
        audit_ = std::move(log);
        if (!state_.read_only.load()) applier_->attach(audit_->recorder());
      });
}

void Node::publish_settings(const Config& config) {
  constexpr uint64_t kKeyUsesInBudget = 16;
  publish_slow_thresholds(state_, config);
  state_.key_uses.set_counting(config.cache.lfu_log_factor, config.cache.lfu_decay_minutes);
  state_.key_uses.set_bytes_max(cache_bytes_of(config) / kKeyUsesInBudget);
  const NotifyFlags flags = config.watch.notify_keyspace_events;
  state_.notifies_misses.store(flags.active() && flags.has(NotifyFlags::kKeyMiss));
  state_.notifies_new_keys.store(flags.active() && flags.has(NotifyFlags::kNewKey));
  state_.notifies_replaced.store(flags.active() && flags.has(NotifyFlags::kReplaced));
  state_.notifies_fields.store(flags.has(NotifyFlags::kHash) && flags.has(NotifyFlags::kSubkeys));
}

// Passes options to the parts that do not read the settings each time. It passes all of them,
// whatever was changed: an option that is missing here would be accepted but have no effect.
void Node::settings_changed(const Config& config) {
  publish_settings(config);
  set_log_level(config.log.level);
  raft_->post(stage_options(config));
  peers_->set_access(config);
  peers_->announce(config);
}

Status Node::run(bool handle_signals) {
  if (handle_signals) note_stop_signals();
  Result<PidFile> pid_file = PidFile::write(config_.server.pid_file);
  if (!pid_file) return tl::unexpected(pid_file.error());
  running_since_ = clock_.monotonic();
  measure_disk();  // a sole member logs its space budget before the first write
  raft_alarm_.start([this] { raft_->post(replica::RaftStage::AlarmRang{}); });
  write_host_.start();
  snapshotter_thread_.start();
  long_reads_->start();
  archive_thread_.start();
  backup_thread_.start();
  scrub_thread_.start();
  rdb_exporter_ = std::make_unique<RdbExporter>(*store_, settings_, *state_.spare_room);
  services_->rdb_exporter = rdb_exporter_.get();
  peers_->start();
  tick_timer_ = std::make_unique<net::Timer>(control_, [this] { tick(); });
  tick_timer_->every(std::chrono::milliseconds(config_.raft.tick_ms));
  disk_timer_ = std::make_unique<net::Timer>(control_, [this] { maintain_disk(); });
  disk_timer_->every(kDiskPeriod);
  look_timer_ = std::make_unique<net::Timer>(control_, [this] {
    peers_->post_look();
    time_lag_.look();
    if (audit_) audit_->look();
    if (dump_saver_) dump_saver_->look();
    certificates_.look(static_cast<int64_t>(clock_.wall_ms() / 1000));
  });
  look_timer_->every(kLookPeriod);
  ready_timer_ = std::make_unique<net::Timer>(control_, [this] { become_ready(); });
  ready_timer_->every(kReadyPeriod);
  maintain_disk();
  raft_->post(replica::RaftStage::Tick{});
  if (http_) http_->start();
  if (etcd_) etcd_->start();
  if (registry_thread_) registry_thread_->start();
  control_.run();
  shut_down();
  if (handle_signals && begins_again()) exit_on_stop_signals();
  // A node that was told to stop does not begin again, however late it was told.
  if (take_stop_signal() != 0 || handing_over_until_ns_.load() != 0) again_.store(Again::kNo);
  return outcome_;
}

// A leader hands over leadership first, so that clients notice no pause. Then the commands in
// flight are answered. tick() does both, and ends the process.
void Node::stop(ShutdownMode mode) {
  shutdown_mode_.store(mode);
  if (!state_.leader.load() || !state_.has_peers.load() || handing_over_until_ns_.load() != 0) {
    return handing_over_until_ns_.store(1);
  }
  const auto patience = std::chrono::milliseconds(config_.raft.election_timeout_ms);
  handing_over_until_ns_.store((clock_.monotonic() + patience).count());
  auto done = [this](bool taken_over, const std::string&) {
    // No other member can take over, so there is nothing to wait for.
    if (!taken_over) handing_over_until_ns_.store(1);
  };
  raft_->post(replica::RaftStage::Change{replica::TransferLeadership{}, std::move(done)});
}

void Node::end_for_good(const std::string& message) {
  removed_.store(true);
  log_error("{}", message);
  control_.stop();
}

void Node::hand_over() {
  const int64_t until = handing_over_until_ns_.load();
  const bool takeover = again_.load() == Again::kTakeover;
  if (until == 0 && !takeover) return;
  if (preparation_) preparation_->cancel();
  if (state_.leader.load() && clock_.monotonic().count() < until) return;
  listeners_.clear();
  // In a takeover no write can succeed, so only replies that are on their way are waited for.
  const std::chrono::milliseconds patience(
      takeover ? 0 : settings_.snapshot()->server.request_timeout_ms);
  // Its calls need the client loops.
  if (etcd_ && loops_started_ && !etcd_->drain(patience)) return;
  if (!loops_started_ || loops_.drain_connections(clock_.monotonic(), patience)) control_.stop();
}

void Node::tick() {
  if (disk_.is_measure_due()) measure_disk();
  raft_->post(replica::RaftStage::Tick{});
  topology_->look();
  if (state_.has_peers.load()) loops_.use_cluster_ids(identity_.run);
  certificates_.reload_if_requested();
  if (!gave_up_store_) scrubber_->look();  // its files are gone, which is no damage
  if (const int signal = take_stop_signal()) stop_for_signal(signal);
  hand_over();
  if (on_tick_) on_tick_();
}

// The control loop must not wait for the disk. A failure, as on a full disk, is tried again at the
// next look.
void Node::note_feature_level() {
  using namespace std::chrono_literals;
  if (noting_level_.valid() && noting_level_.wait_for(0s) != std::future_status::ready) return;
  if (!folder_.lacks_level(state_.feature_level.load())) return;
  noting_level_ = std::async(std::launch::async, [this] { save_feature_level(); });
}

void Node::save_feature_level() {
  const Status noted = folder_.note_level(state_.feature_level.load());
  if (!noted) log_debug("{}", noted.error().message);
}

storage::StoreStats Node::measure_disk() {
  // The room that a store was given up for is for the snapshot.
  return disk_.measure(*store_, settings_.snapshot()->storage.min_free_bytes, !gave_up_store_);
}

void Node::note_symptoms() {
  state_.symptoms.store(own_symptoms(*services_, certificates_, ready_.load()).bits);
}

void Node::maintain_disk() {
  const std::shared_ptr<const Config> config = settings_.snapshot();
  Config::Storage options = config->storage;
  options.checkpoint_log_bytes = log_memory_of(*config).replayed_bytes;
  note_feature_level();
  const storage::StoreStats stats = measure_disk();
  note_symptoms();
  if (http_) http_->look(stats);
  // No checkpoint while the data must be replaced, because the log has to reach back to the
  // snapshot that replaces them.
  if (state_.rebuild_from.load() == 0) checkpoints_.look(options, *store_, *snapshotter_);
  reclaimer_.look(stats, checkpoints_.busy_at(), *snapshotter_);
  archive_feed_->look();
  scrubber_->set_options(options);
  look_for_recovery();
  const raft::Index postponed(state_.compaction_postponed.load());
  if (postponed != raft::Index()) log_writer_->post_compact(postponed);
}

// Stops the parts in reverse order. No new work is accepted, then work in progress is finished, and
// then the checkpoint is taken.
void Node::shut_down() {
  notify_service_manager("STOPPING=1");
  disk_.begin_to_stop();
  applier_->stop_speculating();
  applier_->stop_waiting();
  tick_timer_.reset();
  // The applier may be waiting for a write-back that has no room.
  if (gives_up_store()) state_.additions_stop.store(true);
  ready_timer_.reset();
  disk_timer_.reset();
  look_timer_.reset();
  if (http_) http_->stop();
  if (etcd_) etcd_->stop();
  if (registry_thread_) registry_thread_->stop();
  if (dns_) dns_->close();
  if (consul_) consul_->close();
  checker_.reset();
  listeners_.clear();
  pending_sockets_.clear();
  if (preparation_) preparation_->cancel();
  preparation_.reset();
  loops_.stop();
  scrubber_->stop();
  scrub_thread_.stop();
  rdb_exporter_.reset();
  if (dump_saver_) dump_saver_->stop();
  archive_thread_.stop();
  archive_feed_->close();
  long_reads_->stop();
  raft_alarm_.stop();
  peers_->stop();
  // The next start replays the rest.
  replay_reader_.reset();
  if (!ready_.load()) state_.loading.abandon();
  write_host_.stop();
  if (noting_level_.valid()) noting_level_.wait();
  save_feature_level();
  if (shutdown_mode_.load() != ShutdownMode::kNoCheckpoint && !begins_again()) {
    snapshotter_->post_checkpoint([](Status taken) {
      if (!taken) log_error("last checkpoint: {}", taken.error().message);
    });
  }
  snapshotter_thread_.stop();
  backup_thread_.stop();
  write_last_redis_files();
  if (ready_.load() && !state_.read_only.load()) {
    save_key_uses(folder_.path(), state_.key_uses, *state_.spare_room);
  }
  audit_.reset();
  note_restart();
  end_old_promises();
  log_info("stopped");
}

}  // namespace kvorum::server

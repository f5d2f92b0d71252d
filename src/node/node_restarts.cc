// The part of Node that deals with a damaged store, and that has it start again within its process:
// for a rebuild, or a takeover. It also keeps the promises of the run before.

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <thread>

#include "base/check.h"
#include "base/logger.h"
#include "config/log_memory.h"
#include "node/folder/damage_note.h"
#include "node/node.h"
#include "node/recovery/salvage.h"
#include "storage/store/store_swap.h"

namespace kvorum::server {

namespace {

// Enough to take part in elections.
constexpr uint64_t kRebuildLogBytesMin = 1 << 20;
constexpr std::chrono::milliseconds kWaitForRoom{50};
constexpr int kWaitsForRoomMax = 200;

}  // namespace

void Node::begin_again(Again why) {
  Again no = Again::kNo;
  if (again_.compare_exchange_strong(no, why)) return control_.stop();
  // The snapshot was installed while the node gave up waiting for it.
  if (no == Again::kUnaided && why == Again::kRebuilt) again_.compare_exchange_strong(no, why);
}

bool Node::notes_damage_in_tables() {
  return notes_damage_at_start(folder_, [this] {
    const Result<Salvaged> salvaged = salvage_folder(folder_, table_);
    return salvaged && salvaged->damaged;
  });
}

// A node that nobody can rebuild would end again at the next damaged page, perhaps in every replay.
Status Node::heed_damage_note() {
  damaged_ = can_be_rebuilt(folder_);
  may_go_unaided_ = damaged_ && !damage_prevents_start(folder_);
  if (const auto spared = damaged_ ? store_given_up_to(folder_) : std::nullopt) {
    gave_up_store_ = true;
    disk_.give_up_whole_reserve();
    if (Status s = give_up_entries(folder_, *spared); !s) log_warning("{}", s.error().message);
  }
  if (damaged_) return ok();
  log_error(
      "the store was found damaged, and can't be rebuilt from another voter: reading all of it");
  Result<Salvaged> salvaged = salvage_folder(folder_, table_);
  if (!salvaged || !salvaged->damaged) {
    // The errors have passed, or the usual start reports them.
    static_cast<void>(postpone_rebuild(folder_));
    return ok();
  }
  const storage::Losses& losses = salvaged->store->losses();
  log_error(
      "this node only serves reads, and refuses those of {} keys that are lost or outdated. Stop "
      "it and run 'kvorum salvage', which lists them and saves the others, or restore a backup "
      "into another folder",
      losses.all_outdated ? "all" : std::to_string(losses.keys.size() + losses.unnamed_count));
  state_.read_only.store(true);
  return as_stored_state(std::move(*salvaged)).map([this](StoredState state) {
    salvaged_ = std::move(state);
  });
}

// A snapshot may have been installed meanwhile.
Status Node::finish_giving_up() {
  if (state_.applied_index.load() > state_.store_spared_to.load()) return ok();
  disk_.give_up_whole_reserve();  // for the note
  return give_up_store(folder_, raft::Index(state_.store_spared_to.load()));
}

// The engine takes room from its own files once they are removed (storage/store/overlaid_file.h).
void Node::make_room_to_close() {
  const int waits = waits_for_room_.fetch_add(1);
  if (Status given_up = waits == 0 ? finish_giving_up() : ok(); !given_up) {
    die(given_up.error().message);
  }
  if (waits == kWaitsForRoomMax) {
    die("the disk is too full to close the store that this node gives up: start the node again");
  }
  std::this_thread::sleep_for(kWaitForRoom);
}

void Node::begin_rebuild(const raft::Recovered& recovered) {
  state_.rebuild_from.store(std::max<uint64_t>(1, recovered.snapshot.last.index.value()));
  if (gave_up_store_) {
    state_.rebuild_log_bytes.store(kRebuildLogBytesMin);
    return log_warning(
        "this node has given up its store to make room, so it serves no clients until the leader "
        "has sent it the cluster's data");
  }
  // A start may find one such amount in any case. More is left from earlier attempts.
  const uint64_t usual = log_memory_of(config_).replayed_bytes;
  uint64_t logged = 0;
  for (const raft::EntryPtr& entry : recovered.entries) logged += entry->bytes();
  state_.rebuild_log_bytes.store(
      std::max(2 * usual - std::clamp(logged, usual, 2 * usual), kRebuildLogBytesMin));
  log_error(
      "this node's data {}, so it serves no clients until the leader has sent it the cluster's. "
      "Should the other members be lost, remove {} and start it again to use its data as they are",
      damaged_ ? "are damaged" : "differ from the majority's",
      damaged_ ? damage_note_path(folder_) : folder_.divergence_path());
}

// Damage, or read errors that pass, may have hit all members at once, so that none can rebuild the
// others.
void Node::look_for_recovery() {
  if (damaged_ && !state_.scrub.damaged.load()) begin_again(Again::kRecovered);
  if (may_go_unaided_ && state_.nobody_rebuilds.load()) begin_again(Again::kUnaided);
}

// Stores the reason on disk, for the next start.
void Node::note_restart() {
  if (next_identity_) {
    log_warning("following the takeover by cluster {}", next_identity_->lineage.cluster);
    const Status noted = folder_.save_identity(*next_identity_);
    if (!noted) die(noted.error().message);
  }
  if (Status noted = note_rebuild(); !noted) die(noted.error().message);
}

Status Node::note_rebuild() {
  switch (again_.load()) {
    case Again::kDiverged:
      if (divergence_ == replica::kLacksRoom) return finish_giving_up();
      if (divergence_ == replica::kOwnDamage)
        return note_damage(folder_, "found by a scrub", false);
      log_error("this node's data differ from the majority's: {}", divergence_);
      return folder_.set_divergence(divergence_);
    case Again::kRebuilt:
      log_info("this node's data were replaced by the majority's");
      if (gave_up_store_) {
        std::error_code ignored;
        std::filesystem::remove_all(storage::set_aside_folder(folder_.store_path()), ignored);
      } else if (rebuilds()) {
        log_warning("its former store is kept in {}: remove that once you have checked the disk",
                    storage::set_aside_folder(folder_.store_path()));
      }
      return folder_.set_divergence("").and_then([this] { return forget_damage(folder_); });
    case Again::kRecovered:
      return forget_damage(folder_);
    case Again::kUnaided:
      log_error("no intact voter leads, so this node serves what it can until one does");
      return postpone_rebuild(folder_);
    case Again::kNo:
    case Again::kTakeover:
      break;
  }
  return ok();
}

// A leader's lease may still rest on what this node promised with a longer election timeout.
Status Node::begin_promises() {
  const Result<uint64_t> promised = folder_.promised_ms();
  if (!promised) return tl::unexpected(promised.error());
  promised_ms_ = *promised;
  if (config_.raft.election_timeout_ms <= promised_ms_) return ok();
  return folder_.note_promise(config_.raft.election_timeout_ms);
}

// If every promise of an earlier run has ended by now, it can be forgotten. Otherwise it is kept
// for one more start.
void Node::end_old_promises() {
  if (config_.raft.election_timeout_ms >= promised_ms_) return;
  if (clock_.monotonic() - opened_ <= std::chrono::milliseconds(promised_ms_)) return;
  if (Status s = folder_.note_promise(config_.raft.election_timeout_ms); !s) {
    log_warning("{}", s.error().message);
  }
}

}  // namespace kvorum::server

#include "replica/replay_reader.h"

#include <chrono>
#include <span>
#include <string_view>
#include <utility>
#include <variant>

#include "base/compartment.h"
#include "command/batch.h"

namespace kvorum::replica {

namespace {

// The applier is working on the entries before this, and reads their pages itself.
constexpr uint64_t kAheadMin = 64 << 10;
// Pages that are read too early may have left a small cache when they are needed.
constexpr uint64_t kAheadMax = 256 << 10;
constexpr std::chrono::microseconds kPause{500};

// Almost every command that writes has its only key, or its first one, as its first argument.
void read_key(storage::View& view, std::span<const std::string_view> args) {
  if (args.size() > 1) static_cast<void>(view.header(args[1]));
}

}  // namespace

ReplayReader::ReplayReader(storage::Store& store, const NodeState& state,
                           std::vector<raft::EntryPtr> entries)
    : state_(state),
      entries_(std::move(entries)),
      reader_(store.new_long_reader()),
      thread_(start_thread([this] { run(); })) {}

ReplayReader::~ReplayReader() {
  stopped_.store(true);
  thread_.join();
}

void ReplayReader::run() {
  while (!stopped_.load(std::memory_order_relaxed)) {
    drop_replayed();
    while (next_.entry < entries_.size() && next_.bytes < replayed_.bytes + kAheadMin) {
      advance(next_);
    }
    if (next_.entry == entries_.size()) return;
    if (next_.bytes > replayed_.bytes + kAheadMax) {
      std::this_thread::sleep_for(kPause);
      continue;
    }
    read_keys(*entries_[next_.entry]);
    advance(next_);
  }
}

void ReplayReader::advance(Position& position) const {
  position.bytes += entries_[position.entry++]->bytes();
}

void ReplayReader::drop_replayed() {
  const raft::Index applied(state_.applied_index.load(std::memory_order_relaxed));
  while (replayed_.entry < entries_.size() && entries_[replayed_.entry]->id.index <= applied) {
    const size_t done = replayed_.entry;
    advance(replayed_);
    entries_[done].reset();
  }
  if (next_.entry < replayed_.entry) next_ = replayed_;
}

void ReplayReader::read_keys(const raft::Entry& entry) {
  if (entry.kind != raft::EntryKind::kCommands) return;
  storage::View& view = reader_->begin();
  command::BatchReader batch(entry.data);
  for (command::BatchItem item; batch.next(item);) {
    if (const auto* command = std::get_if<command::BatchCommand>(&item)) {
      read_key(view, command->args);
    } else if (const auto* transaction = std::get_if<command::BatchTransaction>(&item)) {
      for (const auto& args : transaction->commands) read_key(view, args);
    }
  }
  reader_->end();
}

}  // namespace kvorum::replica

#include "replica/consensus/tail_notes.h"

#include "raft/configuration.h"

namespace kvorum::replica {

namespace {

constexpr NoteType<raft::Index> kTailNote{"everywhere"};
constexpr uint64_t kTellTailAfterBytes = 512 << 10;

}  // namespace

// The note of a former leader is true too.
void TailNotes::heard(const Note& note) {
  if (const auto tail = kTailNote.read(note)) core_.note_everywhere(std::get<0>(*tail));
}

// After much was logged, the notes go on until the slowest member has all of that.
void TailNotes::tick() {
  if (core_.role() != raft::Role::kLeader) return;
  const uint64_t logged = state_.wal_appended_bytes.load(std::memory_order_relaxed);
  if (logged - told_at_bytes_ >= kTellTailAfterBytes) {
    told_at_bytes_ = logged;
    untold_until_ = core_.commit_index();
  }
  if (told_ >= untold_until_ || told_ >= core_.everywhere()) return;
  told_ = core_.everywhere();
  for (const raft::NodeId member : raft::others(core_.configuration(), core_.leader())) {
    peers_.tell(member, kTailNote(told_));
  }
}

}  // namespace kvorum::replica

#include "replica/consensus/tail_notes.h"

#include <string_view>

#include "base/parse_number.h"
#include "raft/configuration.h"

namespace kvorum::replica {

namespace {

constexpr std::string_view kAboutTail = "everywhere";
constexpr uint64_t kTellTailAfterBytes = 512 << 10;

}  // namespace

// The note of a former leader is true too.
bool TailNotes::heard(const std::vector<std::string>& note) {
  if (note.size() != 2 || note[0] != kAboutTail) return false;
  core_.note_everywhere(raft::Index(parse_number<uint64_t>(note[1]).value_or(0)));
  return true;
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
    peers_.send(member, peer::Request{0, {std::string(kAboutTail), std::to_string(told_.value())}});
  }
}

}  // namespace kvorum::replica

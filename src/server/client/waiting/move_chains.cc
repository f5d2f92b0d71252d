#include "server/client/waiting/move_chains.h"

#include <algorithm>
#include <chrono>

#include "server/client/loops.h"

namespace kvorum::server {

namespace {

// Clients that keep moving elements in a circle form a chain without an end.
constexpr uint32_t kChainRoundsMax = 16;
constexpr std::chrono::seconds kChainTimeout{2};

}  // namespace

void MoveChains::note_write(Session& session, const command::CommandSpec& spec,
                            command::Args args) const {
  const AwaitedMoves& moves = loop_.node.awaited_moves;
  if (moves.empty() || session.pipeline.woke_moves) return;
  session.pipeline.woke_moves = std::ranges::any_of(
      command::keys_of(spec, args), [&](std::string_view key) { return moves.may_have(key); });
}

void MoveChains::wait(Session& session) {
  session.pipeline.woke_moves = false;
  scheduler_.suspend(session, Awaited::kMoves, loop_.now() + kChainTimeout);
  begin_round(std::make_shared<Reader>(Reader{session.reference(), session.input.command_end}));
}

// The applier posts events before outcomes. So each loop has heard of the write, and of the moves
// of the last round, when it gets this task.
void MoveChains::begin_round(const std::shared_ptr<Reader>& reader) {
  ++reader->rounds;
  reader->links = loop_.node.awaited_moves.links();
  reader->loops_missing = loop_.loops.size();
  const Report report = [this, reader] {
    loop_.mailbox.post_call([this, reader] { loop_done(reader); });
  };
  loop_.loops.post_to_each<MoveChains>(
      [report](MoveChains& each) { each.asked_.push_back(report); });
}

void MoveChains::finish_turn() {
  for (Report& report : asked_) owed_.emplace_back(sent_, std::move(report));
  asked_.clear();
  for (; !owed_.empty() && owed_.front().first <= tried_; owed_.pop_front()) owed_.front().second();
}

void MoveChains::loop_done(const std::shared_ptr<Reader>& reader) {
  Session* const session = loop_.sessions.find(reader->session);
  if (session == nullptr || session->input.command_end != reader->command_end) return;
  if (--reader->loops_missing > 0) return;
  const bool ended = reader->links == loop_.node.awaited_moves.links();
  if (!ended && reader->rounds < kChainRoundsMax) return begin_round(reader);
  scheduler_.wake(*session, Awaited::kMoves);
}

}  // namespace kvorum::server

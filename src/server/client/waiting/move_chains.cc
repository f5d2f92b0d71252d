#include "server/client/waiting/move_chains.h"

#include <algorithm>
#include <chrono>

#include "server/client/loop_group.h"

namespace kvorum::server {

namespace {

// Clients that keep moving elements in a circle form a chain without an end.
constexpr uint32_t kChainRoundsMax = 16;
constexpr std::chrono::seconds kChainPatience{2};

}  // namespace

void MoveChains::note_write(Session& session, const command::CommandSpec& spec,
                            command::Args args) const {
  const AwaitedMoves& moves = loop_.node.awaited_moves;
  if (moves.empty() || session.woke_moves) return;
  session.woke_moves = std::ranges::any_of(
      command::keys_of(spec, args), [&](std::string_view key) { return moves.may_have(key); });
}

void MoveChains::wait(Session& session) {
  // It asks again whenever input arrives.
  if (std::exchange(session.waits, true)) return;
  Reader& reader = readers_[++last_number_];
  reader.session = session.reference();
  reader.deadline = loop_.now() + kChainPatience;
  begin_round(last_number_, reader);
}

// The applier posts events before outcomes. So each loop has heard of the write, and of the moves
// of the last round, when it gets this task.
void MoveChains::begin_round(uint64_t number, Reader& reader) {
  LoopGroup& loops = loop_.node.loops;
  ++reader.rounds;
  reader.links = loop_.node.awaited_moves.links();
  reader.loops_missing = loops.size();
  const auto report = [asker = &loops.loop(loop_.number), this, number] {
    asker->post_task([this, number](ClientLoop& /*loop*/) { loop_done(number); });
  };
  loops.post_all(
      [report](ClientLoop& loop) { loop.blocked_writes().chains().asked_.emplace_back(report); });
}

void MoveChains::finish_turn() {
  for (Report& report : asked_) owed_.emplace_back(sent_, std::move(report));
  asked_.clear();
  for (; !owed_.empty() && owed_.front().first <= tried_; owed_.pop_front()) owed_.front().second();
}

void MoveChains::loop_done(uint64_t number) {
  const auto found = readers_.find(number);
  if (found == readers_.end()) return;
  Reader& reader = found->second;
  if (--reader.loops_missing > 0) return;
  const bool ended = reader.links == loop_.node.awaited_moves.links();
  if (ended || reader.rounds == kChainRoundsMax) return release(found);
  begin_round(number, reader);
}

void MoveChains::look_after() {
  while (!readers_.empty() && readers_.begin()->second.deadline <= loop_.now()) {
    release(readers_.begin());
  }
}

void MoveChains::release(Readers::iterator reader) {
  Session* session = loop_.sessions.find(reader->second.session);
  readers_.erase(reader);
  if (session == nullptr) return;
  session->waits = session->paused = session->woke_moves = false;
  session->resume(loop_.now());
}

}  // namespace kvorum::server

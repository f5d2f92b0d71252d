#include "server/client/introspection/slow_notes.h"

#include <utility>

#include "server/client/loops.h"

namespace kvorum::server {

namespace {

void note_slow(const LoopContext& loop, replica::SlowNote note) {
  if (loop.number == 0) return loop.node.diagnostics.add(std::move(note), loop.config());
  loop.loops.slow(std::move(note));
}

}  // namespace

void note_slow_command(const LoopContext& loop, const Session& session,
                       const command::CommandSpec& spec, command::Args args, Monotonic elapsed) {
  note_slow(loop, replica::slow_command(spec, args, loop.node.clock.wall_ms(), elapsed,
                                        session.info.address, session.info.name));
}

void note_large(const LoopContext& loop, const Session& session, const command::CommandSpec& spec,
                command::Args args, std::string_view event, size_t bytes) {
  replica::SlowNote note{event, loop.node.clock.wall_ms()};
  if (args.empty() || has_flag(spec, command::kFlagNoSlowlog)) {
    note.args.emplace_back(spec.name);
  } else {
    note.args = replica::shortened(replica::redacted(spec, args));
  }
  note.address = session.info.address;
  note.client_name = replica::shortened_name(session.info.name);
  note.bytes = static_cast<int64_t>(bytes);
  note_slow(loop, std::move(note));
}

// The applier knows the command. Only the loop knows which client sent it.
void note_slow_writes(const LoopContext& loop, const WriteBatcher& writes,
                      replica::BatchOutcome& outcome) {
  for (replica::SlowWrite& write : outcome.slow) {
    const WriteTarget& target = writes.target(outcome.batch, write.item);
    const Session* session = loop.sessions.find(target.slot, target.session_id);
    if (session != nullptr && !write.note.args.empty()) {
      write.note.address = session->info.address;
      write.note.client_name = replica::shortened_name(session->info.name);
    }
    note_slow(loop, std::move(write.note));
  }
}

}  // namespace kvorum::server

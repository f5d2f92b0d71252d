#include "server/client/disk_admission.h"

#include <algorithm>
#include <array>
#include <string>
#include <vector>

#include "command/parse.h"
#include "command/space_guard.h"

namespace kvorum::server {
namespace {

// A write that the executor refuses has taken room in the log, so it must be short.
constexpr uint64_t kDoubtfulBytesMax = 64 << 10;
// This much of the disk is kept for logging plain removals.
constexpr uint64_t kFreeForRemovalsBytes = 24 << 20;

uint64_t bytes_of_words(command::Args args) {
  uint64_t bytes = 0;
  for (const std::string_view arg : args) bytes += arg.size();
  return bytes;
}

bool adds_data(const command::CommandSpec& spec) {
  return runs_script(spec) || command::growth_of(spec) >= command::Growth::kPrepares;
}

// Or loads a script that may do so, or remove something.
bool may_renew(const command::CommandSpec& spec, command::Args args) {
  const auto keeps_deadline = [](std::string_view word) {
    return std::ranges::any_of(
        std::array{"px", "ex", "pxat", "exat", "keepttl"},
        [word](const char* option) { return command::is_word(word, option); });
  };
  return spec.name == "setex" || spec.name == "psetex" || spec.name == "script|load" ||
         (spec.name == "set" && std::ranges::any_of(args.subspan(3), keeps_deadline));
}

// While the cluster has room, a node without any sends its clients elsewhere instead.
bool leaves_it_to_executor(const replica::NodeState& state, uint64_t bytes) {
  return bytes <= kDoubtfulBytesMax && state.space.is_used_up() && has_room_to_log(state);
}

// The log would need room for these bytes, even if the write is then refused.
bool exceeds_budget(const replica::NodeState& state, uint64_t bytes) {
  if (bytes <= command::kPassingBytesMin) return false;
  const std::optional<command::SpaceBudget> budget = state.space.budget();
  return budget && bytes > budget->room_with_spare();
}

}  // namespace

bool has_room_to_log(const replica::NodeState& state) {
  return !state.log_blocked.load() && state.disk_free_bytes.load() >= kFreeForRemovalsBytes;
}

bool disk_admits_users(const replica::NodeState& state, uint64_t bytes) {
  return !state.refuses_writes() ||
         (!state.read_only.load() && bytes <= kDoubtfulBytesMax && has_room_to_log(state));
}

bool disk_admits(const replica::NodeState& state, const command::CommandSpec& spec,
                 command::Args args, bool queued) {
  const uint64_t bytes = bytes_of_words(args);
  if (exceeds_budget(state, bytes) && adds_data(spec)) return false;
  if (!state.refuses_writes()) return true;
  if (!adds_data(spec)) return !state.log_blocked.load();
  return (queued || may_renew(spec, args)) && leaves_it_to_executor(state, bytes);
}

bool disk_admits(const replica::NodeState& state, const QueuedTransaction& transaction) {
  if (!state.refuses_writes() && !exceeds_budget(state, transaction.bytes)) return true;
  uint64_t added_bytes = 0;
  bool may_free = false;
  bool only_renews = true;
  for (const QueuedCommand& queued : transaction.commands) {
    if (!is_write(*queued.spec)) continue;
    may_free |= !adds_data(*queued.spec) || runs_script(*queued.spec);
    if (!adds_data(*queued.spec)) continue;
    const std::vector<std::string_view> args(queued.args.begin(), queued.args.end());
    added_bytes += bytes_of_words(args);
    only_renews &= may_renew(*queued.spec, args);
  }
  if (!state.refuses_writes()) return !exceeds_budget(state, added_bytes);
  if (added_bytes == 0) return !state.log_blocked.load();
  return (may_free || only_renews) && leaves_it_to_executor(state, added_bytes);
}

bool disk_admits(const replica::NodeState& state, const command::ScriptTrace& tried,
                 command::Args args) {
  const uint64_t bytes = bytes_of_words(args);
  if (tried.wants_room && exceeds_budget(state, bytes)) return false;
  // The raft stage refuses the writes of a read-only node, with the right reason.
  if (!state.refuses_writes() || state.read_only.load()) return true;
  if (!tried.wants_to_write) return false;
  return tried.wants_room ? leaves_it_to_executor(state, bytes) : has_room_to_log(state);
}

}  // namespace kvorum::server

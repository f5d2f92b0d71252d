#include "replica/slow_writes.h"

#include <algorithm>
#include <span>
#include <string_view>
#include <utility>

#include "command/batch.h"

namespace kvorum::replica {

namespace {

// More than SLOWLOG usually keeps.
constexpr size_t kNotesMax = 1024;

struct SlowCall {
  size_t item = 0;
  std::vector<std::string_view> args;
  Monotonic elapsed{0};
};

std::vector<SlowCall> slow_calls(const raft::Entry& entry, const command::CommandTimes& times,
                                 Monotonic threshold) {
  std::vector<SlowCall> calls;
  command::BatchReader reader(entry.data);
  command::BatchItem item;
  auto inner = times.in_transactions.begin();
  for (size_t i = 0; i < times.items.size() && reader.next(item); ++i) {
    const auto* one = std::get_if<command::BatchCommand>(&item);
    if (one != nullptr && times.items[i] >= threshold)
      calls.push_back({i, one->args, times.items[i]});
    const auto* several = std::get_if<command::BatchTransaction>(&item);
    for (; inner != times.in_transactions.end() && inner->item == i; ++inner) {
      // A snapshot may have replaced the entry that was timed by another one that is half done.
      if (several == nullptr || inner->command >= several->commands.size()) continue;
      if (inner->elapsed >= threshold)
        calls.push_back({i, several->commands[inner->command], inner->elapsed});
    }
  }
  return calls;
}

}  // namespace

std::vector<SlowWrite> slow_writes(const raft::Entry& entry, const command::CommandTable& table,
                                   UnixMillis at, const command::CommandTimes& times,
                                   Monotonic threshold) {
  if (entry.kind != raft::EntryKind::kCommands) return {};
  const std::vector<SlowCall> calls = slow_calls(entry, times, threshold);
  std::vector<SlowWrite> writes;
  for (const SlowCall& call : std::span(calls).last(std::min(calls.size(), kNotesMax))) {
    const command::CommandSpec* spec = table.find(call.args);
    if (spec == nullptr) continue;
    writes.push_back({call.item, slow_command(*spec, call.args, at, call.elapsed, {}, {})});
  }
  return writes;
}

}  // namespace kvorum::replica

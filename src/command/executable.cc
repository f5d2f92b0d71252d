#include "command/executable.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <variant>

#include "base/check.h"
#include "command/batch.h"
#include "command/parse.h"
#include "state/database.h"
#include "state/keyspace.h"

namespace kvorum::command {

namespace {

// The maximum of storage.max_value_bytes.
constexpr uint64_t kValueBytesLimit = uint64_t{512} << 20;
// Far more than any node restarts. The limit leaves room for the larger numbers of later
// incarnations.
constexpr uint64_t kIncarnationMax = uint64_t{1} << 62;

// Reads with more arguments may look up so many keys or elements that it takes long.
constexpr size_t kFewArguments = 100;
constexpr uint64_t kStepsPerArgument = 100;

}  // namespace

const CommandSpec* find_loggable(const CommandTable& table, Args args) {
  const CommandSpec* spec = table.find(args);
  const bool loggable = spec != nullptr && (std::holds_alternative<Read>(spec->handler) ||
                                            std::holds_alternative<Write>(spec->handler));
  return loggable && table.refusal(spec, args).empty() ? spec : nullptr;
}

Read read_of(const CommandSpec& spec) {
  if (const auto* read = std::get_if<Read>(&spec.handler)) return *read;
  CHECK(runs_script(spec), "{} does not run on a view", spec.name);
  return {std::get<Write>(spec.handler).run};
}

void run_read(const Read& read, Keyspace& keys, Args args, resp::ReplyWriter& reply) {
  keys.select(split_key(args[0]).database);
  if (keys.keys().databases().awaits_repair(keys.database())) [[unlikely]] {
    return reply.error(errors::kDatabaseInRepair);
  }
  if (args.size() > kFewArguments && !keys.spend(args.size() * kStepsPerArgument)) {
    return reply.leave_out();
  }
  const size_t begin = reply.buffer().size();
  read.run(keys, args, reply);
  // The handler may have announced more elements than it then found.
  if (!keys.view().consistent()) [[unlikely]] {
    reply.buffer().resize(begin);
    reply.error(kViewLost);
  }
}

size_t working_bytes_max(const Keyspace& keys, const resp::ReplyWriter& reply) {
  constexpr size_t kAlwaysBytes = 16 << 20;
  if (keys.in_write() && !keys.feature_level().has_bounded_scripts()) return SIZE_MAX;
  return std::max(reply.room(), kAlwaysBytes);
}

bool is_executable(const CommandTable& table, std::string_view data) {
  const auto is_known = [&](Args args) { return find_loggable(table, args) != nullptr; };
  const std::optional<BatchIdentity> identity = identity_of(data);
  if (identity && identity->incarnation > kIncarnationMax) return false;
  BatchReader reader(data);
  if (reader.value_bytes_max() > kValueBytesLimit) return false;
  if (reader.work_limits().databases > kDatabasesMax) return false;
  BatchItem item;
  while (reader.next(item)) {
    const auto* command = std::get_if<BatchCommand>(&item);
    const auto* transaction = std::get_if<BatchTransaction>(&item);
    if (command != nullptr && !is_known(command->args)) return false;
    if (transaction != nullptr && !std::ranges::all_of(transaction->commands, is_known)) {
      return false;
    }
  }
  return reader.ok();
}

}  // namespace kvorum::command

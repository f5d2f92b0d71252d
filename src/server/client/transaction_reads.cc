#include "server/client/transaction_reads.h"

#include <algorithm>
#include <limits>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "command/executable.h"
#include "command/executor.h"
#include "server/client/hello.h"
#include "server/client/write_load.h"
#include "server/client_memory.h"
#include "state/database.h"

namespace kvorum::server {

HandledByTransaction handled_by(command::Keyspace& keys, std::span<const QueuedCommand> commands,
                                uint64_t value_bytes_max) {
  const uint64_t bytes_max = command::transaction_reply_bytes_max(value_bytes_max);
  keys.allow(command::kTransactionStepsMax);
  uint64_t written = 0;
  uint64_t returned = 0;
  uint64_t answered = 0;
  std::string text;
  for (const QueuedCommand& queued : commands) {
    const std::vector<std::string_view> args(queued.args.begin(), queued.args.end());
    if (const auto* write = std::get_if<command::Write>(&queued.spec->handler)) {
      const WriteLoad load = write_load(*write, args, keys);
      written += load.handled;
      returned += load.returned;
    } else if (const auto* read = std::get_if<command::Read>(&queued.spec->handler)) {
      text.clear();
      resp::ReplyWriter reply(text, resp::Protocol::kResp2, bytes_max - answered);
      command::run_read(*read, keys, args, reply);
      if (reply.incomplete()) return {bytes_max, true};
      answered = std::min(answered + text.size(), bytes_max);
    }
    if (written > bytes_max) return {bytes_max, true};
  }
  return {written + answered + returned, false, returned};
}

EventId seen_after(const command::ReachedRevision& reached, uint64_t changes) {
  if (!reached.changed) return last_change_of(reached.revision);
  if (changes == 0) return last_change_of(reached.revision - 1);
  constexpr uint64_t kChangeMax = std::numeric_limits<uint32_t>::max();
  return {reached.revision, static_cast<uint32_t>(std::min(changes - 1, kChangeMax))};
}

command::WorkLimits work_limits_of(const Config& config) {
  return {.bulk_rows_max = config.storage.max_bulk_rows,
          .script_steps_max = config.scripts.max_steps,
          .script_bytes_max = config.scripts.max_memory_bytes,
          .key_bytes_max = config.storage.max_key_bytes};
}

bool on_data(const QueuedCommand& command) {
  return !std::holds_alternative<command::Local>(command.spec->handler);
}

EventId last_change(command::Keyspace& keys, std::string_view key) {
  const std::optional<storage::KeyHeader> header = keys.keys().header(key);
  return header && !keys.due(*header) ? header->modified : EventId{};
}

std::vector<resp::Protocol> data_protocols(const Session& session, const Users& users,
                                           const std::vector<QueuedCommand>& commands) {
  auto is_hello = [](const QueuedCommand& queued) { return queued.spec->name == "hello"; };
  if (std::ranges::none_of(commands, is_hello)) return {};
  std::vector<resp::Protocol> protocols;
  resp::Protocol protocol = session.protocol;
  for (const QueuedCommand& queued : commands) {
    if (on_data(queued)) {
      protocols.push_back(protocol);
    } else if (is_hello(queued)) {
      const std::vector<std::string_view> args(queued.args.begin(), queued.args.end());
      protocol = protocol_after_hello(session, protocol, users, args);
    }
  }
  return protocols;
}

bool read_unless_changed(command::Keyspace& keys, std::span<const command::Watched> watched,
                         const command::ArgumentLimits& limits, RunningTransaction& running,
                         resp::Protocol protocol, size_t bytes_max,
                         std::span<const resp::Protocol> protocols) {
  running.data_replies.clear();
  running.cut = false;
  running.scripts.begin(running.scripts.with_arguments);
  keys.script().trace = &running.scripts;
  const bool unchanged = std::ranges::all_of(watched, [&](const command::Watched& each) {
    return last_change(keys, each.key) == each.modified;
  });
  if (!unchanged) return false;
  for (const QueuedCommand& queued : running.commands) {
    if (!on_data(queued)) continue;
    std::string text;
    const size_t number = running.data_replies.size();
    resp::ReplyWriter reply(text, protocols.empty() ? protocol : protocols[number], bytes_max);
    const std::vector<std::string_view> args(queued.args.begin(), queued.args.end());
    if (bytes_max == 0) {
      reply.leave_out();
    } else if (command::admissible(*queued.spec, args, limits, reply)) {
      command::run_read(command::read_of(*queued.spec), keys, args, reply);
    }
    if (reply.incomplete()) {
      running.cut = true;
      text.clear();
      text.shrink_to_fit();
      resp::ReplyWriter(text, reply.protocol()).error(kReplyTooLong);
      bytes_max = 0;
    }
    bytes_max -= std::min(bytes_max, text.size());
    running.data_replies.push_back(std::move(text));
  }
  return true;
}

}  // namespace kvorum::server

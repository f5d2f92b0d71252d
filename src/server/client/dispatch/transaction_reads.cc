#include "server/client/dispatch/transaction_reads.h"

#include <algorithm>
#include <limits>
#include <string>
#include <utility>
#include <variant>

#include "command/executable.h"
#include "command/executor.h"
#include "server/client/users/hello.h"
#include "server/writes/write_load.h"

namespace kvorum::server {

namespace {

// For trying the reads of a transaction: about 20 ms, and the size of one reply.
constexpr uint64_t kTriedStepsMax = 4 << 20;
constexpr uint64_t kTriedReplyBytesMax = 16 << 20;

}  // namespace

HandledByTransaction handled_by(command::Keyspace& keys, std::span<const QueuedCommand> commands,
                                uint64_t reply_bytes_max) {
  keys.allow(kTriedStepsMax);
  uint64_t written = 0;
  uint64_t returned = 0;
  uint64_t answered = 0;
  bool tries_reads = true;
  std::string text;
  std::vector<std::string_view> args;
  for (const QueuedCommand& queued : commands) {
    args.assign(queued.args.begin(), queued.args.end());
    const auto* read = std::get_if<command::Read>(&queued.spec->handler);
    if (is_write(*queued.spec)) {
      const WriteLoad load = write_load(*queued.spec, args, keys);
      written += load.handled;
      returned += load.returned;
    } else if (read != nullptr && tries_reads) {
      text.clear();
      resp::ReplyWriter reply(text, resp::Protocol::kResp2, kTriedReplyBytesMax);
      command::run_read(*read, keys, args, reply);
      tries_reads = !reply.incomplete();
      answered += text.size();
    }
    if (returned + answered > reply_bytes_max) break;
  }
  const uint64_t untried = tries_reads ? 0 : kTriedReplyBytesMax;
  return {written + answered + returned + untried, returned + answered};
}

EventId seen_after(const command::ReachedRevision& reached, uint64_t changes) {
  if (!reached.changed) return last_change_of(reached.revision);
  if (changes == 0) return last_change_of(reached.revision - 1);
  constexpr uint64_t kChangeMax = std::numeric_limits<uint32_t>::max();
  return {reached.revision, static_cast<uint32_t>(std::min(changes - 1, kChangeMax))};
}

bool changes_data(const QueuedCommand& command) {
  return is_write(*command.spec);
}

bool on_data(const QueuedCommand& command) {
  return !std::holds_alternative<command::Local>(command.spec->handler);
}

std::vector<resp::Protocol> data_protocols(const Session& session, const Users& users,
                                           const std::vector<QueuedCommand>& commands) {
  auto is_hello = [](const QueuedCommand& queued) {
    return queued.spec->role == command::Role::kHello;
  };
  if (std::ranges::none_of(commands, is_hello)) return {};
  std::vector<resp::Protocol> protocols;
  resp::Protocol protocol = session.protocol;
  for (const QueuedCommand& queued : commands) {
    if (on_data(queued)) {
      protocols.push_back(protocol);
    } else if (is_hello(queued)) {
      protocol = protocol_after_hello(session, protocol, users, queued.views());
    }
  }
  return protocols;
}

bool read_unless_changed(command::Keyspace& keys, std::span<const command::Watched> watched,
                         const command::ArgumentLimits& limits, RunningTransaction& running,
                         resp::Protocol protocol, size_t bytes_max,
                         std::span<const resp::Protocol> protocols, std::string_view too_long) {
  running.data_replies.clear();
  running.cut = false;
  running.scripts.begin(running.scripts.with_arguments);
  keys.script().trace = &running.scripts;
  if (!command::are_unchanged(keys, watched)) return false;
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
      resp::ReplyWriter(text, reply.protocol()).error(too_long);
      bytes_max = 0;
    }
    bytes_max -= std::min(bytes_max, text.size());
    running.data_replies.push_back(std::move(text));
  }
  return true;
}

}  // namespace kvorum::server

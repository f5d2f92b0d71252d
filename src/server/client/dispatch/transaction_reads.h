// What EXEC reads itself. If none of the commands changes data, it reads the watched keys and all
// replies from a single state of the data. Otherwise it only determines how much the commands would
// read.
#pragma once

#include <span>
#include <string_view>
#include <vector>

#include "command/table.h"
#include "server/client_memory.h"
#include "server/session/session.h"
#include "state/keyspace.h"

namespace kvorum::server {

class Users;

// How many bytes of values a transaction that writes would return or rewrite, judged by the current
// values of its keys. Its reads are tried for that, as far as a client loop has time. Once more
// than `reply_bytes_max` is returned, the rest is not looked at.
HandledByTransaction handled_by(command::Keyspace& keys, std::span<const QueuedCommand> commands,
                                uint64_t reply_bytes_max);

// The last change that was visible after a transaction had made `changes` changes.
EventId seen_after(const command::ReachedRevision& reached, uint64_t changes);

// Whether the command reads or changes keys. All others are run by the connection's loop alone.
bool on_data(const QueuedCommand& command);
bool changes_data(const QueuedCommand& command);

// The protocol of the reply to each command on data. Empty if there is no HELLO among the commands,
// so that all have the same.
std::vector<resp::Protocol> data_protocols(const Session& session, const Users& users,
                                           const std::vector<QueuedCommand>& commands);

// Replaces `running.data_replies` with new replies. Once they take more than `bytes_max` together,
// the rest are the error `too_long`. False if a watched key has changed; then nothing was read.
bool read_unless_changed(command::Keyspace& keys, std::span<const command::Watched> watched,
                         const command::ArgumentLimits& limits, RunningTransaction& running,
                         resp::Protocol protocol, size_t bytes_max,
                         std::span<const resp::Protocol> protocols = {},
                         std::string_view too_long = kReplyTooLong);

}  // namespace kvorum::server

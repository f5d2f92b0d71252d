// What the handlers of several files have in common. Call these on the thread of the client's loop.
#pragma once

#include <functional>
#include <optional>
#include <string_view>

#include "resp/reply_writer.h"
#include "server/client/client_context.h"
#include "server/diagnostics.h"

namespace kvorum::server {

// Replies with what `write` writes about the node's diagnostics, on loop 0, which owns them.
void answer_from_diagnostics(ClientContext& client,
                             std::function<void(Diagnostics&, resp::ReplyWriter&)> write);
// Replies with what `write` writes about the sum of the counters of all loops.
void answer_from_stats(ClientContext& client,
                       std::function<void(const LoopStats&, resp::ReplyWriter&)> write);
// Replies later, when the result gets the outcome of work that waits for the disk.
std::function<void(const Status&)> answer_after_disk(ClientContext& client);
// For too many arguments. `container` is the name of the command, in upper case.
void refuse_subcommand(ClientContext& client, std::string_view container, command::Args args);

// nullopt: an error was written.
std::optional<int64_t> parse_timeout_ms(ClientContext& client, std::string_view text);
// For a pattern or range of keys (base/key_selection.h). False if an error was written.
bool check_selection(ClientContext& client, std::string_view selection);

template <class Pairs>
void write_text_map(resp::ReplyWriter& reply, const Pairs& pairs) {
  reply.map(pairs.size());
  for (const auto& [name, value] : pairs) {
    reply.bulk(name);
    reply.bulk(value);
  }
}

// The handler of a subcommand HELP.
template <const auto& kLines>
void show_help(ClientContext& client, command::Args) {
  client.reply().simple_lines(kLines);
}

}  // namespace kvorum::server

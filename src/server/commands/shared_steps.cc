#include "server/commands/shared_steps.h"

#include <fmt/format.h>

#include <utility>

#include "base/key_selection.h"
#include "resp/decimal.h"
#include "server/node_services.h"

namespace kvorum::server {

void answer_from_diagnostics(ClientContext& client,
                             std::function<void(Diagnostics&, resp::ReplyWriter&)> write) {
  NodeServices& node = client.node();
  if (client.loop().number() == 0) return write(node.diagnostics, client.reply());
  client.loop().all().post_to<LoopServices>(
      0, [responder = client.reply_later(), write = std::move(write)](LoopServices& loop) {
        responder.reply([&](resp::ReplyWriter& reply) { write(loop.node().diagnostics, reply); });
      });
}

void answer_from_stats(ClientContext& client,
                       std::function<void(const LoopStats&, resp::ReplyWriter&)> write) {
  client.loop().all().collect<LoopServices, LoopStats>(
      client.loop().number(), &LoopServices::collect_stats,
      [responder = client.reply_later(), write = std::move(write)](std::vector<LoopStats> loops) {
        LoopStats all;
        for (const LoopStats& stats : loops) all.add(stats);
        responder.reply([&](resp::ReplyWriter& reply) { write(all, reply); });
      });
}

std::function<void(const Status&)> answer_after_disk(ClientContext& client) {
  return [responder = client.reply_after_disk()](const Status& done) {
    if (!done) return responder.error("ERR " + done.error().message);
    responder.ok();
  };
}

void refuse_subcommand(ClientContext& client, std::string_view container, command::Args args) {
  client.reply().error(
      fmt::format("ERR unknown subcommand or wrong number of arguments for '{}'. Try {} HELP.",
                  args[1], container));
}

std::optional<int64_t> parse_timeout_ms(ClientContext& client, std::string_view text) {
  const std::optional<int64_t> ms = resp::parse_integer(text);
  if (ms && *ms >= 0) return ms;
  client.reply().error(ms ? "ERR timeout is negative"
                          : "ERR timeout is not an integer or out of range");
  return std::nullopt;
}

bool check_selection(ClientContext& client, std::string_view selection) {
  if (!is_range(selection)) return true;
  const Result<KeyBounds> bounds = parse_range(selection);
  if (!bounds) client.reply().error("ERR " + bounds.error().message);
  return bounds.has_value();
}

}  // namespace kvorum::server

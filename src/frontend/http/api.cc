#include "frontend/http/api.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>

#include "frontend/http/request_text.h"

namespace kvorum::http {

namespace {

// These change the login or the protocol, or do not have exactly one reply.
constexpr std::string_view kConnectionCommands[] = {
    "auth",       "hello",       "reset",        "quit",         "monitor",
    "sync",       "psync",       "replconf",     "subscribe",    "psubscribe",
    "ssubscribe", "unsubscribe", "punsubscribe", "sunsubscribe",
};

bool needs_connection(const Command& command) {
  const std::string name = lower_case(command[0]);
  if (name == "client") return command.size() > 1 && lower_case(command[1]) == "reply";
  return std::ranges::find(kConnectionCommands, name) != std::end(kConnectionCommands);
}

}  // namespace

void serve_commands(Client& client, const net::HttpRequest& request) {
  // A form cannot send this type, and a script of another site would need CORS for it.
  std::string_view type = request.header("content-type");
  if (lower_case(take_until(type, ';')) != "application/json") {
    return client.refuse(415, "ERR wrong Content-Type; send application/json");
  }
  const std::optional<std::vector<Command>> commands = parse_commands(request.body);
  if (!commands) {
    return client.refuse(
        400, "ERR malformed body; send an array of arrays of strings with code points up to 255");
  }
  if (const auto bad = std::ranges::find_if(*commands, needs_connection); bad != commands->end()) {
    return client.refuse(
        400, fmt::format("ERR this use of '{}' needs a Redis connection", bad->front()));
  }
  if (commands->empty()) return client.reply(200, "application/json", "[]");
  auto collect = [&client, missing = commands->size(),
                  json = std::string("[")](const resp::Value& value) mutable {
    append_json(json, value);
    json += --missing == 0 ? ']' : ',';
    client.note_collected(json.size());
    if (missing == 0) client.reply(200, "application/json", json);
  };
  client.link().call(*commands, collect);
}

}  // namespace kvorum::http

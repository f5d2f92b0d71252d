#include "http/api.h"

#include <algorithm>
#include <iterator>

#include "base/event_id.h"
#include "http/request_text.h"

namespace kvorum::http {

namespace {

constexpr std::string_view kChangeChannel = "__watch__:";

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

// message = event " " id [" " value]
std::string server_sent_event(std::string_view channel, std::string_view message) {
  const std::string_view event = take_until(message, ' ');
  const bool has_value = message.find(' ') != std::string_view::npos;
  const std::string_view id = take_until(message, ' ');
  const bool has_key = channel.starts_with(kChangeChannel);
  return fmt::format("data: {{\"id\":{},\"event\":{},\"key\":{},\"value\":{}}}\n\n",
                     json_string(id), json_string(event),
                     has_key ? json_string(channel.substr(kChangeChannel.size())) : "null",
                     has_value ? json_string(message) : "null");
}

void stream_watch(Client& client, const std::string& watch) {
  client.link().subscribe({"PSUBSCRIBE", watch}, [&client](const resp::Value& value) {
    const std::vector<resp::Value>& parts = value.elements;
    if (parts.size() == 4) return client.stream(server_sent_event(parts[2].text, parts[3].text));
    if (parts.empty() || parts[0].text != "psubscribe") return client.pass_error(value, 400);
    client.begin_stream("text/event-stream");
  });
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
    if (missing == 0) client.reply(200, "application/json", json);
  };
  client.link().call(*commands, collect);
}

void serve_events(Client& client, const net::HttpRequest& request) {
  std::optional<Query> query = parse_query(request.query);
  if (!query || (query->contains("after") && !EventId::parse(query->at("after")))) {
    return client.refuse(400, "ERR malformed query; use pattern=<glob>&db=<number>&after=<id>");
  }
  query->insert({{"pattern", "*"}, {"db", "0"}, {"after", "now"}});
  const std::string watch =
      fmt::format("__watch__@{}:{}", query->at("after"), query->at("pattern"));
  // A user may be allowed to watch but not to SELECT.
  if (query->at("db") == "0") return stream_watch(client, watch);
  client.link().call({Command{"SELECT", query->at("db")}},
                     [&client, watch](const resp::Value& value) {
                       if (value.is_error()) return client.pass_error(value, 400);
                       stream_watch(client, watch);
                     });
}

}  // namespace kvorum::http

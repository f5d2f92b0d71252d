#include "frontend/http/api.h"

#include <fmt/format.h>

#include "base/letter_case.h"
#include "base/split.h"

namespace kvorum::http {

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
  for (const Command& command : *commands) {
    if (!client.backend().needs_connection(command)) continue;
    return client.refuse(400,
                         fmt::format("ERR this use of '{}' needs a Redis connection", command[0]));
  }
  if (commands->empty()) return client.reply(200, "application/json", "[]");
  // The reply to a write may be all that is left of a value.
  const auto json =
      std::make_shared<net::ReplyBody>(client.memory(), net::MemoryClaim::Share::kAll);
  json->text() = '[';
  auto collect = [&client, missing = commands->size(), json](const resp::Value& value) mutable {
    append_json(*json, value);
    json->text() += --missing == 0 ? ']' : ',';
    if (missing == 0 || !json->fits()) client.reply(200, "application/json", *json);
  };
  client.call(*commands, collect);
}

}  // namespace kvorum::http

#include "frontend/http/node_calls.h"

#include <algorithm>
#include <utility>

#include "base/check.h"

namespace kvorum::http {

void call_all(Client& client, const std::vector<Command>& commands,
              std::function<void(const Replies&)> then) {
  if (commands.empty()) return then({});
  auto collect = [&client, count = commands.size(), next = std::move(then),
                  replies = Replies()](const resp::Value& value) mutable {
    if (value.is_error()) return client.pass_error(value, 400);
    replies.push_back(value);
    if (replies.size() == count) next(replies);
  };
  client.link().call(commands, std::move(collect));
}

void apply_query(Client& client, std::string_view text,
                 std::initializer_list<std::string_view> names, std::function<void(Query)> then) {
  const std::optional<Query> query = parse_query(text);
  if (!query) return client.refuse(400, "ERR malformed query; check for bad escapes and repeats");
  std::vector<Command> commands;
  for (const auto& [name, value] : *query) {
    if (name == "db") {
      // A user may be allowed to read but not to SELECT.
      if (value != "0") commands.push_back({"SELECT", value});
    } else if (name == "consistency") {
      commands.push_back({"CLIENT", "CONSISTENCY", value});
    } else if (name == "max_stale_ms") {
      const std::string level = parameter(*query, "consistency").value_or("eventual");
      commands.push_back({"CLIENT", "CONSISTENCY", level, "MAXSTALE", value});
    } else if (std::ranges::find(names, name) == names.end()) {
      return client.refuse(400, fmt::format("ERR unknown parameter '{}'; remove it", name));
    }
  }
  call_all(client, commands, [query, next = std::move(then)](const Replies&) { next(*query); });
}

Command fetch_page(std::string_view prefix, const std::optional<std::string>& after, size_t count) {
  Command command{"FETCHALL", prefix_pattern(prefix)};
  if (after) command.insert(command.end(), {"AFTER", *after});
  command.insert(command.end(), {"COUNT", std::to_string(count)});
  return command;
}

std::vector<FetchedKey> fetched_keys(const resp::Value& reply) {
  CHECK(reply.elements.size() == 2);
  std::vector<FetchedKey> keys;
  for (const resp::Value& entry : reply.elements[1].elements) {
    const std::vector<resp::Value>& parts = entry.elements;
    CHECK(parts.size() == 5);
    keys.push_back({parts[0].text, parts[1].text, parts[2].text, parts[3].integer, parts[4]});
  }
  return keys;
}

const std::string& fetched_id(const resp::Value& reply) {
  CHECK(reply.elements.size() == 2);
  return reply.elements[0].text;
}

}  // namespace kvorum::http

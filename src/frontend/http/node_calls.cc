#include "frontend/http/node_calls.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/key_selection.h"
#include "client/event.h"

namespace kvorum::http {

void call_all(Client& client, const std::vector<Command>& commands,
              std::function<void(const Replies&)> then) {
  if (commands.empty()) return then({});
  auto collect = [&client, count = commands.size(), next = std::move(then),
                  replies = Replies()](const resp::Value& value) mutable {
    if (value.is_error()) return client.pass_error(client::classify(value.text));
    replies.push_back(value);
    if (replies.size() == count) next(replies);
  };
  client.call(commands, std::move(collect));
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

std::optional<std::string> selection_of(Client& client, const Query& query) {
  if (!query.contains("from") && !query.contains("to")) {
    return client::prefix_pattern(parameter(query, "prefix").value_or(""));
  }
  if (query.contains("prefix")) {
    client.refuse(400, "ERR a prefix and a range exclude each other; remove one");
    return std::nullopt;
  }
  return range_text({parameter(query, "from").value_or(""), parameter(query, "to").value_or("")});
}

client::Page page_of(const resp::Value& reply) {
  Result<client::Page> page = client::Page::parse(reply);
  CHECK(page.has_value());
  return std::move(*page);
}

}  // namespace kvorum::http

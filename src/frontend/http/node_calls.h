// The steps that routes share when they talk to the node. A step that fails refuses the request
// and does not call `then`.
#pragma once

#include <functional>
#include <initializer_list>
#include <vector>

#include "frontend/http/client.h"
#include "frontend/http/request_text.h"

namespace kvorum::http {

using Replies = std::vector<resp::Value>;

// Sends a pipeline. Fails at the first error reply, but later commands may still run.
void call_all(Client& client, const std::vector<Command>& commands,
              std::function<void(const Replies&)> then);

// Parses the query, and applies db, consistency and max_stale_ms to the link. `names` are the
// route's own parameters. Any other parameter is an error.
void apply_query(Client& client, std::string_view text,
                 std::initializer_list<std::string_view> names, std::function<void(Query)> then);

// The pattern or range that the parameters `prefix`, or `from` and `to`, stand for; all keys
// without them. nullopt: the request was refused.
std::optional<std::string> selection_of(Client& client, const Query& query);

// `reply` is the own node's reply to FETCH or FETCHALL.
client::Page page_of(const resp::Value& reply);

}  // namespace kvorum::http

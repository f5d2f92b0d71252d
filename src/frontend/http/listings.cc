#include "frontend/http/listings.h"

#include "base/parse_number.h"
#include "frontend/http/node_calls.h"

namespace kvorum::http {

namespace {

constexpr size_t kPageKeysMax = 1000;

std::string json_ttl(int64_t ttl_ms) {
  return ttl_ms < 0 ? "null" : std::to_string(ttl_ms);
}

void append_field(net::ReplyBody& body, const client::Field& field) {
  body.text() += R"({"field":)";
  append_text(body, field.name);
  body.text() += R"(,"value":)";
  append_text(body, field.value);
  body.text() += fmt::format(R"(,"ttl_ms":{}}})", json_ttl(field.ttl_ms));
}

void append_value(net::ReplyBody& body, const client::Entry& key) {
  if (key.value.is_null()) return append_json(body, key.value);
  if (key.type == "string") return append_text(body, key.value.text);
  body.text() += '[';
  for (const resp::Value& item : key.value.elements) {
    if (!body.fits()) return;
    if (&item != key.value.elements.data()) body.text() += ',';
    key.type == "hash" ? append_field(body, client::Field(item)) : append_text(body, item.text);
  }
  body.text() += ']';
}

void reply_with_page(Client& client, const client::Page& page, Query query, size_t limit) {
  const std::vector<client::Entry>& keys = page.entries;
  net::ReplyBody body(client.memory());
  body.text() = fmt::format(R"({{"id":"{}","keys":[)", page.id);
  for (const client::Entry& key : keys) {
    if (!body.fits()) break;
    if (&key != keys.data()) body.text() += ',';
    body.text() += fmt::format(R"({{"key":{},"type":"{}","id":"{}","ttl_ms":{},"value":)",
                               json_text(key.key), key.type, key.id, json_ttl(key.ttl_ms));
    append_value(body, key);
    body.text() += '}';
  }
  std::string next = "null";
  if (keys.size() == limit) {
    query["after"] = keys.back().key;
    next = json_text("/kv?" + format_query(query));
  }
  body.text() += fmt::format(R"(],"next":{}}})", next);
  client.reply(200, "application/json", body);
}

// A variable that is empty by mistake must not delete more than was meant.
bool limits_deletion(const Query& query) {
  if (parameter(query, "prefix") == "" || parameter(query, "to") == "") return false;
  return query.contains("prefix") || query.contains("to") ||
         !parameter(query, "from").value_or("").empty();
}

void delete_key_list(Client& client, const net::HttpRequest& request) {
  if (request.headers.contains("if-match") || request.headers.contains("if-none-match")) {
    return client.refuse(400, "ERR conditions only work on one key; remove the header");
  }
  apply_query(client, request.query, {"prefix", "from", "to"}, [&client](const Query& query) {
    if (!limits_deletion(query)) {
      return client.refuse(400, "ERR missing or empty parameter; use prefix, or from and to");
    }
    const std::optional<std::string> selection = selection_of(client, query);
    if (!selection) return;
    call_all(client, {Command{"DELALL", *selection}}, [&client](const Replies& replies) {
      client.reply(200, "application/json", fmt::format(R"({{"deleted":{}}})", replies[0].integer));
    });
  });
}

}  // namespace

void serve_key_list(Client& client, const net::HttpRequest& request) {
  if (request.method == "DELETE") return delete_key_list(client, request);
  const auto list = [&client](const Query& query) {
    const size_t limit =
        parse_number<size_t>(parameter(query, "limit").value_or("100")).value_or(0);
    if (limit == 0 || limit > kPageKeysMax) {
      return client.refuse(400, fmt::format("ERR invalid limit; use 1 to {}", kPageKeysMax));
    }
    const std::optional<std::string> selection = selection_of(client, query);
    if (!selection) return;
    const Command fetch = client::fetch_all(*selection, limit, parameter(query, "after"));
    call_all(client, {fetch}, [&client, query, limit](const Replies& replies) {
      reply_with_page(client, page_of(replies[0]), query, limit);
    });
  };
  apply_query(client, request.query, {"prefix", "from", "to", "after", "limit"}, list);
}

}  // namespace kvorum::http

#include "frontend/http/key_route.h"

#include <memory>

#include "frontend/http/conditions.h"
#include "frontend/http/node_calls.h"

namespace kvorum::http {

namespace {

constexpr int kWriteAttemptsMax = 16;
constexpr const char* kRawBytes = "application/octet-stream";
constexpr std::string_view kConditionFailed =
    "CONDITION the key does not meet the condition; read it again";

struct KeyRequest {
  std::string key;
  Conditions conditions;
  Command write;  // empty for a read
};
using SharedKeyRequest = std::shared_ptr<const KeyRequest>;

// Empty if the key is missing.
std::string id_of_key(const client::Page& page) {
  return page.entries.empty() ? "" : page.entries[0].id;
}

void add_key_headers(Client& client, const client::Page& page) {
  for (const client::Entry& key : page.entries) {
    client.add_header("ETag", fmt::format("\"{}\"", key.id).c_str());
    if (key.ttl_ms >= 0) client.add_header("Kvorum-TTL-Ms", std::to_string(key.ttl_ms).c_str());
  }
}

void answer_read(Client& client, const Conditions& conditions, const client::Page& page) {
  client.add_header("Kvorum-Id", page.id.c_str());
  add_key_headers(client, page);
  const std::vector<client::Entry>& keys = page.entries;
  if (keys.empty()) return client.refuse(404, "ERR no such key");
  if (keys[0].type != "string") {
    return client.refuse(409, "WRONGTYPE the key is not a string; read it with /kv?prefix=<key>");
  }
  if (conditions.fails_match(keys[0].id)) return client.refuse(412, kConditionFailed);
  if (conditions.fails_none_match(keys[0].id)) return client.reply(304, kRawBytes, "");
  // Anybody who can write a key controls these bytes, so a browser must never run them.
  client.add_header("Content-Disposition", "attachment");
  client.add_header("Content-Security-Policy", "sandbox");
  client.reply(200, kRawBytes, keys[0].value.text);
}

void answer_write(Client& client, const resp::Value& reply) {
  if (reply.is_error()) return client.pass_error(client::classify(reply.text));
  const bool deleted_nothing = reply.type == resp::Value::Type::kInteger && reply.integer == 0;
  if (deleted_nothing) return client.refuse(404, "ERR no such key");
  client.reply(204, kRawBytes, "");
}

void write_if(Client& client, const SharedKeyRequest& request, int attempt);

void commit_write(Client& client, const SharedKeyRequest& request, int attempt) {
  const auto finish = [&client, request, attempt](const Replies& replies) {
    const resp::Value& results = replies.back();
    if (results.is_null()) return write_if(client, request, attempt + 1);
    if (!results.elements.at(1).is_error()) add_key_headers(client, page_of(results.elements[1]));
    answer_write(client, results.elements[0]);
  };
  // Nothing is pipelined behind MULTI: if it were denied, the write would be unconditional.
  call_all(client, {Command{"MULTI"}}, [&client, request, finish](const Replies&) {
    call_all(client, {request->write, client::fetch(request->key), Command{"EXEC"}}, finish);
  });
}

// WATCH overlooks a missing key that is created and deleted again. Reading the same id before and
// after it proves that it guards the version that met the conditions.
void write_if(Client& client, const SharedKeyRequest& request, int attempt) {
  if (attempt == kWriteAttemptsMax) {
    return client.refuse(503, "TRYAGAIN the key keeps changing; nothing was written, try again");
  }
  const auto decide = [&client, request, attempt](const Replies& replies) {
    const std::string id = id_of_key(page_of(replies[3]));
    if (request->conditions.fails_match(id) || request->conditions.fails_none_match(id)) {
      add_key_headers(client, page_of(replies[3]));
      return client.refuse(412, kConditionFailed);
    }
    if (id != id_of_key(page_of(replies[1]))) return write_if(client, request, attempt + 1);
    commit_write(client, request, attempt);
  };
  const Command fetch = client::fetch(request->key);
  call_all(client, {Command{"UNWATCH"}, fetch, Command{"WATCH", request->key}, fetch}, decide);
}

void run_key_request(Client& client, const SharedKeyRequest& request) {
  if (request->write.empty()) {
    call_all(client, {client::fetch(request->key)}, [&client, request](const Replies& replies) {
      answer_read(client, request->conditions, page_of(replies[0]));
    });
  } else if (request->conditions.match || request->conditions.none_match) {
    write_if(client, request, 0);
  } else {
    call_all(client, {request->write},
             [&client](const Replies& replies) { answer_write(client, replies[0]); });
  }
}

// False if the header is malformed or empty.
bool read_tags(const net::HttpRequest& request, const char* name, std::optional<EntityTags>& tags) {
  if (!request.headers.contains(name)) return true;
  tags = EntityTags::parse(request.header(name));
  return tags.has_value();
}

Command write_command(const net::HttpRequest& request, const std::string& key) {
  if (request.method == "DELETE") return {"DEL", key};
  if (request.method != "PUT") return {};
  if (!request.headers.contains("kvorum-ttl-ms")) return {"SET", key, request.body};
  return {"SET", key, request.body, "PX", std::string(request.header("kvorum-ttl-ms"))};
}

}  // namespace

void serve_key(Client& client, const net::HttpRequest& request) {
  const std::optional<std::string> key = path_argument(request.path);
  if (!key) return client.refuse(400, "ERR missing or malformed key; use /kv/<key>");
  const auto parsed = std::make_shared<KeyRequest>();
  if (!read_tags(request, "if-match", parsed->conditions.match) ||
      !read_tags(request, "if-none-match", parsed->conditions.none_match)) {
    return client.refuse(400, "ERR malformed condition; send * or a list of ETags");
  }
  parsed->key = *key;
  parsed->write = write_command(request, *key);
  apply_query(client, request.query, {},
              [&client, parsed](const Query&) { run_key_request(client, parsed); });
}

}  // namespace kvorum::http

#include "frontend/consul/kv/writes.h"

#include <algorithm>
#include <span>
#include <utility>

#include "frontend/consul/json.h"
#include "frontend/consul/kv/entry.h"
#include "frontend/consul/kv/operation.h"
#include "frontend/consul/kv/scripts.h"

namespace kvorum::consul {

namespace {

constexpr size_t kKvOperationsMax = 128;

// Takes the values away.
client::Request arguments_of(const std::string& prefix, std::span<KvOperation> operations) {
  client::Request arguments{prefix};
  for (KvOperation& each : operations) {
    arguments.insert(arguments.end(), {each.verb, each.name});
    arguments.push_back(std::move(each.value));
    arguments.insert(arguments.end(),
                     {std::to_string(each.flags), std::to_string(each.index), each.session});
  }
  return arguments;
}

void append_errors(std::string& json, const std::vector<resp::Value>& errors) {
  json += R"({"Results":null,"Errors":[)";
  for (const resp::Value& error : errors) {
    if (json.back() != '[') json += ',';
    json += fmt::format(R"({{"OpIndex":{},"What":)", error.elements[0].integer);
    append_quoted(json, error.elements[1].text);
    json += '}';
  }
  json += ']';
}

void append_results(net::ReplyBody& body, const client::Page& results) {
  std::string& json = body.text() = R"({"Results":[)";
  for (const client::Entry& result : results.entries) {
    if (!body.fits()) return;
    json += json.back() == '[' ? R"({"KV":)" : R"(,{"KV":)";
    KvEntry::of(result, {})->append_json(body);
    json += '}';
  }
  json += R"(],"Errors":null)";
}

}  // namespace

void serve_kv_write(Exchange& exchange, const std::string& prefix) {
  Result<KvOperation> operation = KvOperation::of(exchange.request(), exchange.argument());
  if (!operation) return exchange.refuse(400, operation.error().message);
  const bool is_plain = operation->verb == "set" && operation->flags == 0;
  const client::Script& script = is_plain ? plain_put_script() : kv_transaction_script();
  const client::Request arguments = arguments_of(prefix, {&*operation, 1});
  exchange.eval(script, {}, arguments, [&exchange](const resp::Value& reply) {
    const std::vector<resp::Value>& errors = reply.elements[0].elements;
    if (errors.empty()) return exchange.reply_json("true");
    const std::vector<resp::Value>& error = errors.front().elements;
    error[2].integer == 1 ? exchange.reply_json("false") : exchange.refuse(500, error[1].text);
  });
}

void serve_transaction(Exchange& exchange, const std::string& prefix) {
  auto operations = parse_transaction(exchange.request().body);
  if (!operations) return exchange.refuse(400, operations.error().message);
  if (operations->size() > kKvOperationsMax) {
    return exchange.refuse(413, fmt::format("Transaction contains too many operations ({} > {})",
                                            operations->size(), kKvOperationsMax));
  }
  const bool writes = std::ranges::any_of(*operations, &KvOperation::writes);
  const client::Request arguments = arguments_of(prefix, *operations);
  exchange.eval(
      kv_transaction_script(), {}, arguments, [&exchange, writes](const resp::Value& reply) {
        const std::vector<resp::Value>& errors = reply.elements[0].elements;
        const Result<client::Page> results = client::Page::parse(reply.elements[1]);
        if (!results) return exchange.refuse(500, results.error().message);
        net::ReplyBody body(exchange.memory());
        std::string& json = body.text();
        errors.empty() ? append_results(body, *results) : append_errors(json, errors);
        if (!writes) {
          json += R"(,"Index":0,"LastContact":0,"KnownLeader":true,"ConsistencyLevel":"")";
          exchange.add_header("X-Consul-KnownLeader", "true");
          exchange.add_header("X-Consul-LastContact", "0");
        }
        json += '}';
        exchange.reply_json(body, errors.empty() ? 200 : 409);
      });
}

}  // namespace kvorum::consul

#include "frontend/http/listings.h"

#include <memory>

#include "base/parse_number.h"
#include "client/event.h"
#include "frontend/http/node_calls.h"

namespace kvorum::http {

namespace {

constexpr size_t kPageKeysMax = 1000;
constexpr size_t kTargetBytesMax = 32 << 20;

std::string json_ttl(int64_t ttl_ms) {
  return ttl_ms < 0 ? "null" : std::to_string(ttl_ms);
}

std::string json_field(const client::Field& field) {
  return fmt::format(R"({{"field":{},"value":{},"ttl_ms":{}}})", json_text(field.name),
                     json_text(field.value), json_ttl(field.ttl_ms));
}

std::string json_value(const client::Entry& key) {
  if (key.value.is_null()) return "null";
  if (key.type == "string") return json_text(key.value.text);
  std::string items;
  for (const resp::Value& item : key.value.elements) {
    append_item(items, key.type == "hash" ? json_field(client::Field(item)) : json_text(item.text));
  }
  return fmt::format("[{}]", items);
}

std::string json_page(const client::Page& page, Query query, size_t limit) {
  const std::vector<client::Entry>& keys = page.entries;
  std::string items;
  for (const client::Entry& key : keys) {
    append_item(items, fmt::format(R"({{"key":{},"type":"{}","id":"{}","ttl_ms":{},"value":{}}})",
                                   json_text(key.key), key.type, key.id, json_ttl(key.ttl_ms),
                                   json_value(key)));
  }
  std::string next = "null";
  if (keys.size() == limit) {
    query["after"] = keys.back().key;
    next = json_text("/kv?" + format_query(query));
  }
  return fmt::format(R"({{"id":"{}","keys":[{}],"next":{}}})", page.id, items, next);
}

struct TargetList {
  void add_key(const client::Entry& key) {
    std::string_view name = std::string_view(key.key).substr(prefix.size());
    if (key.type == "string") {
      const std::string_view service = take_until(name, '/');
      add_instance(service, name, key.value.text);
    } else if (key.type == "hash" && name.find('/') == std::string_view::npos) {
      for (const resp::Value& element : key.value.elements) {
        const client::Field field(element);
        add_instance(name, field.name, field.value);
      }
    }
  }

  // Skips malformed instances, because one of them could make Prometheus reject the whole list.
  void add_instance(std::string_view service, std::string_view instance, std::string_view value) {
    if (overflowed() || (only_service && service != *only_service)) return;
    if (service.empty() || instance.empty() || !is_utf8(service) || !is_utf8(instance)) return;
    const std::string_view target = trimmed(value);
    if (!is_host_and_port(target)) return;
    append_item(items, fmt::format(R"({{"targets":[{}],"labels":{{"__meta_kvorum_service":{},)"
                                   R"("__meta_kvorum_instance":{}}}}})",
                                   json_text(target), json_text(service), json_text(instance)));
  }

  bool overflowed() const { return items.size() > kTargetBytesMax; }

  std::string prefix;
  std::optional<std::string> only_service;
  std::string items;
};

void collect_targets(Client& client, const std::shared_ptr<TargetList>& list,
                     const std::optional<std::string>& after) {
  const Command fetch = client::fetch_all(
      client::prefix_pattern(list->prefix + list->only_service.value_or("")), kPageKeysMax, after);
  call_all(client, {fetch}, [&client, list](const Replies& replies) {
    const std::vector<client::Entry> keys = page_of(replies[0]).entries;
    for (const client::Entry& key : keys) list->add_key(key);
    client.note_collected(list->items.size());
    if (list->overflowed()) return client.refuse(502, "ERR too many targets; use ?service=<name>");
    if (keys.size() == kPageKeysMax) return collect_targets(client, list, keys.back().key);
    client.reply(200, "application/json", fmt::format("[{}]", list->items));
  });
}

}  // namespace

void serve_key_list(Client& client, const net::HttpRequest& request) {
  apply_query(client, request.query, {"prefix", "after", "limit"}, [&client](const Query& query) {
    const size_t limit =
        parse_number<size_t>(parameter(query, "limit").value_or("100")).value_or(0);
    if (limit == 0 || limit > kPageKeysMax) {
      return client.refuse(400, fmt::format("ERR invalid limit; use 1 to {}", kPageKeysMax));
    }
    const Command fetch =
        client::fetch_all(client::prefix_pattern(parameter(query, "prefix").value_or("")), limit,
                          parameter(query, "after"));
    call_all(client, {fetch}, [&client, query, limit](const Replies& replies) {
      client.reply(200, "application/json", json_page(page_of(replies[0]), query, limit));
    });
  });
}

void serve_prometheus_targets(Client& client, const net::HttpRequest& request) {
  apply_query(client, request.query, {"service"}, [&client](const Query& query) {
    const auto list = std::make_shared<TargetList>();
    list->prefix = client.backend().services_prefix();
    list->only_service = parameter(query, "service");
    collect_targets(client, list, std::nullopt);
  });
}

}  // namespace kvorum::http

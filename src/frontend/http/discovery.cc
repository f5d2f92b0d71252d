#include "frontend/http/discovery.h"

#include <algorithm>
#include <map>
#include <memory>
#include <set>

#include "client/instance.h"
#include "frontend/http/node_calls.h"

namespace kvorum::http {

namespace {

constexpr size_t kTargetsPerPage = 1000;
constexpr size_t kTargetBytesMax = 32 << 20;

// A service that is too large is left out, so that the others stay discoverable.
class TargetList {
 public:
  TargetList(const Backend& backend, std::optional<std::string> only_service)
      : rule_(backend.instance_rule()),
        prefixes_(client::registry_prefixes(backend.services_prefix(), rule_)),
        only_service_(std::move(only_service)),
        pages_(patterns()) {}

  bool done() const { return pages_.has_all_pages(); }
  size_t bytes() const { return bytes_; }
  size_t services_left_out() const { return left_out_.size(); }
  bool is_of_one_service() const { return only_service_.has_value(); }
  // No service is large enough to be the cause.
  bool overflows() const { return bytes_ > kTargetBytesMax; }

  Command request() const {
    return client::limited(pages_.page_request(kTargetsPerPage), client::kPageBytesMax,
                           client::kInstanceBytesMax);
  }

  void take(const resp::Value& reply) {
    const Result<client::Page> page = pages_.take_page(reply);
    for (const client::Entry& key : page.value().entries) {
      const size_t prefix =
          (key.key.starts_with(prefixes_[0]) ? prefixes_[0] : prefixes_[1]).size();
      add_key(std::string_view(key.key).substr(prefix), key);
    }
  }

  std::string json() const {
    std::string items;
    for (const auto& [service, targets] : services_) append_item(items, targets);
    return fmt::format("[{}]", items);
  }

 private:
  std::vector<std::string> patterns() const {
    std::vector<std::string> all;
    for (const std::string& prefix : prefixes_) {
      all.push_back(client::prefix_pattern(prefix + only_service_.value_or("")));
    }
    return all;
  }

  void add_key(std::string_view path, const client::Entry& key) {
    const std::string service(path.substr(0, path.find('/')));
    if (service != only_service_.value_or(service) || left_out_.contains(service)) return;
    if (key.type == "string") return add_instance(path, {}, key.value.text);
    const bool is_hash = key.type == "hash";
    const bool is_set = key.type == "set" && rule_ != InstanceRule::kPlain;
    const bool has_instances = (is_hash || is_set) && path.size() <= service.size() + 1;
    if (!has_instances) return;
    if (key.value.is_null() && !client::is_index(path)) return leave_out(service);
    for (const resp::Value& element : key.value.elements) {
      if (!is_hash) add_instance(path, element.text, element.text);
      if (is_hash) add_instance(path, client::Field(element).name, client::Field(element).value);
    }
  }

  // Skips malformed instances, because one of them could make Prometheus reject the whole list.
  void add_instance(std::string_view path, std::string_view field, std::string_view value) {
    const Result<client::InstanceName> name = client::InstanceName::of(path, field);
    const Result<client::Endpoint> endpoint = client::parse_endpoint(value);
    if (!name || !endpoint || endpoint->port == 0 || overflows()) return;
    if (!client::check_instance(rule_, path, field, value, *endpoint)) return;
    const std::string service(name->service);
    if (!is_utf8(service) || !is_utf8(name->instance) || left_out_.contains(service)) return;
    const std::string instance = name->instance.empty() ? client::default_instance_name(*endpoint)
                                                        : std::string(name->instance);
    std::string& targets = services_[service];
    bytes_ -= targets.size();
    append_item(targets,
                fmt::format(R"({{"targets":[{}],"labels":{{"__meta_kvorum_service":{},)"
                            R"("__meta_kvorum_instance":{}{}}}}})",
                            json_text(endpoint->text()), json_text(service), json_text(instance),
                            endpoint->scheme == "https" ? R"(,"__scheme__":"https")" : ""));
    bytes_ += targets.size();
    if (!overflows()) return;
    const auto size_of = [](const auto& row) { return row.second.size(); };
    const auto& [largest, text] = *std::ranges::max_element(services_, {}, size_of);
    if (text.size() > kTargetBytesMax / 8) leave_out(largest);
  }

  void leave_out(const std::string& service) {
    const auto found = services_.find(*left_out_.insert(service).first);
    if (found == services_.end()) return;
    bytes_ -= found->second.size();
    services_.erase(found);
  }

  const InstanceRule rule_;
  const std::vector<std::string> prefixes_;
  const std::optional<std::string> only_service_;
  client::Follower pages_;
  std::map<std::string, std::string> services_;  // the targets of each, as JSON
  std::set<std::string> left_out_;
  size_t bytes_ = 0;
};

void collect_targets(Client& client, const std::shared_ptr<TargetList>& list) {
  call_all(client, {list->request()}, [&client, list](const Replies& replies) {
    list->take(replies[0]);
    client.note_collected(list->bytes());
    const size_t left_out = list->services_left_out();
    if (list->overflows() || (left_out > 0 && list->is_of_one_service())) {
      return client.refuse(502, list->is_of_one_service()
                                    ? "ERR the service has too many targets"
                                    : "ERR too many targets; use ?service=<name>");
    }
    if (!list->done()) return collect_targets(client, list);
    if (left_out > 0) client.add_header("Kvorum-Left-Out", std::to_string(left_out).c_str());
    client.reply(200, "application/json", list->json());
  });
}

void collect_skipped(Client& client, const std::shared_ptr<client::Audit>& audit) {
  call_all(client, {audit->request()}, [&client, audit](const Replies& replies) {
    if (const Status taken = audit->take(replies[0]); !taken) {
      return client.refuse(502, "ERR " + taken.error().message);
    }
    if (!audit->done()) return collect_skipped(client, audit);
    std::string items;
    for (const auto& [item, reason] : audit->findings()) {
      append_item(items,
                  fmt::format(R"({{"key":{},"field":{},"reason":{}}})", json_text(item.first),
                              item.second ? json_text(*item.second) : "null", json_text(reason)));
    }
    client.reply(200, "application/json",
                 fmt::format(R"({{"skipped":[{}],"more":{}}})", items, audit->is_cut_short()));
  });
}

}  // namespace

void serve_prometheus_targets(Client& client, const net::HttpRequest& request) {
  apply_query(client, request.query, {"service"}, [&client](const Query& query) {
    collect_targets(client,
                    std::make_shared<TargetList>(client.backend(), parameter(query, "service")));
  });
}

void serve_skipped_keys(Client& client, const net::HttpRequest& request) {
  apply_query(client, request.query, {}, [&client](const Query&) {
    const auto audit = client.backend().audit_dns();
    if (!audit) return client.refuse(500, "ERR " + audit.error().message);
    collect_skipped(client, *audit);
  });
}

}  // namespace kvorum::http

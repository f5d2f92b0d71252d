#include "frontend/http/discovery.h"

#include <utf8cpp/utf8.h>

#include <algorithm>
#include <cctype>
#include <map>
#include <memory>
#include <set>

#include "frontend/http/node_calls.h"
#include "frontend/http/registry_scan.h"

namespace kvorum::http {

namespace {

constexpr size_t kTargetBytesMax = 32 << 20;
// With the labels of tags, metadata and health, the list may be this many times as long.
constexpr size_t kLabelledBytesFactor = 4;

std::string label_name(std::string name) {
  std::ranges::replace_if(
      name, [](unsigned char c) { return std::isalnum(c) == 0; }, '_');
  return name;
}

// Each label begins with a comma.
std::string detail_labels(const JudgedInstance& instance) {
  const client::InstanceDetails& details = instance.details;
  std::map<std::string, std::string> labels;
  if (!details.tags.empty()) labels["tags"] = fmt::format(",{},", fmt::join(details.tags, ","));
  for (const auto& [name, text] : details.meta) labels["metadata_" + label_name(name)] = text;
  if (!details.checks.empty() || instance.health != client::Health::kPassing) {
    labels["health"] = client::name_of(instance.health);
  }
  if (!instance.id.empty()) labels.insert({{"id", instance.id}, {"node", instance.node}});
  std::string json;
  for (const auto& [name, text] : labels) {
    json += fmt::format(R"(,"__meta_kvorum_{}":{})", name, json_text(text));
  }
  return json;
}

// A service that is too large is left out, so that the others stay discoverable.
class TargetList final : public RegistryScan {
 public:
  using RegistryScan::RegistryScan;

 private:
  struct Targets {
    std::string json;
    size_t charge = 0;  // towards kTargetBytesMax
  };

  size_t bytes() const override { return bytes_; }
  // No service is large enough to be the cause.
  bool overflows() const { return charge_ > kTargetBytesMax; }
  bool has_failed() const override {
    return overflows() || (!left_out_.empty() && is_of_one_service());
  }

  // Skips malformed instances, because one of them could make Prometheus reject the whole list.
  void add(JudgedInstance instance) override {
    if (instance.endpoint.port == 0 || overflows() || left_out_.contains(instance.service)) return;
    if (!utf8::is_valid(instance.service) || !utf8::is_valid(instance.name)) return;
    const std::string labels = detail_labels(instance);
    const std::string item = fmt::format(
        R"({{"targets":[{}],"labels":{{"__meta_kvorum_service":{},)"
        R"("__meta_kvorum_instance":{}{}{}}}}},)",
        json_text(instance.endpoint.text()), json_text(instance.service), json_text(instance.name),
        instance.endpoint.scheme == "https" ? R"(,"__scheme__":"https")" : "", labels);
    const size_t charge = std::max(item.size() - labels.size(), item.size() / kLabelledBytesFactor);
    Targets& targets = services_[instance.service];
    targets.json += item;
    targets.charge += charge;
    bytes_ += item.size();
    charge_ += charge;
    if (!overflows()) return;
    const auto charge_of = [](const auto& row) { return row.second.charge; };
    const auto largest = std::ranges::max_element(services_, {}, charge_of);
    if (largest->second.charge > kTargetBytesMax / 8) leave_out(largest->first);
  }

  void leave_out(const std::string& service) override {
    const auto found = services_.find(*left_out_.insert(service).first);
    if (found == services_.end()) return;
    bytes_ -= found->second.json.size();
    charge_ -= found->second.charge;
    services_.erase(found);
  }

  void answer() override {
    if (has_failed()) {
      return visitor().refuse(502, is_of_one_service()
                                       ? "ERR the service has too many targets"
                                       : "ERR too many targets; use ?service=<name>");
    }
    if (!left_out_.empty())
      visitor().add_header("Kvorum-Left-Out", std::to_string(left_out_.size()).c_str());
    if (!services_.empty()) services_.rbegin()->second.json.pop_back();  // the last comma
    visitor().note_collected(0);
    net::ReplyBody body(visitor().memory(), net::MemoryClaim::Share::kAll);
    body.append("[");
    for (auto& [service, targets] : services_) body.append(std::move(targets.json));
    body.append("]");
    visitor().reply(200, "application/json", body);
  }

  std::map<std::string, Targets> services_;
  std::set<std::string> left_out_;
  size_t bytes_ = 0;
  size_t charge_ = 0;
};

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
    std::make_shared<TargetList>(client, parameter(query, "service"))->read();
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

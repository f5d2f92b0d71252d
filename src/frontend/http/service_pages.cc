#include "frontend/http/service_pages.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/parse_number.h"
#include "client/event.h"
#include "frontend/http/node_calls.h"
#include "frontend/http/registry_scan.h"

namespace kvorum::http {

namespace {

constexpr size_t kRowsPerPage = 50;
constexpr std::string_view kCheckKinds[] = {"http", "tcp", "ttl", "external"};

struct RowFilter {
  bool matches(std::string_view text) const {
    return match.empty() || lower_case(text).find(match) != std::string::npos;
  }
  bool shows(size_t position) const {
    return position >= offset && position - offset < kRowsPerPage;
  }

  std::string match;     // in lower case
  client::Health least;  // rows that are healthier are left out
  size_t offset;
};

// What both pages share: outputs are read only for the rows that are shown.
class RegistryPage : public RegistryScan {
 public:
  RegistryPage(Client& client, std::optional<std::string> service, RowFilter filter)
      : RegistryScan(client, std::move(service)), filter_(std::move(filter)) {}

 protected:
  const RowFilter& filter() const { return filter_; }

  void reply_with_outputs(const std::vector<const ScannedInstance*>& shown,
                          std::function<std::string()> json) {
    std::vector<Command> requests;
    for (const ScannedInstance* instance : shown) {
      requests.push_back(
          client::limited(client::fetch_all(client::prefix_pattern(instance->states)),
                          client::kPageBytesMax / kRowsPerPage, client::kInstanceBytesMax));
    }
    call_all(visitor(), requests,
             [this, alive = shared_from_this(), body = std::move(json)](const Replies& replies) {
               for (const resp::Value& reply : replies) keep_whole_states(page_of(reply));
               visitor().reply(200, "application/json", body());
             });
  }

  // Its time and its output. The time is 0 if there was none.
  std::pair<uint64_t, std::string_view> last_failure(const ScannedInstance& instance) const {
    std::string_view text = state(instance, client::kLastFailureLeaf).value_or("");
    const uint64_t time_ms = parse_number<uint64_t>(take_until(text, ' ')).value_or(0);
    return {time_ms, text};
  }

  // The members that describe the health of an instance.
  std::string json_health(const ScannedInstance& instance) const {
    const auto find = [&](std::string_view leaf) { return state(instance, leaf); };
    const client::CheckState worst = client::health_of(instance.details.checks, find);
    const auto [time_ms, output] = last_failure(instance);
    return fmt::format(
        R"("name":{},"states":{},"health":"{}","output":{},"maintenance":{},"last_failure":{})",
        json_string(instance.name), json_string(instance.states), client::name_of(worst.health),
        json_string(worst.output), find(client::kMaintenanceLeaf).has_value(),
        time_ms == 0
            ? "null"
            : fmt::format(R"({{"time_ms":{},"output":{}}})", time_ms, json_string(output)));
  }

 private:
  const RowFilter filter_;
};

class ServicePage final : public RegistryPage {
 public:
  using RegistryPage::RegistryPage;

 private:
  struct Summary {
    std::array<size_t, 3> counts{};  // by health
    ScannedInstance worst;           // among equals, the one that failed last
    std::pair<client::Health, uint64_t> rank{};
    size_t bytes = 0;
    bool left_out = false;
  };
  using Row = std::pair<const std::string, Summary>;

  size_t bytes() const override { return bytes_; }

  void add(ScannedInstance instance) override {
    if (!filter().matches(instance.service)) return;
    Summary& summary = services_[instance.service];
    ++summary.counts[static_cast<size_t>(instance.health)];
    const std::pair rank(instance.health, last_failure(instance).first);
    if (!summary.worst.name.empty() && rank <= summary.rank) return;
    // There may be as many services as instances, so keep only what json_health() needs.
    client::InstanceDetails kept;
    for (const client::Check& check : instance.details.checks) {
      if (client::CheckState::of(check, state(instance, client::leaf_of(check))).health ==
          client::Health::kPassing)
        continue;
      kept.checks.push_back({.kind = check.kind, .id = check.id, .initial = check.initial});
    }
    bytes_ -= summary.bytes;
    summary.bytes =
        sizeof(Row) + 3 * instance.states.size() + kept.checks.size() * sizeof(client::Check);
    bytes_ += summary.bytes;
    instance.details = std::move(kept);
    summary.rank = rank;
    summary.worst = std::move(instance);
  }

  void leave_out(const std::string& service) override {
    if (filter().matches(service)) services_[service].left_out = true;
  }

  void answer() override {
    size_t total = 0;
    std::vector<const Row*> rows;
    std::vector<const ScannedInstance*> shown;
    for (const Row& row : services_) {
      const Summary& summary = row.second;
      if (summary.rank.first < filter().least && !summary.left_out) continue;
      if (!filter().shows(total++)) continue;
      rows.push_back(&row);
      if (!summary.worst.name.empty()) shown.push_back(&summary.worst);
    }
    reply_with_outputs(shown, [this, rows, total] {
      std::string items;
      for (const Row* row : rows) append_item(items, json_service(row->first, row->second));
      return fmt::format(R"({{"total":{},"rows":[{}]}})", total, items);
    });
  }

  std::string json_service(const std::string& name, const Summary& summary) const {
    return fmt::format(
        R"({{"name":{},"passing":{},"warning":{},"critical":{},"left_out":{},"worst":{}}})",
        json_string(name), summary.counts[0], summary.counts[1], summary.counts[2],
        summary.left_out,
        summary.worst.name.empty() ? "null" : fmt::format("{{{}}}", json_health(summary.worst)));
  }

  std::map<std::string, Summary> services_;
  size_t bytes_ = 0;
};

class InstancePage final : public RegistryPage {
 public:
  using RegistryPage::RegistryPage;

 private:
  size_t bytes() const override { return rows_.size() * client::kInstanceBytesMax; }
  void leave_out(const std::string&) override { left_out_ = true; }

  void add(ScannedInstance instance) override {
    if (instance.health < filter().least) return;
    const auto matches = [this](std::string_view text) { return filter().matches(text); };
    const bool is_wanted = matches(instance.name) || matches(instance.endpoint.text()) ||
                           std::ranges::any_of(instance.details.tags, matches);
    if (is_wanted && filter().shows(total_++)) rows_.push_back(std::move(instance));
  }

  void answer() override {
    std::vector<const ScannedInstance*> shown;
    for (const ScannedInstance& row : rows_) shown.push_back(&row);
    reply_with_outputs(shown, [this] {
      std::string items;
      for (const ScannedInstance& row : rows_) append_item(items, json_instance(row));
      return fmt::format(R"({{"total":{},"left_out":{},"rows":[{}]}})", total_, left_out_, items);
    });
  }

  std::string json_check(const ScannedInstance& instance, const client::Check& check) const {
    const auto found = client::CheckState::of(check, state(instance, client::leaf_of(check)));
    return fmt::format(R"({{"id":{},"name":{},"kind":"{}","target":{},"health":"{}","output":{}}})",
                       json_string(check.id), json_string(check.name),
                       kCheckKinds[static_cast<size_t>(check.kind)], json_string(check.target),
                       client::name_of(found.health), json_string(found.output));
  }

  std::string json_instance(const ScannedInstance& instance) const {
    const client::InstanceDetails& details = instance.details;
    std::string tags;
    std::string meta;
    std::string checks;
    for (const std::string& tag : details.tags) append_item(tags, json_string(tag));
    for (const auto& [name, text] : details.meta) {
      append_item(meta, fmt::format("{}:{}", json_string(name), json_string(text)));
    }
    for (const client::Check& check : details.checks)
      append_item(checks, json_check(instance, check));
    return fmt::format(R"({{{},"address":{},"priority":{},"weight":{},"tags":[{}],"meta":{{{}}},)"
                       R"("checks":[{}],"problem":{}}})",
                       json_health(instance), json_string(instance.endpoint.text()),
                       details.priority, details.weight, tags, meta, checks,
                       json_string(details.problem));
  }

  std::vector<ScannedInstance> rows_;
  size_t total_ = 0;
  bool left_out_ = false;
};

template <class Page>
void read_registry_page(Client& client, const Query& query) {
  const auto least = client::parse_health(parameter(query, "at_least").value_or("passing"));
  const auto offset = parse_number<size_t>(parameter(query, "offset").value_or("0"));
  if (!least) return client.refuse(400, "ERR invalid at_least; use passing, warning or critical");
  if (!offset) return client.refuse(400, "ERR invalid offset; use the number of rows to skip");
  RowFilter filter{lower_case(parameter(query, "match").value_or("")), *least, *offset};
  std::make_shared<Page>(client, parameter(query, "service"), std::move(filter))->read();
}

}  // namespace

void serve_services(Client& client, const net::HttpRequest& request) {
  apply_query(client, request.query, {"match", "at_least", "offset"},
              [&client](const Query& query) { read_registry_page<ServicePage>(client, query); });
}

void serve_instances(Client& client, const net::HttpRequest& request) {
  const auto list = [&client](const Query& query) {
    if (!query.contains("service")) return client.refuse(400, "ERR missing parameter; add service");
    read_registry_page<InstancePage>(client, query);
  };
  apply_query(client, request.query, {"service", "match", "at_least", "offset"}, list);
}

}  // namespace kvorum::http

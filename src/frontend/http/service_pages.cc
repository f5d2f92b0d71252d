#include "frontend/http/service_pages.h"

#include <algorithm>
#include <array>
#include <tuple>
#include <utility>

#include "base/letter_case.h"
#include "base/parse_number.h"
#include "base/split.h"
#include "client/event.h"
#include "frontend/http/node_calls.h"
#include "frontend/http/registry_scan.h"

namespace kvorum::http {

namespace {

constexpr size_t kRowsPerPage = 50;
constexpr std::string_view kCheckKinds[] = {"http", "tcp", "ttl", "external", "grpc", "script"};
static_assert(std::size(kCheckKinds) == static_cast<size_t>(client::Check::Kind::kScript) + 1);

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

  void reply_with_outputs(const std::vector<const JudgedInstance*>& shown,
                          std::function<std::string()> json) {
    std::vector<Command> requests;
    for (const JudgedInstance* instance : shown) {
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
  std::pair<uint64_t, std::string_view> last_failure(const JudgedInstance& instance) const {
    std::string_view text = state(instance, client::kLastFailureLeaf).value_or("");
    const uint64_t time_ms = parse_number<uint64_t>(take_until(text, ' ')).value_or(0);
    return {time_ms, text};
  }

  // Why the instance is not passing.
  std::string_view output_of(const JudgedInstance& instance) const {
    if (const auto reason = state(instance, client::kMaintenanceLeaf)) return *reason;
    const std::optional<client::Check>& check = instance.failing_check;
    if (!check) return instance.node_failure;
    return client::CheckState::of(*check, state(instance, client::leaf_of(*check))).output;
  }

  // Whether it passes only because it has no result yet.
  bool is_pending(const JudgedInstance& instance, const client::Check& check) const {
    return !state(instance, client::leaf_of(check)) &&
           client::CheckState::of(check, std::nullopt).health == client::Health::kPassing;
  }
  bool is_pending(const JudgedInstance& instance) const {
    return instance.health == client::Health::kPassing &&
           std::ranges::any_of(instance.details.checks, [&](const client::Check& check) {
             return is_pending(instance, check);
           });
  }

  // The members that describe the health of an instance.
  std::string json_health(const JudgedInstance& instance, bool pending) const {
    const std::optional<client::Check>& failing = instance.failing_check;
    const std::string check = !failing ? "" : failing->name.empty() ? failing->id : failing->name;
    const auto [time_ms, output] = last_failure(instance);
    const auto or_null = [](const std::string& text) {
      return text.empty() ? "null" : json_string(text);
    };
    return fmt::format(
        R"("name":{},"id":{},"node":{},"states":{},"health":"{}","output":{},"maintenance":{},)"
        R"("last_failure":{},"failing_check":{},"pending":{})",
        json_string(instance.name), or_null(instance.id), or_null(instance.node),
        json_string(instance.states), client::name_of(instance.health),
        json_string(output_of(instance)), state(instance, client::kMaintenanceLeaf).has_value(),
        time_ms == 0 ? "null"
                     : fmt::format(R"({{"time_ms":{},"output":{}}})", time_ms, json_string(output)),
        or_null(check), pending);
  }

  // The instances that are not passing, whatever the filter shows.
  size_t failing() const { return failing_; }
  virtual void add_row(JudgedInstance instance) = 0;

 private:
  void add(JudgedInstance instance) final {
    if (instance.health != client::Health::kPassing) ++failing_;
    add_row(std::move(instance));
  }

  const RowFilter filter_;
  size_t failing_ = 0;
};

class ServicePage final : public RegistryPage {
 public:
  using RegistryPage::RegistryPage;

 private:
  struct Summary {
    std::array<size_t, 3> counts{};  // by health
    size_t pending = 0;
    JudgedInstance worst;  // among equals, a pending one, or the one that failed last
    std::tuple<client::Health, bool, uint64_t> rank{};
    size_t bytes = 0;
    bool left_out = false;
  };
  using Row = std::pair<const std::string, Summary>;

  size_t bytes() const override { return bytes_; }

  void add_row(JudgedInstance instance) override {
    if (!filter().matches(instance.service)) return;
    Summary& summary = services_[instance.service];
    ++summary.counts[static_cast<size_t>(instance.health)];
    const bool pending = is_pending(instance);
    summary.pending += pending ? 1 : 0;
    const std::tuple rank(instance.health, pending, last_failure(instance).first);
    if (!summary.worst.name.empty() && rank <= summary.rank) return;
    // There may be as many services as instances, so keep only what json_health() needs.
    instance.details = {};
    bytes_ -= summary.bytes;
    summary.bytes = sizeof(Row) + 4 * instance.states.size() + instance.node_failure.size() +
                    (instance.failing_check
                         ? instance.failing_check->id.size() + instance.failing_check->name.size()
                         : 0);
    bytes_ += summary.bytes;
    summary.rank = rank;
    summary.worst = std::move(instance);
  }

  void leave_out(const std::string& service) override {
    if (filter().matches(service)) services_[service].left_out = true;
  }

  void answer() override {
    size_t total = 0;
    std::vector<const Row*> rows;
    std::vector<const JudgedInstance*> shown;
    for (const Row& row : services_) {
      const Summary& summary = row.second;
      if (summary.worst.health < filter().least && !summary.left_out) continue;
      if (!filter().shows(total++)) continue;
      rows.push_back(&row);
      if (!summary.worst.name.empty()) shown.push_back(&summary.worst);
    }
    reply_with_outputs(shown, [this, rows, total] {
      std::string items;
      for (const Row* row : rows) append_item(items, json_service(row->first, row->second));
      return fmt::format(R"({{"total":{},"failing":{},"rows":[{}]}})", total, failing(), items);
    });
  }

  std::string json_service(const std::string& name, const Summary& summary) const {
    return fmt::format(
        R"({{"name":{},"passing":{},"warning":{},"critical":{},"left_out":{},"worst":{},)"
        R"("pending":{}}})",
        json_string(name), summary.counts[0], summary.counts[1], summary.counts[2],
        summary.left_out,
        summary.worst.name.empty()
            ? "null"
            : fmt::format("{{{}}}", json_health(summary.worst, std::get<bool>(summary.rank))),
        summary.pending);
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

  void add_row(JudgedInstance instance) override {
    if (instance.health < filter().least) return;
    const auto matches = [this](std::string_view text) { return filter().matches(text); };
    const bool is_wanted = matches(instance.name) || matches(instance.id) ||
                           matches(instance.node) || matches(instance.endpoint.text()) ||
                           std::ranges::any_of(instance.details.tags, matches);
    if (is_wanted && filter().shows(total_++)) rows_.push_back(std::move(instance));
  }

  void answer() override {
    std::vector<const JudgedInstance*> shown;
    for (const JudgedInstance& row : rows_) shown.push_back(&row);
    reply_with_outputs(shown, [this] {
      std::string items;
      for (const JudgedInstance& row : rows_) append_item(items, json_instance(row));
      return fmt::format(R"({{"total":{},"failing":{},"left_out":{},"rows":[{}]}})", total_,
                         failing(), left_out_, items);
    });
  }

  std::string json_check(const JudgedInstance& instance, const client::Check& check) const {
    const auto found = client::CheckState::of(check, state(instance, client::leaf_of(check)));
    return fmt::format(R"({{"id":{},"name":{},"kind":"{}","target":{},"health":"{}","output":{},)"
                       R"("pending":{}}})",
                       json_string(check.id), json_string(check.name),
                       kCheckKinds[static_cast<size_t>(check.kind)], json_string(check.target),
                       client::name_of(found.health), json_string(found.output),
                       is_pending(instance, check));
  }

  std::string json_instance(const JudgedInstance& instance) const {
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
                       json_health(instance, is_pending(instance)),
                       json_string(instance.endpoint.text()), details.priority, details.weight,
                       tags, meta, checks, json_string(details.problem));
  }

  std::vector<JudgedInstance> rows_;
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

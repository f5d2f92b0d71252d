#include "frontend/http/registry_scan.h"

#include <algorithm>
#include <utility>

#include "client/event.h"
#include "frontend/http/node_calls.h"

namespace kvorum::http {

namespace {

constexpr size_t kScannedKeysPerPage = 1000;
// Enough for the name of a state, and for the time of a failure.
constexpr size_t kStateWordBytesMax = 15;
constexpr size_t kStateOverheadBytes = 128;

}  // namespace

RegistryScan::RegistryScan(Client& client, std::optional<std::string> only_service)
    : client_(client),
      rule_(client.backend().instance_rule()),
      prefixes_(client::registry_prefixes(client.backend().services_prefix(), rule_)),
      only_service_(std::move(only_service)) {}

void RegistryScan::read() {
  if (pass_ == 2 * prefixes_.size() || has_failed()) return answer();
  const std::string start = fmt::format(
      "{}{}{}", prefix(), reads_states() ? client::kHealthFolder : "", only_service_.value_or(""));
  const Command request =
      client::limited(client::fetch_all(client::prefix_pattern(start), kScannedKeysPerPage, after_),
                      client::kPageBytesMax, client::kInstanceBytesMax);
  call_all(client_, {request}, [scan = shared_from_this()](const Replies& replies) {
    scan->take(page_of(replies[0]));
    scan->client_.note_collected(scan->state_bytes_ + scan->bytes());
    scan->read();
  });
}

void RegistryScan::take(const client::Page& page) {
  if (page.entries.empty()) {
    ++pass_;
    return after_.reset();
  }
  for (const client::Entry& key : page.entries) {
    if (!reads_states()) {
      add_key(std::string_view(key.key).substr(prefix().size()), key);
    } else if (key.type == "string") {
      const std::string& text = key.value.text;
      states_.emplace_hint(states_.end(), key.key,
                           text.substr(0, std::min(text.find(' '), kStateWordBytesMax)));
      state_bytes_ += key.key.size() + kStateOverheadBytes;
    }
  }
  after_ = page.entries.back().key;
  // The states lie among the instances, and need not be read twice.
  const std::string folder = prefix() + std::string(client::kHealthFolder);
  if (!reads_states() && after_->starts_with(folder)) after_ = std::max(*after_, folder + '\xff');
}

void RegistryScan::add_key(std::string_view path, const client::Entry& key) {
  if (path.starts_with(client::kHealthFolder) || path.starts_with(client::kNodesFolder)) return;
  const std::string service(path.substr(0, path.find('/')));
  if (service != only_service_.value_or(service)) return;
  if (key.type == "string") return add_value(path, {}, key.value.text, false);
  const bool is_hash = key.type == "hash";
  const bool is_set = key.type == "set" && rule_ != InstanceRule::kPlain;
  const bool has_instances = (is_hash || is_set) && path.size() <= service.size() + 1;
  if (!has_instances) return;
  if (key.value.is_null() && !client::is_index(path)) return leave_out(service);
  for (const resp::Value& element : key.value.elements) {
    if (is_set) add_value(path, element.text, element.text, true);
    if (is_hash) add_value(path, client::Field(element).name, client::Field(element).value, false);
  }
}

void RegistryScan::add_value(std::string_view path, std::string_view field, std::string_view value,
                             bool is_member) {
  const Result<client::InstanceName> name = client::InstanceName::of(path, field);
  const Result<client::Endpoint> endpoint = client::parse_endpoint(value);
  if (!name || !endpoint || (endpoint->port == 0 && client::is_index(path))) return;
  if (!client::check_instance(rule_, path, field, value, *endpoint)) return;
  const std::string default_name = client::default_instance_name(*endpoint);
  const std::string subject = client::subject_of(path, is_member ? default_name : field);
  ScannedInstance instance{std::string(name->service),
                           name->instance.empty() ? default_name : std::string(name->instance),
                           prefix() + client::HealthPath{subject, ""}.text(), *endpoint,
                           client::InstanceDetails::of(value)};
  const auto find = [&](std::string_view leaf) { return state(instance, leaf); };
  instance.health = client::health_of(instance.details.checks, find).health;
  add(std::move(instance));
}

std::optional<std::string_view> RegistryScan::state(const ScannedInstance& instance,
                                                    std::string_view leaf) const {
  const auto found = states_.find(instance.states + std::string(leaf));
  if (found == states_.end()) return std::nullopt;
  return found->second;
}

void RegistryScan::keep_whole_states(const client::Page& page) {
  for (const client::Entry& key : page.entries) {
    if (key.type == "string") states_[key.key] = key.value.text;
  }
}

}  // namespace kvorum::http

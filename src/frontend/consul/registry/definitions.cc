#include "frontend/consul/registry/definitions.h"

#include <algorithm>
#include <array>

#include "base/letter_case.h"
#include "client/check_address.h"
#include "client/instance.h"
#include "frontend/consul/registry/model.h"

namespace kvorum::consul::registry {

namespace {

constexpr size_t kNameBytesMax = 1024;
// More would not fit into a value anyway.
constexpr size_t kChecksMax = 512;
constexpr uint64_t kUint16Max = 65'535;
// Consul's own bounds and default.
constexpr uint64_t kIntervalMsMin = 1000;
constexpr uint64_t kDeregisterMsMin = 60'000;
constexpr uint64_t kTimeoutMsDefault = 10'000;
constexpr uint64_t kScriptTimeoutMsDefault = 30'000;

constexpr std::string_view kUnsupportedChecks[] = {"DockerContainerID", "H2PING", "UDP",
                                                   "OSService"};

// Clients send the fields that they do not use as empty values.
bool is_given(const Json* value) {
  if (value == nullptr || value->empty()) return false;
  if (value->is_string()) return !value->get_ref<const std::string&>().empty();
  if (value->is_boolean()) return value->get<bool>();
  return !value->is_number() || value->get<double>() != 0;
}

void put_if_given(Json::object_t& object, const char* name, Json value) {
  if (is_given(&value)) object[name] = std::move(value);
}

// Replies tell an empty object from a missing one, as Consul's do.
void put_unless_null(Json::object_t& object, const char* name, Json value) {
  if (!value.is_null()) object[name] = std::move(value);
}

// Replies show these for an instance without tagged addresses, so only the others store them.
void add_own_tagged_addresses(ServiceDefinition& service) {
  Json& own = service.stored["consul"];
  const auto endpoint = client::parse_endpoint(service.address);
  if (!own.contains("tagged_addresses") || !endpoint || endpoint->host != service.address) return;
  if (endpoint->kind == client::Endpoint::Kind::kName) return;
  const int version = endpoint->kind == client::Endpoint::Kind::kIpv4 ? 4 : 6;
  const auto port = service.stored.find("port");
  const Json address{{"Address", service.address},
                     {"Port", port == service.stored.end() ? Json(0) : port->second}};
  for (const char* network : {"lan", "wan"}) {
    own["tagged_addresses"].emplace(fmt::format("{}_ipv{}", network, version), address);
  }
}

Json headers_in(const Fields& fields) {
  const Json* headers = fields.find("Header");
  if (!is_given(headers)) return {};
  const auto is_text = [](const Json& value) { return value.is_string(); };
  Json kept;
  for (const auto& [name, values] : headers->items()) {
    if (values.is_null() && headers->is_object()) continue;
    const bool are_texts = values.is_array() && std::all_of(values.begin(), values.end(), is_text);
    if (!headers->is_object() || !are_texts) fields.reject("Header", "an object of string lists");
    kept[name] = values;
  }
  return kept;
}

bool has_target(const Fields& fields) {
  return !fields.text("HTTP").empty() || !fields.text("TCP").empty() ||
         !fields.text("GRPC").empty();
}

std::vector<std::string> script_in(const Fields& fields) {
  std::vector<std::string> words = fields.texts("Args");
  return words.empty() ? fields.texts("ScriptArgs") : words;
}

// Of a check that cannot run, as Consul shows it.
std::string_view type_in(const Fields& fields) {
  constexpr std::pair<std::string_view, std::string_view> kTypes[] = {
      {"HTTP", "http"},           {"TCP", "tcp"},
      {"GRPC", "grpc"},           {"DockerContainerID", "docker"},
      {"H2PING", "h2ping"},       {"UDP", "udp"},
      {"OSService", "os_service"}};
  for (const auto& [field, type] : kTypes) {
    if (is_given(fields.find(field))) return type;
  }
  return "script";
}

// 0 if it is missing.
uint64_t milliseconds_in(const Fields& fields, std::string_view name) {
  constexpr uint64_t kMsMax = uint64_t{1} << 40;
  const auto time = fields.duration(name).value_or(std::chrono::nanoseconds(0));
  const auto rounded = std::chrono::ceil<std::chrono::milliseconds>(time);
  return std::min(static_cast<uint64_t>(rounded.count()), kMsMax);
}

}  // namespace

std::optional<bool> flag_of(const Request& request, std::string_view name) {
  const std::string value = lower_case(request.get(name));
  if (value.empty()) return request.has(name);
  if (value == "1" || value == "t" || value == "true") return true;
  if (value == "0" || value == "f" || value == "false") return false;
  return std::nullopt;
}

void Definitions::reject(std::string_view why) {
  if (error_.empty()) error_ = why;
}

void Definitions::reject_as_consul(std::string_view why) {
  is_wrong_for_consul_ |= error_.empty();
  reject(why);
}

void Definitions::cannot_run(std::string_view why) {
  if (!rules.is_file) return reject(why);
  if (obstacle_.empty()) obstacle_ = why;
}

std::string Definitions::name_in(const Fields& fields, std::string_view field,
                                 std::string otherwise) {
  std::string name = fields.text(field);
  if (name.size() > kNameBytesMax) {
    fields.reject(field, fmt::format("at most {} bytes long", kNameBytesMax));
    name.clear();
  }
  return name.empty() ? std::move(otherwise) : std::move(name);
}

Json Definitions::strings_in(const Fields& fields, std::string_view field) {
  const Json* object = fields.find(field);
  if (object == nullptr) return {};
  const auto is_text = [](const Json& value) { return value.is_string() || value.is_null(); };
  if (!object->is_object() || !std::all_of(object->begin(), object->end(), is_text)) {
    fields.reject(field, "an object of strings");
    return {};
  }
  Json strings = *object;
  for (Json& value : strings) {
    if (value.is_null()) value = "";
  }
  return strings;
}

// Services and nodes

void Definitions::refuse_mesh(const Fields& fields) {
  const std::string kind = fields.text("Kind");
  bool is_mesh = !kind.empty() && kind != "typical";
  if (const Json* object = fields.find("Connect")) {
    const Fields connect(*object, error_);
    is_mesh = is_mesh || connect.flag("Native") || connect.find("SidecarService") != nullptr;
  }
  if (is_mesh) reject("kvorum does not support Consul's service mesh; remove Kind and Connect");
  for (const std::string_view name : {"Namespace", "Partition", "PeerName", "SocketPath"}) {
    const std::string value = fields.text(name);
    if (value.empty() || value == "default") continue;
    const std::string why = fmt::format("kvorum does not support {}; remove it", name);
    name == "SocketPath" ? reject(why) : reject_as_consul(why);
  }
}

Json Definitions::tagged_addresses_in(const Fields& fields) {
  Json all;
  const Json* given = fields.find("TaggedAddresses");
  if (given == nullptr) return all;
  if (!given->is_object()) fields.reject("TaggedAddresses", "an object");
  for (const auto& [tag, object] : given->items()) {
    const Fields one(object, error_);
    all[tag]["Address"] = one.text("Address");
    all[tag]["Port"] = one.number("Port", kUint16Max).value_or(0);
  }
  return all;
}

ServiceDefinition Definitions::service(const Fields& fields, std::string_view name_field) {
  ServiceDefinition service;
  service.name = name_in(fields, name_field);
  if (service.name.empty()) reject("Missing service name");
  service.id = name_in(fields, "ID", service.name);
  service.address = fields.text("Address");
  if (service.address == "0.0.0.0" || service.address == "::" || service.address == "[::]") {
    reject("Invalid service address");
  }
  refuse_mesh(fields);
  Json::object_t& stored = service.stored;
  put_if_given(stored, "port", fields.number("Port", kUint16Max).value_or(0));
  put_if_given(stored, "tags", fields.texts("Tags"));
  put_unless_null(stored, "meta", strings_in(fields, "Meta"));
  if (const Json* object = fields.find("Weights")) {
    const Fields weights(*object, error_);
    if (const uint64_t passing = weights.number("Passing", kUint16Max).value_or(0); passing > 0) {
      stored["weight"] = passing;
      stored["warning_weight"] = weights.number("Warning", kUint16Max).value_or(0);
    }
  }
  Json::object_t own;
  put_if_given(own, "node_address", service.address.empty());
  put_if_given(own, "tag_override", fields.flag("EnableTagOverride"));
  put_if_given(own, "tagged_addresses", tagged_addresses_in(fields));
  stored["consul"] = std::move(own);
  return service;
}

ServiceDefinition Definitions::agent_service(const Fields& body) {
  ServiceDefinition definition = service(body, "Name");
  if (body.find("Weights") != nullptr && !definition.stored.contains("weight")) {
    reject_as_consul("Invalid Weights: Passing must be greater than 0");
  }
  add_own_tagged_addresses(definition);
  return definition;
}

// Go's client sends weights of 0 here if the program has set none.
ServiceDefinition Definitions::catalog_service(const Fields& service) {
  ServiceDefinition definition = this->service(service, "Service");
  definition.stored["consul"]["catalog"] = true;
  return definition;
}

Json::object_t Definitions::catalog_node(const Fields& body) {
  refuse_mesh(body);
  Json::object_t own;
  put_if_given(own, "id", body.text("ID"));
  put_if_given(own, "address", body.text("Address"));
  put_unless_null(own, "tagged_addresses", strings_in(body, "TaggedAddresses"));
  Json::object_t stored;
  put_unless_null(stored, "meta", strings_in(body, "NodeMeta"));
  stored["consul"] = std::move(own);
  return stored;
}

// Checks

std::vector<const Json*> Definitions::check_objects(const Fields& body) {
  std::vector<const Json*> objects;
  const auto add = [&](const Json& object) {
    // Some clients send a check that they do not use with durations of zero.
    std::string ignored;
    const Fields fields(object, ignored);
    std::vector<const Json*> zeros;
    for (const char* name : {"TTL", "Interval", "Timeout", "DeregisterCriticalServiceAfter"}) {
      if (fields.duration(name) == std::chrono::nanoseconds(0)) zeros.push_back(fields.find(name));
    }
    const auto has_value = [&](const Json& member) {
      return is_given(&member) && std::ranges::count(zeros, &member) == 0;
    };
    if (std::any_of(object.begin(), object.end(), has_value)) objects.push_back(&object);
  };
  if (const Json* one = body.find("Check")) add(*one);
  const Json* list = body.find("Checks");
  if (list == nullptr) return objects;
  if (list->is_array() && list->size() <= kChecksMax) {
    for (const Json& object : *list) add(object);
  } else {
    body.reject("Checks", fmt::format("a list of at most {} checks", kChecksMax));
  }
  return objects;
}

CheckDefinition Definitions::any_check(const Fields& fields, const std::string& id,
                                       std::string name) {
  CheckDefinition check{id, name_in(fields, "ServiceID"), fields.text("Status"), {}};
  if (id.empty()) reject("Missing check name");
  if (id == kNodeMaintenance || id.starts_with(kServiceMaintenance)) {
    reject("This check ID is reserved; use the routes for maintenance");
  }
  if (check.state.empty() || (rules.is_file && !client::parse_health(check.state))) {
    check.state = "critical";
  }
  if (!client::parse_health(check.state)) {
    reject("Status for checks must be 'passing', 'warning' or 'critical'");
  }
  check.stored["id"] = id;
  put_if_given(check.stored, "name", std::move(name));
  put_if_given(check.stored, "notes", fields.text("Notes"));
  return check;
}

std::string Definitions::target_of(std::string target) const {
  client::CheckAddress address = client::CheckAddress::of(target);
  if (localhost_.empty() || !address.is_local()) return target;
  address.host = localhost_;
  return address.text();
}

void Definitions::read_http(const Fields& fields, Json::object_t& stored) {
  const std::string url = fields.text("HTTP");
  const std::string lower = lower_case(url);
  if (!lower.starts_with("http://") && !lower.starts_with("https://")) {
    cannot_run("Invalid check: HTTP must be a URL that begins with http:// or https://");
  }
  stored["http"] = target_of(url);
  put_if_given(stored, "method", fields.text("Method"));
  put_if_given(stored, "body", fields.text("Body"));
  put_if_given(stored, "headers", headers_in(fields));
  if (fields.flag("DisableRedirects")) stored["follow_redirects"] = false;
}

// As in Consul, the first of several targets counts.
void Definitions::read_target(const Fields& fields, Json::object_t& stored) {
  const auto is_valid = [](std::string_view address) {
    return client::CheckAddress::of(address).is_host_and_port();
  };
  if (!fields.text("HTTP").empty()) {
    read_http(fields, stored);
  } else if (std::string address = fields.text("TCP"); !address.empty()) {
    if (address.rfind(':') == 0) address.insert(0, "localhost");
    if (!is_valid(address)) cannot_run("Invalid check: TCP must be host:port");
    stored["tcp"] = target_of(address);
    put_if_given(stored, "use_tls", fields.flag("TCPUseTLS"));
  } else {
    address = fields.text("GRPC");
    if (!is_valid(std::string_view(address).substr(0, address.find('/')))) {
      cannot_run("Invalid check: GRPC must be host:port or host:port/service");
    }
    stored["grpc"] = target_of(address);
    put_if_given(stored, "use_tls", fields.flag("GRPCUseTLS"));
  }
  if (stored.contains("http") || stored.contains("use_tls")) {
    put_if_given(stored, "tls_server_name", fields.text("TLSServerName"));
    put_if_given(stored, "tls_skip_verify", fields.flag("TLSSkipVerify"));
  }
}

void Definitions::read_script(const Fields& fields, Json::object_t& stored) {
  std::vector<std::string> words = script_in(fields);
  const auto has_null = [](const std::string& word) { return word.find('\0') != word.npos; };
  if (words[0].empty() || std::ranges::any_of(words, has_null)) {
    cannot_run("Invalid check: Args must be a program and its arguments");
  }
  if (error_.empty() && obstacle_.empty()) stored["script"] = rules.name_script(std::move(words));
}

void Definitions::read_probe(const Fields& fields, CheckDefinition& check) {
  Json::object_t& stored = check.stored;
  const bool is_script = !has_target(fields);
  is_script ? read_script(fields, stored) : read_target(fields, stored);
  const uint64_t interval_ms = milliseconds_in(fields, "Interval");
  if (interval_ms == 0) {
    reject_as_consul("Invalid check: Interval must be > 0 for Script, HTTP, or TCP checks");
  }
  const uint64_t timeout_ms = milliseconds_in(fields, "Timeout");
  stored["interval_ms"] = std::max(interval_ms, kIntervalMsMin);
  const uint64_t default_ms = is_script ? kScriptTimeoutMsDefault : kTimeoutMsDefault;
  stored["timeout_ms"] = timeout_ms > 0 ? timeout_ms : default_ms;
  stored["initial"] = check.state;
  const auto count = [&](const char* name) { return fields.number(name, kUint16Max).value_or(0); };
  put_if_given(stored, "passes", count("SuccessBeforePassing"));
  put_if_given(stored, "failures", count("FailuresBeforeCritical"));
  put_if_given(stored, "failures_to_warn", count("FailuresBeforeWarning"));
  if (!allows_probes_ && !is_script) {
    reject("HTTP and TCP checks are off; list their networks in services.check_networks");
  }
}

// The agent reports its state.
void Definitions::read_alias(const Fields& fields, CheckDefinition& check) {
  if (!rules.on_alias) {
    return reject("kvorum does not support alias checks on a member; use `kvorum agent`");
  }
  rules.on_alias(check.id);
  check.stored["external"] = true;
  check.stored["type"] = kAliasType;
  check.stored["initial"] = check.state;
  check.stored["alias"] = {{"node", name_in(fields, "AliasNode")},
                           {"service", name_in(fields, "AliasService")}};
}

void Definitions::read_kind(const Fields& fields, CheckDefinition& check) {
  obstacle_.clear();
  if (is_given(fields.find("Script"))) {
    reject_as_consul("kvorum does not support checks with Script; use Args in a file of an agent");
  }
  for (const std::string_view name : kUnsupportedChecks) {
    if (!is_given(fields.find(name))) continue;
    cannot_run(
        fmt::format("kvorum does not support checks with {}; use HTTP, TCP, GRPC or TTL", name));
  }
  const bool has_script = !script_in(fields).empty();
  if (has_script && !rules.name_script && obstacle_.empty() && rules.is_file) {
    reject_as_consul("a check has args, but scripts are off; set enable_local_script_checks");
  } else if (has_script && !rules.name_script && obstacle_.empty()) {
    reject_as_consul(
        "kvorum does not support checks with Args here; define a script check in the configuration "
        "files of `kvorum agent`, and set enable_local_script_checks there");
  }
  const uint64_t ttl_ms = milliseconds_in(fields, "TTL");
  const bool is_probe = has_script || has_target(fields) || !obstacle_.empty();
  const bool is_alias = is_given(fields.find("AliasNode")) || is_given(fields.find("AliasService"));
  if (std::ranges::count(std::array{ttl_ms > 0, is_probe, is_alias}, true) != 1) {
    reject_as_consul("Invalid check: it needs exactly one of HTTP, TCP, GRPC and TTL");
  } else if (ttl_ms > 0) {
    check.stored["ttl_ms"] = ttl_ms;
  } else if (is_alias) {
    read_alias(fields, check);
  } else if (obstacle_.empty()) {
    const Json::object_t described = check.stored;
    read_probe(fields, check);
    if (!obstacle_.empty()) check.stored = described;
  }
  if (!obstacle_.empty()) {
    check.stored.insert({{"external", true}, {"type", type_in(fields)}, {"initial", "critical"}});
    rules.on_obstacle(check.id, obstacle_);
    check.state = "critical " + obstacle_;
  }
  const uint64_t after_ms = milliseconds_in(fields, "DeregisterCriticalServiceAfter");
  if (after_ms > 0 && !check.service_id.empty()) {
    check.stored["deregister_after_ms"] = std::max(after_ms, kDeregisterMsMin);
  }
}

std::vector<CheckDefinition> Definitions::checks_of(const ServiceDefinition& service,
                                                    const Fields& body) {
  std::vector<CheckDefinition> checks;
  const std::vector<const Json*> objects = check_objects(body);
  for (const Json* object : objects) {
    const Fields fields(*object, error_);
    std::string id = fmt::format("service:{}", service.id);
    if (objects.size() > 1) id += fmt::format(":{}", checks.size() + 1);
    const std::string name = fmt::format("Service '{}' check", service.name);
    // Consul's files call it `id`.
    id = name_in(fields, "CheckID", name_in(fields, "ID", id));
    checks.push_back(any_check(fields, id, name_in(fields, "Name", name)));
    checks.back().service_id = service.id;
    read_kind(fields, checks.back());
  }
  return checks;
}

CheckDefinition Definitions::agent_check(const Fields& body) {
  const std::string name = name_in(body, "Name");
  if (name.empty()) reject("Missing check name");
  const std::string id = name_in(body, "ID", name_in(body, "CheckID", name));
  CheckDefinition check = any_check(body, id, name);
  read_kind(body, check);
  return check;
}

// As in Consul, nobody runs these checks. Their definition is kept for external monitors.
std::vector<CheckDefinition> Definitions::catalog_checks(const Fields& body) {
  std::vector<CheckDefinition> checks;
  std::vector<const Json*> objects = check_objects(body);
  // Of two with one id, that in Check counts.
  std::stable_partition(objects.begin(), objects.end(),
                        [one = body.find("Check")](const Json* each) { return each != one; });
  for (const Json* object : objects) {
    const Fields fields(*object, error_);
    const std::string name = name_in(fields, "Name");
    CheckDefinition check = any_check(fields, name_in(fields, "CheckID", name), name);
    const std::string output = fields.text("Output");
    if (!output.empty()) check.state.append(1, ' ').append(output, 0, client::kOutputBytesMax);
    check.stored["external"] = true;
    check.stored["initial"] = "critical";
    if (const Json* given = fields.find("Definition")) {
      // A member of the wrong type would make the reply unreadable for all typed clients.
      const Fields from(*given, error_);
      Json::object_t definition;
      for (const char* member : {"HTTP", "TCP", "Method", "Body", "TLSServerName"}) {
        put_if_given(definition, member, from.text(member));
      }
      for (const char* member : {"Interval", "Timeout", "DeregisterCriticalServiceAfter"}) {
        const auto time = from.duration(member);
        if (time && time->count() > 0) definition[member] = format_duration(*time);
      }
      put_if_given(definition, "TLSSkipVerify", from.flag("TLSSkipVerify"));
      put_if_given(definition, "Header", headers_in(from));
      put_if_given(check.stored, "definition", std::move(definition));
    }
    checks.push_back(std::move(check));
  }
  return checks;
}

}  // namespace kvorum::consul::registry

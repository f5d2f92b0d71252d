#include "client/instance_details.h"

#include <strings.h>

#include <algorithm>
#include <limits>
#include <nlohmann/json.hpp>
#include <set>

#include "base/file_text.h"
#include "client/instance.h"

namespace kvorum::client {

namespace {

constexpr std::string_view kHealthNames[] = {"passing", "warning", "critical"};
constexpr uint64_t kCheckMsMax = uint64_t{1} << 40;

// Reads the members of an object, whose names may have any letter case.
class Members {
 public:
  using Json = nlohmann::json;

  Members(const Json& object, std::string& problem) : object_(object), problem_(problem) {}

  const Json* find(const char* name) const {
    for (auto member = object_.begin(); member != object_.end(); ++member) {
      if (strcasecmp(member.key().c_str(), name) == 0 && !member->is_null()) return &*member;
    }
    return nullptr;
  }

  void ignore(const char* name, std::string_view expected) const {
    if (!problem_.empty()) return;
    problem_ = fmt::format(R"(has "{}" that is ignored; write {})", name, expected);
  }

  bool is_true(const char* name, bool otherwise = false) const {
    const Json* value = find(name);
    return value != nullptr && value->is_boolean() ? value->get<bool>() : otherwise;
  }

  std::string text(const char* name) const {
    const Json* value = find(name);
    if (value == nullptr) return {};
    if (value->is_string()) return value->get<std::string>();
    ignore(name, "a string");
    return {};
  }

  template <class T>
  std::optional<T> number(const char* name, T least, T most = std::numeric_limits<T>::max()) const {
    const Json* value = find(name);
    if (value == nullptr) return std::nullopt;
    if (value->is_number_unsigned()) {
      const auto given = value->get<uint64_t>();
      if (given >= least && given <= most) return static_cast<T>(given);
    }
    ignore(name, fmt::format("a whole number from {} to {}", least, most));
    return std::nullopt;
  }

  std::vector<std::string> texts(const char* name) const {
    std::vector<std::string> all;
    const Json* list = find(name);
    if (list == nullptr) return all;
    for (const Json& value : *list) {
      if (list->is_array() && value.is_string()) {
        all.push_back(value.get<std::string>());
      } else {
        ignore(name, "a list of strings");
      }
    }
    return all;
  }

  // `repeated`: a name may have a list of values.
  TextPairs pairs(const char* name, bool repeated) const {
    TextPairs all;
    const Json* object = find(name);
    if (object == nullptr) return all;
    const auto add = [&](const std::string& key, const Json& value) {
      if (!object->is_object() || !value.is_primitive()) {
        return ignore(name, "an object of strings");
      }
      all.emplace_back(key, value.is_string() ? value.get<std::string>() : value.dump());
    };
    for (const auto& [key, value] : object->items()) {
      if (repeated && value.is_array()) {
        for (const Json& one : value) add(key, one);
      } else {
        add(key, value);
      }
    }
    return all;
  }

 private:
  const Json& object_;
  std::string& problem_;
};

std::optional<Check> check_of_kind(const Members& members, bool from_consul) {
  if (std::string url = members.text("http"); !url.empty()) {
    return Check{.kind = Check::Kind::kHttp, .target = std::move(url)};
  }
  if (members.is_true("tcp")) return Check{.kind = Check::Kind::kTcp};
  if (std::string address = members.text("tcp"); !address.empty()) {
    return Check{.kind = Check::Kind::kTcp, .target = std::move(address)};
  }
  if (const auto ttl_ms = members.number<uint64_t>("ttl_ms", 1, kCheckMsMax)) {
    return Check{.kind = Check::Kind::kTtl, .ttl_ms = *ttl_ms};
  }
  if (members.is_true("external")) return Check{};
  if (members.is_true("grpc")) return Check{.kind = Check::Kind::kGrpc};
  if (std::string address = members.text("grpc"); !address.empty()) {
    return Check{.kind = Check::Kind::kGrpc, .target = std::move(address)};
  }
  if (std::string name = from_consul ? members.text("script") : ""; !name.empty()) {
    return Check{.kind = Check::Kind::kScript, .target = std::move(name)};
  }
  members.ignore("checks", R"("http", "tcp", "grpc", "ttl_ms" or "external" in each)");
  return std::nullopt;
}

void read_check_settings(const Members& members, bool from_consul, Check& check) {
  const auto milliseconds = [&](const char* name, uint64_t otherwise) {
    return members.number<uint64_t>(name, 1, kCheckMsMax).value_or(otherwise);
  };
  check.id = members.text("id");
  check.name = members.text("name");
  check.notes = members.text("notes");
  check.method = members.text("method");
  check.headers = members.pairs("headers", true);
  check.body = members.text("body");
  check.tls_server_name = members.text("tls_server_name");
  check.tls_skip_verify = members.is_true("tls_skip_verify");
  check.uses_tls = members.is_true("use_tls");
  check.follows_redirects = members.is_true("follow_redirects", from_consul);
  check.keeps_path = from_consul;
  if (const std::string initial = members.text("initial"); !initial.empty()) {
    const std::optional<Health> health = parse_health(initial);
    if (!health) members.ignore("initial", "passing, warning or critical");
    check.initial = health.value_or(check.initial);
  }
  check.passes = members.number<uint32_t>("passes", 1).value_or(check.passes);
  check.failures = members.number<uint32_t>("failures", 1).value_or(check.failures);
  check.failures_to_warn = members.number<uint32_t>("failures_to_warn", 0).value_or(0);
  check.interval_ms = milliseconds("interval_ms", check.interval_ms);
  check.timeout_ms = milliseconds("timeout_ms", check.timeout_ms);
  check.deregister_after_ms = milliseconds("deregister_after_ms", 0);
  for (const char* name : {"interval", "timeout", "deregister_after"}) {
    if (members.find(name) != nullptr) members.ignore(name, fmt::format(R"("{}_ms")", name));
  }
}

std::vector<Check> checks_in(const Members& instance, bool from_consul, std::string& problem) {
  std::vector<Check> checks;
  const nlohmann::json* list = instance.find("checks");
  if (list == nullptr) return checks;
  std::set<std::string> ids;
  for (const nlohmann::json& object : *list) {
    if (!list->is_array() || !object.is_object()) {
      instance.ignore("checks", "a list of objects");
      continue;
    }
    const Members members(object, problem);
    std::optional<Check> check = check_of_kind(members, from_consul);
    if (!check) continue;
    read_check_settings(members, from_consul, *check);
    if (check->id.empty()) check->id = std::to_string(checks.size() + 1);
    if (ids.insert(check->id).second) {
      checks.push_back(std::move(*check));
    } else {
      instance.ignore("checks", R"(a different "id" for each)");
    }
  }
  return checks;
}

}  // namespace

std::string_view name_of(Health health) {
  return kHealthNames[static_cast<size_t>(health)];
}

std::optional<Health> parse_health(std::string_view name) {
  const auto* found = std::ranges::find(kHealthNames, name);
  if (found == std::end(kHealthNames)) return std::nullopt;
  return static_cast<Health>(found - std::begin(kHealthNames));
}

InstanceDetails InstanceDetails::of(std::string_view value) {
  InstanceDetails details;
  if (value.size() > kNodeBytesMax) return details;
  value = without_blanks(without_byte_order_mark(value));
  if (!value.starts_with('{')) return details;
  // Parsing and freeing do not recurse, so no depth can exhaust the stack.
  const nlohmann::json object = nlohmann::json::parse(value, nullptr, false);
  if (!object.is_object()) return details;
  const Members members(object, details.problem);
  details.tags = members.texts("tags");
  details.meta = members.pairs("meta", false);
  details.priority = members.number<uint16_t>("priority", 0).value_or(details.priority);
  details.weight = members.number<uint16_t>("weight", 0).value_or(details.weight);
  details.warning_weight = members.number<uint16_t>("warning_weight", 0);
  details.ttl_s = members.number<uint32_t>("ttl", 0, std::numeric_limits<int32_t>::max());
  const auto consul = object.find("consul");
  details.from_consul = consul != object.end() && consul->is_object();
  details.checks = checks_in(members, details.from_consul, details.problem);
  return details;
}

}  // namespace kvorum::client

#include "cli/agent/files/registrations.h"

#include <span>

#include "base/letter_case.h"
#include "base/split.h"
#include "cli/agent/files/shapes.h"
#include "cli/agent/files/words.h"

namespace kvorum::cli::agent {

namespace {

// The API's names of the fields that have one shape.
struct FieldGroup {
  Shape shape;
  std::string_view names;
};

// Those that the API refuses are here too. Leaving them out would hide a failure, or publish a
// service in the wrong place.
constexpr FieldGroup kServiceFields[] = {
    {Shape::kText, "ID Name Address Token Kind Namespace Partition SocketPath"},
    {Shape::kCount, "Port"},
    {Shape::kFlag, "EnableTagOverride"},
    {Shape::kTexts, "Tags"},
    {Shape::kTextMap, "Meta"}};
constexpr FieldGroup kCheckFields[] = {
    {Shape::kText,
     "ID CheckID Name Notes ServiceID Token Status HTTP Method Body TCP GRPC TLSServerName Script "
     "DockerContainerID H2PING UDP OSService AliasNode AliasService"},
    {Shape::kFlag, "TLSSkipVerify DisableRedirects GRPCUseTLS TCPUseTLS"},
    {Shape::kCount, "SuccessBeforePassing FailuresBeforeWarning FailuresBeforeCritical"},
    {Shape::kDuration, "Interval Timeout TTL DeregisterCriticalServiceAfter"},
    {Shape::kTexts, "Args ScriptArgs"},
    {Shape::kTextsMap, "Header"}};
constexpr FieldGroup kWeightFields[] = {{Shape::kCount, "Passing Warning"}};
constexpr FieldGroup kAddressFields[] = {{Shape::kText, "Address"}, {Shape::kCount, "Port"}};

std::string bare_name(std::string_view name) {
  std::string bare = lower_case(name);
  std::erase(bare, '_');
  return bare;
}

// Keeps the first error, and goes on with empty values.
class Registrations {
 public:
  Registrations(const std::string& file, AgentFiles& files) : file_(file), files_(files) {}

  Status add_all(const Json& settings) {
    for (const Json* block : blocks("", settings, {"services", "service"})) add_service(*block);
    for (const Json* block : blocks("", settings, {"checks", "check"})) add_check(*block);
    return status_;
  }

 private:
  void reject(const Error& error) {
    if (status_) status_ = fail("{}: {}", file_, error.message);
  }

  // In the order of `names`, which decides the default ids of checks.
  std::vector<const Json*> blocks(std::string_view prefix, const Json& object,
                                  std::initializer_list<std::string_view> names) {
    std::vector<const Json*> all;
    for (const std::string_view name : names) {
      for (const auto& [key, value] : object.get_ref<const Json::object_t&>()) {
        if (bare_name(key) != name) continue;
        const auto found = blocks_in(fmt::format("{}{}", prefix, key), value);
        found ? void(all.insert(all.end(), found->begin(), found->end())) : reject(found.error());
      }
    }
    return all;
  }

  // The caller reads the fields that `nested` lists.
  void copy_fields(const std::string& path, const Json& block, std::span<const FieldGroup> groups,
                   std::string_view nested, Json& body) {
    for (const auto& [key, value] : block.get_ref<const Json::object_t&>()) {
      const std::string bare = bare_name(key);
      if (value.is_null() || is_among(bare, nested)) continue;
      const auto group = std::ranges::find_if(
          groups, [&](const FieldGroup& each) { return is_among(bare, lower_case(each.names)); });
      if (group == groups.end()) {
        files_.warnings.push_back(
            fmt::format("{}: {}.{} is ignored: kvorum has no such field", file_, path, key));
        continue;
      }
      const std::vector<std::string> names = split<std::string>(group->names, " ");
      Result<Json> field = shaped(fmt::format("{}.{}", path, key), value, group->shape);
      if (field) body[*std::ranges::find(names, bare, lower_case)] = std::move(*field);
      if (!field) reject(field.error());
    }
  }

  Json check_in(const std::string& path, const Json& block) {
    Json body = Json::object();
    copy_fields(path, block, kCheckFields, "", body);
    return body;
  }

  void add(std::vector<AgentFiles::Definition>& list, Json body) {
    std::string token = body.value("Token", "");
    body.erase("Token");
    list.push_back({file_, std::move(token), body.dump()});
  }

  void add_check(const Json& block) {
    Json body = check_in("check", block);
    if (body.value("Name", "").empty()) body["Name"] = body.value("ID", "");
    if (body.value("Name", "").empty()) reject({"a check has neither name nor id; add one"});
    add(files_.checks, std::move(body));
  }

  void add_service(const Json& block) {
    Json body = Json::object();
    copy_fields("service", block, kServiceFields, "check checks weights taggedaddresses connect",
                body);
    const std::string name = body.value("Name", "");
    if (name.empty()) reject({R"(a service has no name; add name = "..." inside its braces)"});
    const bool is_proxy = !body.value("Kind", "").empty() && body["Kind"] != "typical";
    if (is_proxy || !blocks("service.", block, {"connect"}).empty()) {
      files_.warnings.push_back(
          fmt::format("{}: {} {} is ignored: kvorum has no service mesh", file_,
                      is_proxy ? "the service" : "connect of the service", name));
    }
    if (is_proxy) return;
    for (const Json* weights : blocks("service.", block, {"weights"})) {
      body.emplace("Weights", Json{{"Passing", 1}, {"Warning", 1}});
      copy_fields("service.weights", *weights, kWeightFields, "", body["Weights"]);
    }
    for (const Json* tags : blocks("service.", block, {"taggedaddresses"})) {
      for (const auto& [tag, value] : tags->get_ref<const Json::object_t&>()) {
        const std::string path = "service.tagged_addresses." + tag;
        const auto parts = blocks_in(path, value);
        if (!parts) return reject(parts.error());
        for (const Json* part : *parts) {
          copy_fields(path, *part, kAddressFields, "", body["TaggedAddresses"][tag]);
        }
      }
    }
    for (const Json* each : blocks("service.", block, {"checks", "check"})) {
      Json check = check_in("service.check", *each);
      // As in Consul, the service's token counts.
      check.erase("Token");
      body["Checks"].push_back(std::move(check));
    }
    add(files_.services, std::move(body));
  }

  const std::string& file_;
  AgentFiles& files_;
  Status status_ = ok();
};

}  // namespace

Status add_registrations(const std::string& file, const Json& settings, AgentFiles& files) {
  return Registrations(file, files).add_all(settings);
}

}  // namespace kvorum::cli::agent

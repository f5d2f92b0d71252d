#include "cli/agent/files/registrations.h"

#include "cli/agent/files/settings.h"
#include "cli/agent/files/words.h"

namespace kvorum::cli::agent {

namespace {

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

  // The API takes the names of the table. The caller reads the fields that `nested` lists.
  void copy_fields(const std::string& path, const Json& block, std::string_view nested,
                   Json& body) {
    for (const auto& [key, value] : block.get_ref<const Json::object_t&>()) {
      if (value.is_null() || is_among(bare_name(key), nested)) continue;
      const std::string name = fmt::format("{}.{}", path, key);
      const Setting* row = find_field(path, key);
      if (row == nullptr || !row->is_read()) {
        files_.warnings.push_back(warning_about(file_, name, row));
        continue;
      }
      Result<Json> field = shaped(name, value, row->shape);
      if (field) body[std::string(row->name().substr(path.size() + 1))] = std::move(*field);
      if (!field) reject(field.error());
    }
  }

  Json check_in(const Json& block) {
    Json body = Json::object();
    copy_fields("check", block, "", body);
    return body;
  }

  void add_check(const Json& block) {
    Json body = check_in(block);
    if (body.value("name", "").empty()) body["name"] = body.value("id", "");
    if (body.value("name", "").empty()) reject({"a check has neither name nor id; add one"});
    files_.checks.push_back({file_, body.value("service_id", ""), "", body.dump()});
  }

  void add_service(const Json& block) {
    Json body = Json::object();
    copy_fields("service", block, "check checks weights taggedaddresses", body);
    const std::string name = body.value("name", "");
    if (name.empty()) reject({R"(a service has no name; add name = "..." inside its braces)"});
    const std::string id = body.value("id", "").empty() ? name : body.value("id", "");
    if (!body.value("kind", "").empty() && body["kind"] != "typical") {
      files_.warnings.push_back(
          fmt::format("{}: the service {} is ignored: kvorum has no service mesh", file_, name));
      files_.proxies.insert(id);
      return;
    }
    for (const Json* weights : blocks("service.", block, {"weights"})) {
      body.emplace("weights", Json{{"passing", 1}, {"warning", 1}});
      copy_fields("service.weights", *weights, "", body["weights"]);
    }
    for (const Json* tags : blocks("service.", block, {"taggedaddresses"})) {
      for (const auto& [tag, value] : tags->get_ref<const Json::object_t&>()) {
        const std::string path = "service.tagged_addresses." + tag;
        const auto parts = blocks_in(path, value);
        if (!parts) return reject(parts.error());
        for (const Json* part : *parts) {
          copy_fields("service.tagged_addresses", *part, "", body["tagged_addresses"][tag]);
        }
      }
    }
    for (const Json* each : blocks("service.", block, {"checks", "check"})) {
      body["checks"].push_back(check_in(*each));
    }
    std::string token = body.value("token", "");
    body.erase("token");
    files_.services.push_back({file_, id, std::move(token), body.dump()});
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

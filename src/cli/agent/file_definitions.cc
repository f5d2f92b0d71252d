#include "cli/agent/file_definitions.h"

#include <span>
#include <utility>

#include "base/sip_hash.h"
#include "cli/agent/published_form.h"

namespace kvorum::cli::agent {

namespace {

using consul::registry::Plan;
using consul::registry::Refusal;
using Definition = AgentFiles::Definition;
using Planned = tl::expected<Plan, Refusal>;
using Scripts = std::map<std::string, std::vector<std::string>>;
// `service` is null unless the plan registers one.
using RunPlan = std::function<void(const Plan&, const Definition* service)>;

constexpr std::string_view kRegisterCheck = "/v1/agent/check/register";
constexpr std::string_view kDeregisterService = "/v1/agent/service/deregister/";
// Stands for the checks that the node has no room for.
constexpr std::string_view kLeftOutCheck = "kvorum:left-out";
constexpr size_t kLeftOutCheckBytes = 256;

Planned plan_of(LocalKeys& keys, std::string_view route, const std::string& argument,
                std::string body, const consul::registry::AgentRules& rules = {}) {
  consul::Rights everything{.reads_all = true};
  everything.may_write = [](std::string_view) { return true; };
  consul::Request request;
  request.path = std::string(route) + argument;
  request.body = std::move(body);
  Planned plan = plan_update(route, keys.caller(everything), request, rules);
  if (plan) plan->restarts.clear();  // unlike a program's registration, a file is no sign of life
  return plan;
}

// Takes the definitions of the files through one set of keys.
class FilePass {
 public:
  FilePass(const AgentFiles& files, LocalKeys& keys, RunPlan run)
      : files_(files), keys_(keys), run_(std::move(run)), left_out_(files.proxies) {
    rules_.on_obstacle = [this](const std::string& id, const std::string& why) {
      std::string warning = fmt::format("the check {} stays critical: {}", id, why);
      if (std::ranges::count(warnings, warning) == 0) warnings.push_back(std::move(warning));
    };
    if (!files.enables_scripts) return;
    // A script is named after its text, so a check runs again when that changes.
    rules_.name_script = [this](std::vector<std::string> argv) {
      uint64_t hash = 0;
      for (const std::string& word : argv) hash = sip_hash({hash, 0}, word);
      return scripts.insert_or_assign(fmt::format("{:016x}", hash), std::move(argv)).first->first;
    };
  }
  FilePass(const FilePass&) = delete;
  FilePass& operator=(const FilePass&) = delete;

  Status register_all() {
    for (const Definition& service : files_.services) {
      const Planned plan = plan_of(keys_, "/v1/agent/service/register", "", service.body, rules_);
      if (Status taken = take(plan, service, &service); !taken) return taken;
    }
    std::vector<const Definition*> of_node;
    for (const Definition& check : files_.checks) {
      if (check.service_id.empty()) {
        of_node.push_back(&check);
      } else if (!left_out_.contains(check.service_id)) {
        const Planned plan = plan_of(keys_, kRegisterCheck, "", check.body, rules_);
        if (Status taken = take(plan, check, nullptr); !taken) return taken;
      }
    }
    return register_node_checks(of_node);
  }

  Scripts scripts;
  std::vector<std::string> warnings;
  std::map<std::string, std::string> left_out_services;  // their warnings, by their ids

 private:
  // Without one of its checks, a failed instance would look healthy. So it is left out too.
  Status take(const Planned& plan, const Definition& definition, const Definition* service) {
    if (plan) {
      left_out_.erase(definition.service_id);
      run_(*plan, service);
      return ok();
    }
    const std::string& why = plan.error().message;
    if (!plan.error().is_own_limit) return fail("{}: {}", definition.file, why);
    warnings.push_back(fmt::format("{}: the service {} is left out: {}", definition.file,
                                   definition.service_id, why));
    left_out_services[definition.service_id] = warnings.back();
    left_out_.insert(definition.service_id);
    if (const Planned removal = plan_of(keys_, kDeregisterService, definition.service_id, "")) {
      run_(*removal, nullptr);
    }
    return ok();
  }

  Planned plan_node_checks(std::span<const Definition* const> checks) {
    std::string body = R"({"Checks":[)";
    for (const Definition* check : checks) {
      body.append(check == checks.front() ? "" : ",").append(check->body);
    }
    Planned plan = plan_of(keys_, kRegisterCheck, "", body + "]}", rules_);
    if (!plan || fits_node(*plan, keys_, identity_bytes(files_) + kLeftOutCheckBytes)) return plan;
    return tl::unexpected(Refusal{400, "the checks of a node may take 64 KiB", true});
  }

  // Registers as many as it can, from the first on.
  Status register_node_checks(std::span<const Definition* const> checks) {
    size_t possible = 0;
    Plan best;
    Refusal refusal;
    for (size_t impossible = checks.size() + 1, next = checks.size(); possible + 1 < impossible;
         next = (possible + impossible) / 2) {
      Planned plan = plan_node_checks(checks.first(next));
      (plan ? possible : impossible) = next;
      plan ? void(best = std::move(*plan)) : void(refusal = plan.error());
    }
    const bool has_all = possible == checks.size();
    if (!has_all && !refusal.is_own_limit) {
      return fail("{}: {}", checks[possible]->file, refusal.message);
    }
    run_(best, nullptr);
    if (has_all) return ok();
    const std::string why = fmt::format("{} checks of the node are left out: {}",
                                        checks.size() - possible, refusal.message);
    warnings.push_back(fmt::format("{}: {}", checks[possible]->file, why));
    report_left_out(why);
    return ok();
  }

  void report_left_out(const std::string& why) {
    const std::string id(kLeftOutCheck);
    consul::registry::Edit edit(keys_.registry());
    consul::registry::Draft& node = edit.draft(keys_.node_key());
    node.stored.try_emplace("consul", consul::Json::object());
    node.checks[id] = {id,
                       "",
                       "critical " + why,
                       {{"id", id},
                        {"name", "Checks that the agent cannot run"},
                        {"external", true},
                        {"type", "limit"},
                        {"initial", "critical"}}};
    if (const Result<Plan> plan = edit.finish()) run_(*plan, nullptr);
  }

  const AgentFiles& files_;
  LocalKeys& keys_;
  const RunPlan run_;
  consul::registry::AgentRules rules_{.on_alias = [](const std::string&) {}, .is_file = true};
  std::set<std::string> left_out_;
};

RunPlan run_on(LocalKeys& keys) {
  return [&keys](const Plan& plan, const Definition*) { keys.run(plan, Monotonic(0)); };
}

// `alone` is empty, and gets what the files define. No instance of `served` may be left out.
Status register_alone(AgentFiles& files, LocalKeys& alone, const client::RecordsById& served = {}) {
  FilePass pass(files, alone, run_on(alone));
  if (Status valid = pass.register_all(); !valid) return valid;
  for (const auto& [id, warning] : pass.left_out_services) {
    if (served.contains(id)) return fail("{}. It is registered now", warning);
  }
  std::ranges::move(pass.warnings, std::back_inserter(files.warnings));
  return ok();
}

// Removes what the files had before, and `now` lacks.
void remove_former(const SavedState& state, const client::RegistryNode& now, LocalKeys& keys,
                   const RunPlan& run) {
  for (const std::string& id : state.file_services) {
    if (now.instances.contains(id)) continue;
    if (const Planned plan = plan_of(keys, kDeregisterService, id, "")) run(*plan, nullptr);
  }
  // The node's checks share one key, which is rewritten once.
  consul::registry::Edit edit(keys.registry());
  const client::RecordsById& owners = keys.registry().node(keys.node())->check_owners;
  for (const std::string& id : state.file_checks) {
    const auto owner = owners.find(id);
    if (owner != owners.end() && !now.check_owners.contains(id)) {
      edit.draft(owner->second->key).checks.erase(id);
    }
  }
  if (const Result<Plan> plan = edit.finish()) run(*plan, nullptr);
}

std::set<std::string> ids_in(const client::RecordsById& records) {
  std::set<std::string> ids;
  for (const auto& [id, record] : records) ids.emplace(id);
  return ids;
}

}  // namespace

consul::Token token_in(std::string_view text) {
  const size_t colon = text.find(':');
  if (colon == std::string_view::npos) return {"default", std::string(text), !text.empty()};
  return {std::string(text.substr(0, colon)), std::string(text.substr(colon + 1)), true};
}

size_t identity_bytes(const AgentFiles& files) {
  return consul::text_of(consul::Json::array({files.node_meta, files.tagged_addresses})).size();
}

Status check_definitions(AgentFiles& files) {
  LocalKeys alone(files.node_name.empty() ? "node" : files.node_name);
  return register_alone(files, alone);
}

// The files alone tell which ids are theirs, and have all mistakes that Consul would refuse.
Status register_files(AgentFiles& files, Registrations& registrations, checks::Settings& settings,
                      bool is_reload) {
  LocalKeys& keys = registrations.keys();
  LocalKeys alone(keys.node());
  const client::RecordsById none;
  const auto& served = is_reload ? keys.registry().node(keys.node())->instances : none;
  if (Status valid = register_alone(files, alone, served); !valid) return valid;
  const client::RegistryNode& node = *alone.registry().node(keys.node());

  registrations.default_token = token_in(files.tokens.default_token);
  const RunPlan run = [&](const Plan& plan, const Definition* service) {
    registrations.run(plan);
    if (service == nullptr) return;
    const std::string& token = service->token.empty() ? files.tokens.registration : service->token;
    registrations.set_token(plan.registered,
                            token.empty() ? std::nullopt : std::optional(token_in(token)));
  };
  remove_former(registrations.state(), node, keys, run);
  for (const auto& [id, instance] : node.instances) {
    registrations.remove_unconfirmed(std::string(instance->key), std::nullopt);
  }
  FilePass pass(files, keys, run);
  Status done = pass.register_all();
  settings.scripts = std::move(pass.scripts);
  // Beside the registrations of programs, more may be left out.
  for (std::string& warning : pass.warnings) {
    if (std::ranges::count(files.warnings, warning) == 0)
      files.warnings.push_back(std::move(warning));
  }
  registrations.state().file_services = ids_in(node.instances);
  registrations.state().file_checks = ids_in(node.check_owners);
  if (keys.registry().node(keys.node())->check_owners.contains(kLeftOutCheck)) {
    registrations.state().file_checks.emplace(kLeftOutCheck);
  }
  registrations.save_soon();
  return done;
}

}  // namespace kvorum::cli::agent

#include "cli/agent/file_definitions.h"

#include <utility>

#include "base/sip_hash.h"

namespace kvorum::cli::agent {

namespace {

using consul::registry::Plan;
using Scripts = std::map<std::string, std::vector<std::string>>;
using RunPlan = std::function<void(const Plan&, const AgentFiles::Definition&)>;

tl::expected<Plan, consul::registry::Refusal> plan_of(
    LocalKeys& keys, std::string_view route, const std::string& argument, std::string body,
    const consul::registry::NameScript& name = {}) {
  consul::Rights everything{.reads_all = true};
  everything.may_write = [](std::string_view) { return true; };
  consul::Request request;
  request.path = std::string(route) + argument;
  request.body = std::move(body);
  return plan_update(route, keys.caller(everything), request, name);
}

// A script is named after its text, so a check starts over when that changes.
Status register_all(const AgentFiles& files, LocalKeys& keys, Scripts& scripts,
                    const RunPlan& run) {
  consul::registry::NameScript name_script;
  if (files.enables_scripts) {
    name_script = [&scripts](std::vector<std::string> argv) {
      uint64_t hash = 0;
      for (const std::string& word : argv) hash = sip_hash({hash, 0}, word);
      return scripts.insert_or_assign(fmt::format("{:016x}", hash), std::move(argv)).first->first;
    };
  }
  for (const auto& [route, list] : {std::pair("/v1/agent/service/register", &files.services),
                                    std::pair("/v1/agent/check/register", &files.checks)}) {
    for (const AgentFiles::Definition& definition : *list) {
      auto plan = plan_of(keys, route, "", definition.body, name_script);
      if (!plan) return fail("{}: {}", definition.file, plan.error().message);
      plan->restarts.clear();  // unlike a program's registration, a file is no sign of life
      run(*plan, definition);
    }
  }
  return ok();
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

Status register_files(const AgentFiles& files, Registrations& registrations,
                      checks::Settings& settings) {
  LocalKeys& keys = registrations.keys();
  Scripts scripts;
  // The files alone tell which ids are theirs. A trial on a copy finds all other mistakes.
  LocalKeys alone(keys.node());
  LocalKeys trial(keys.node());
  for (const auto& [key, entry] : keys.entries()) trial.set(key, entry);
  const client::RegistryNode& node = *alone.registry().node(keys.node());
  const auto remove_former = [&](LocalKeys& from, const std::function<void(const Plan&)>& run) {
    const SavedState& state = registrations.state();
    for (const std::string& id : state.file_services) {
      const auto plan = plan_of(from, "/v1/agent/service/deregister/", id, "");
      if (plan && !node.instances.contains(id)) run(*plan);
    }
    for (const std::string& id : state.file_checks) {
      const auto plan = plan_of(from, "/v1/agent/check/deregister/", id, "");
      if (plan && !node.check_owners.contains(id)) run(*plan);
    }
  };
  for (LocalKeys* copy : {&alone, &trial}) {
    const auto run = [copy](const Plan& plan, const auto&...) { copy->run(plan, Monotonic(0)); };
    if (copy == &trial) remove_former(trial, run);
    if (Status valid = register_all(files, *copy, scripts, run); !valid) return valid;
  }

  settings.scripts = scripts;
  registrations.default_token = token_in(files.tokens.default_token);
  remove_former(keys, [&](const Plan& plan) { registrations.run(plan); });
  for (const auto& [id, instance] : node.instances) {
    registrations.remove_unconfirmed(std::string(instance->key), std::nullopt);
  }
  Status done = register_all(files, keys, scripts, [&](const Plan& plan, const auto& definition) {
    const std::string& token =
        definition.token.empty() ? files.tokens.registration : definition.token;
    registrations.run(plan);
    if (plan.registered.empty()) return;
    registrations.set_token(plan.registered,
                            token.empty() ? std::nullopt : std::optional(token_in(token)));
  });
  registrations.state().file_services = ids_in(node.instances);
  registrations.state().file_checks = ids_in(node.check_owners);
  registrations.save_soon();
  return done;
}

}  // namespace kvorum::cli::agent

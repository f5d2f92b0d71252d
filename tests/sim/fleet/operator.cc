#include "tests/sim/fleet/operator.h"

#include <sstream>

#include "tests/sim/fleet/fleet.h"
#include "tests/sim/fleet/process.h"

namespace kvorum::sim::fleet {

Operator::Operator(Fleet& fleet, std::string site)
    : fleet_(fleet), world_(fleet.world), site_(std::move(site)) {}

void Operator::finish() {
  fleet_.referee.command_ended(*std::exchange(busy_at_, nullptr));
}

void Operator::look() {
  if (busy_at_ != nullptr && busy_at_->run() != busy_run_) finish();
  if (busy_at_ != nullptr || !world_.one_in(4)) return;
  const std::vector<Machine*> machines = fleet_.at(site_);
  Machine& machine = *machines[world_.random(machines.size())];
  if (machine.was_stopped()) {
    machine.lists_replicas = true;
    return machine.wipe();
  }
  if (machine.process() != nullptr && !machine.process()->core().rivals().empty()) {
    return decide(machine);
  }
  if (machine.process() == nullptr || !machine.folder.has_data() ||
      machine.process()->consensus()->hears_leader() ||
      fleet_.referee.was_founded_by_mistake(machine.folder.cluster())) {
    return;
  }
  fleet_.mishap(1) && machine.folder.files[identity::Save::File::kPlan].empty()
      ? machine.force_new_cluster()
      : preview(machine);
}

void Operator::decide(Machine& alerting) {
  identity::TakeoverRequest request{true};
  request.yield_to = alerting.process()->core().rivals().front();
  if (!world_.one_in(4) || !fleet_.referee.decides_against(alerting, request.yield_to)) return;
  alerting.process()->take_over(request, [this, &alerting](const auto& report) {
    world_.trace("{} yields: {}", alerting.name, report ? "done" : report.error().message);
  });
}

void Operator::preview(Machine& asked) {
  busy_at_ = &asked;
  busy_run_ = asked.run();
  std::map<std::string, Writes> writes_of;
  for (const Machine& machine : fleet_.machines) {
    writes_of[fmt::format("{}", machine.folder.node())] = machine.folder.writes;
  }
  asked.process()->take_over({}, [this, &asked, writes_of](const auto& report) mutable {
    world_.trace("{} previews: {}", asked.name, report ? "possible" : report.error().message);
    if (!report) return finish();
    Fields shown(report->begin(), report->end());
    for (Machine& machine : fleet_.machines) {
      if (fleet_.mishap(10)) machine.later(0, [&machine] { machine.restart(5 * kSecond); });
    }
    asked.later(world_.random(3 * kSecond),
                [this, &asked, shown, promised = writes_of[shown["leader"]]] {
                  confirm(asked, shown, promised);
                });
  });
}

void Operator::confirm(Machine& asked, Fields shown, Writes promised) {
  identity::TakeoverRequest request{true, world_.chance(30) ? shown["plan"] : ""};
  std::istringstream awaited(world_.chance(50) ? shown["awaited"] : "");
  for (std::string id; std::getline(awaited, id, ',');)
    request.give_up.emplace_back(std::stoull(id));
  if (!fleet_.referee.confirms(asked, std::move(promised), !request.give_up.empty()))
    return finish();
  if (fleet_.bug == Bug::kPlanAgain) request.give_up.emplace_back(std::stoull(shown["leader"]));
  asked.process()->take_over(request, [this, &asked](const auto& report) {
    world_.trace("{} takes over: {}", asked.name, report ? "begun" : report.error().message);
    if (!report && report.error().message.starts_with(identity::kVotersMayElect)) {
      ++fleet_.report.deadlocks;
    }
    finish();
  });
}

}  // namespace kvorum::sim::fleet

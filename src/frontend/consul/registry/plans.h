// Executes a Plan as one conditional script. Used by the registry's thread.
#pragma once

#include <functional>

#include "frontend/consul/registry/edit.h"

namespace kvorum::consul {
class Backend;
class Exchange;
}  // namespace kvorum::consul

namespace kvorum::consul::registry {

// Fails if a member of the cluster would drop a record that the plan writes.
Status check_sizes(const Plan& plan, const Backend& backend);

// As the user of the exchange. After a conflict with another write, the exchange starts over, and
// after an error it is refused. `done` is only called otherwise.
void run_plan(Exchange& exchange, const client::RegistryLayout& layout, Plan plan,
              std::function<void()> done);

// The result is false after a conflict with another write.
using PlanDone = std::function<void(const client::Expected<bool>&)>;
void run_plan(client::LoginLink& link, const client::RegistryLayout& layout, Plan plan,
              PlanDone done);

}  // namespace kvorum::consul::registry

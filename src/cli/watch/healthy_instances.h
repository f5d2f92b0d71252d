// The service registry within a copy of keys, for templates. No I/O.
#pragma once

#include <string>
#include <vector>

#include "cli/watch/key_values.h"
#include "client/health.h"
#include "client/instance.h"

namespace kvorum::cli {

struct HealthyInstance {
  std::string key;
  std::string name;
  std::string value;
  client::Endpoint endpoint;
  client::InstanceDetails details;  // with the weight for its health
  client::Health health;
};

// The instances of a service that take traffic, under one spelling of the registry's prefix.
std::vector<HealthyInstance> healthy_instances(const KeyValues& values, const std::string& prefix,
                                               const std::string& service);

}  // namespace kvorum::cli

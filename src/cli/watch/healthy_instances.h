// HealthyInstances: the service registry within a copy of keys, for templates. No I/O.
#pragma once

#include <string>
#include <vector>

#include "cli/watch/key_values.h"
#include "client/registry/reader.h"

namespace kvorum::cli {

struct HealthyInstance {
  const std::string& key;
  const std::string& value;
  client::JudgedInstance judged;  // with the weight for its health
};

class HealthyInstances {
 public:
  // `values` must outlive this object and its results. `prefix` is services.prefix.
  HealthyInstances(const KeyValues& values, const std::string& prefix);

  // The instances of a service that take traffic.
  std::vector<HealthyInstance> of(const std::string& service);
  // If the user may not read these, set KeyValues::hides_node_states.
  std::vector<std::string> silent_node_keys() const { return reader_.silent_node_keys(); }

 private:
  void keep_strings(const std::string& prefix);

  const KeyValues& values_;
  client::RegistryReader reader_;
};

}  // namespace kvorum::cli

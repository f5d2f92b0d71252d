// HealthyInstances: the service registry within a copy of keys, for templates. No I/O.
#pragma once

#include <set>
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
  // Names that the copy lacks, and that decide the health of the service's instances. The result of
  // of() is right only if the user may read them.
  std::set<std::string> unseen_names(const std::string& service);

  // The prefixes of all keys that these functions use for the service.
  static std::vector<std::string> prefixes_for(const std::string& service,
                                               const std::string& prefix);

 private:
  std::vector<HealthyInstance> all_of(const std::string& service);
  void keep_strings(const std::string& prefix);

  const KeyValues& values_;
  client::RegistryReader reader_;
};

}  // namespace kvorum::cli

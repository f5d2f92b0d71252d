// LocalKeys: the registry's keys for this machine alone, and their model. The machine is the common
// node there, so the keys of its instances do not depend on its name. No I/O; one thread.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "config/config.h"
#include "frontend/consul/registry/updates.h"

namespace kvorum::cli::agent {

class LocalKeys {
 public:
  static constexpr std::string_view kPrefix = "services/";

  struct Entry {
    std::string value;
    Monotonic deadline = Monotonic::max();
  };

  explicit LocalKeys(const std::string& node);

  const std::string& node() const { return config_.consul.node_name; }
  std::string node_key() const { return registry_.layout().node_key(node()); }
  client::Registry& registry() { return registry_; }
  const client::ByName<Entry>& entries() const { return entries_; }
  consul::registry::Caller caller(const consul::Rights& rights) const;
  // The path that the cluster has for a key.
  std::string path_in_cluster(std::string_view key) const;

  void set(const std::string& key, Entry entry);
  void remove(const std::string& key);
  // The plan must be of the present state.
  void run(const consul::registry::Plan& plan, Monotonic now);
  // Returns whether a key has expired.
  bool expire(Monotonic now);

  // Called just before the registry gets a change.
  std::function<void(const client::Change&)> on_change = [](const client::Change&) {};

 private:
  void apply(const client::Change& change);

  Config config_;
  client::Registry registry_;
  client::ByName<Entry> entries_;
  Monotonic next_deadline_ = Monotonic::max();  // a lower bound
  uint64_t revision_ = 0;
};

// The key of the record that a key is, or is a state of.
std::string record_key_of(std::string_view key);

}  // namespace kvorum::cli::agent

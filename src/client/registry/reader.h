// RegistryReader: a short-lived Registry, filled from keys read with a caller's permissions.
// It keeps the nodes and the states, but judges instances one at a time without keeping them, so
// its memory does not grow with their values. No I/O; one thread.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/registry/registry.h"

namespace kvorum::client {

struct JudgedInstance {
  // As the key spells them. An instance without a name has its default_instance_name().
  std::string service;
  std::string name;
  // Decoded. Both are empty unless the instance came through Consul's API.
  std::string id;
  std::string node;
  std::string states;  // the prefix of the keys of its health
  Endpoint endpoint;
  InstanceDetails details;
  Health health = Health::kPassing;  // with that of its node
  // What explains `health`, unless the instance is in maintenance. At most one of them is set.
  std::optional<Check> failing_check;  // only its name, and what CheckState::of() needs
  std::string node_failure;            // a sentence
};

class RegistryReader {
 public:
  explicit RegistryReader(RegistryLayout layout) : model_(std::move(layout)) {}

  const Registry& model() const { return model_; }
  // The prefixes of the keys of the nodes, and of their states.
  std::string nodes_prefix() const;
  std::string node_states_prefix() const;

  // For the string of a node or of a state.
  void keep(const std::string& key, std::string value);
  // A node whose states the caller may not read would look dead. These are keys among the states of
  // such nodes. If the caller may not read them, call forget_silent_nodes().
  std::vector<std::string> silent_node_keys() const;
  void forget_silent_nodes();

  // For a string, a field of a hash, or a member of a set, which is then also the value. Nothing if
  // it is no instance.
  std::optional<JudgedInstance> judge(const Item& item, const std::string& value,
                                      bool is_member) const;
  std::optional<std::string_view> state(const JudgedInstance& instance,
                                        std::string_view leaf) const;

 private:
  std::vector<const Record*> silent_nodes() const;
  JudgedInstance describe(const Record& record, Record::Parsed parsed) const;

  Registry model_;
};

}  // namespace kvorum::client

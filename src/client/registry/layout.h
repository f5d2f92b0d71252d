// RegistryLayout: which keys make up the registry, and the names in them. Any thread.
// Names come only from the key, so the permission for a key is also that for the name.
//
//   path = service "/" id ["@" node] | "_nodes/" node
//
// In each name, "%", "/", "@" and a leading "_" are written as in a URL.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/instance_rule.h"

namespace kvorum::client {

struct RegistryLayout {
  std::string instance_key(std::string_view service, std::string_view id,
                           std::string_view node) const;
  std::string node_key(std::string_view node) const;

  std::string prefix;
  InstanceRule rule = InstanceRule::kAuto;
  std::string common_node{};  // of the instances whose keys name no node
  uint16_t server_port = 0;   // of the service `consul` on the common node
};

// The name for which a part of a path stands.
std::string name_in_path(std::string_view text);
// `place` is the prefix and the subject (client/health.h).
std::string state_key(std::string_view place, size_t prefix_bytes, std::string_view leaf);

}  // namespace kvorum::client

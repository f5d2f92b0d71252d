// The templates with which Consul's files choose among a machine's addresses (go-sockaddr).
// Any thread.
//
//   action = "{{" source {argument} {"|" function {argument}} "}}"
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace kvorum::cli::agent {

struct InterfaceAddress {
  std::string name;  // of the interface
  std::string address;
  unsigned prefix_bits = 0;
  unsigned flags = 0;  // IFF_UP and so on
  bool has_default_route = false;
};

using Interfaces = std::vector<InterfaceAddress>;

// Asks the kernel. In the order of the interfaces.
Result<Interfaces> machine_interfaces();

// Replaces each action in `text` with its addresses, separated by spaces. No I/O.
Result<std::string> expand_address_template(std::string_view text, const Interfaces& interfaces);

}  // namespace kvorum::cli::agent

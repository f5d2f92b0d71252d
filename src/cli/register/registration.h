// The key and the value that `kvorum register` writes, from what the user has typed. No I/O.
#pragma once

#include <string>

namespace kvorum::cli {

struct RegistrationKey {
  std::string key;
  std::string warning{};  // why DNS and Prometheus would not lead clients to the instance
};

// Names the instance after its address if `name` has only a service. A name or a value that DNS
// cannot read leaves the key as it was typed.
RegistrationKey registration_key(const std::string& prefix, const std::string& name,
                                 const std::string& value);

}  // namespace kvorum::cli

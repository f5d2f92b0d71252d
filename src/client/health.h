// The health of instances. Each state is a string beside the instance, so that a program which sets
// or renews its value does not reset it. Paths are keys without the registry's prefix. Any thread.
//
//   path    = "_health/" subject "/" (check id | "_maintenance" | "_last_failure")
//   subject = the path of the instance, then "/" and its name if it is in a hash or set
//   state   = ("passing" | "warning" | "critical") [" " output]
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/own_keys.h"
#include "client/instance_details.h"

namespace kvorum::client {

// The instance is critical while this exists. The value is the reason.
inline constexpr std::string_view kMaintenanceLeaf = "_maintenance";
// value = Unix milliseconds " " output. It stays when the check passes again.
inline constexpr std::string_view kLastFailureLeaf = "_last_failure";
inline constexpr size_t kOutputBytesMax = 4096;
// The outputs of a critical probe that has started over, because its agent was away.
inline constexpr std::string_view kAwaitsResult = "Waiting for the first result";
inline constexpr std::string_view kAwaitsPasses = "Waiting for more passing results";

// `name` is the field of a hash, the default_instance_name() of a set's member, or empty.
std::string subject_of(std::string_view path, std::string_view name);
// The id with "%", "/" and a leading "_" written as %25, %2F and %5F.
std::string leaf_of(const Check& check);

struct HealthPath {
  // Nothing if `path` is not that of a state.
  static std::optional<HealthPath> parse(std::string_view path);
  std::string text() const;

  std::string_view subject;
  std::string_view leaf;
};

struct CheckState {
  // `stored` is the value of the check's key, if that exists. The result may refer to it.
  static CheckState of(const Check& check, std::optional<std::string_view> stored);
  static CheckState started_over() { return {Health::kCritical, kAwaitsResult}; }
  std::string text() const;
  bool awaits_verdict() const { return output == kAwaitsResult || output == kAwaitsPasses; }

  Health health = Health::kPassing;
  std::string_view output{};
};

}  // namespace kvorum::client

#include "cli/register/registration.h"

#include "cli/printing.h"
#include "client/instance.h"

namespace kvorum::cli {

RegistrationKey registration_key(const std::string& prefix, const std::string& name,
                                 const std::string& value) {
  // One label of `_<service>._tcp`.
  constexpr size_t kServiceBytesMax = 62;
  std::string used_prefix = prefix;
  std::string_view path = name;
  for (const std::string& typed : client::registry_prefixes(prefix)) {
    if (!name.starts_with(typed)) continue;
    used_prefix = typed;
    path = std::string_view(name).substr(typed.size());
  }
  if (path.starts_with('/')) path.remove_prefix(1);
  const Result<client::InstanceName> parts = client::InstanceName::of(path, {});
  if (!parts || !client::is_plain_name(parts->service) ||
      parts->service.size() > kServiceBytesMax) {
    return {prefix + name, fmt::format("DNS may skip this: '{}' should begin with a service of up "
                                       "to {} letters, digits, '-', '_' and '.'",
                                       printable(name), kServiceBytesMax)};
  }
  const std::string skipped = "DNS would skip this: the value ";
  const Result<client::Endpoint> endpoint = client::parse_endpoint(value);
  if (!endpoint) return {prefix + name, skipped + endpoint.error().message};
  if (endpoint->host == "0.0.0.0" || endpoint->host == "::") {
    return {prefix + name,
            endpoint->host + " is an address to listen on; give one that clients can reach"};
  }
  const Status served = client::check_instance(InstanceRule::kAuto, path, value, *endpoint);
  return {fmt::format("{}{}/{}", used_prefix, parts->service,
                      parts->instance.empty() ? client::default_instance_name(*endpoint)
                                              : std::string(parts->instance)),
          served ? "" : skipped + served.error().message};
}

}  // namespace kvorum::cli

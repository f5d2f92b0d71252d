#include "cli/register/registration.h"

#include "cli/printing.h"
#include "client/instance.h"

namespace kvorum::cli {

Result<std::string> registration_key(const std::string& prefix, const std::string& name,
                                     const std::string& value) {
  // One label of `_<service>._tcp`.
  constexpr size_t kServiceBytesMax = 62;
  constexpr std::string_view kAdvice = "Add --verbatim if only watches are to find it";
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
    return fail("'{}' must begin with a service of up to {} letters, digits, '-', '_' and '.'. {}",
                printable(name), kServiceBytesMax, kAdvice);
  }
  const Result<client::Endpoint> endpoint = client::parse_endpoint(value);
  if (!endpoint) return fail("the value {}. {}", endpoint.error().message, kAdvice);
  if (endpoint->host == "0.0.0.0" || endpoint->host == "::") {
    return fail("{} is an address to listen on; give one that clients can reach", endpoint->host);
  }
  return fmt::format("{}{}/{}", used_prefix, parts->service,
                     parts->instance.empty() ? client::default_instance_name(*endpoint)
                                             : std::string(parts->instance));
}

}  // namespace kvorum::cli

// Reads any bytes as the value of an instance, and as the state of a check. Each check gets a key
// of its own, and a request in which its text ends no line. Nothing is sent.
#include <cstdint>
#include <set>
#include <string_view>

#include "base/check.h"
#include "checks/target.h"
#include "client/health.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  namespace client = kvorum::client;
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  const std::string state = client::CheckState::of({}, text).text();
  CHECK(client::CheckState::of({}, state).text() == state);
  if (const auto path = client::HealthPath::parse(text)) CHECK(path->text() == text);

  const client::Endpoint endpoint = client::parse_endpoint(text).value_or(client::Endpoint{});
  const client::InstanceDetails details = client::InstanceDetails::of(text);
  std::set<std::string> leaves;
  for (const client::Check& check : details.checks) {
    const std::string leaf = client::leaf_of(check);
    CHECK(leaves.insert(leaf).second && leaf.at(0) != '_' && leaf.find('/') == std::string::npos);
    if (!check.is_probe()) continue;
    const auto target = kvorum::checks::Target::of(check, endpoint);
    if (!target || check.kind == client::Check::Kind::kScript) continue;
    CHECK(target->url.starts_with("http://") || target->url.starts_with("https://"));
    std::string head = target->method + target->url;
    for (const std::string& header : target->headers) head += header;
    CHECK(head.find_first_of(std::string_view("\r\n\0", 3)) == std::string::npos);
  }
  return 0;
}

// Reads any bytes as a file of a Consul agent, in both notations. Every error names the file, and
// every definition is JSON.
#include <net/if.h>

#include <cstdint>
#include <string_view>

#include "base/check.h"
#include "cli/agent/files/meaning.h"
#include "cli/agent/files/registrations.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  namespace agent = kvorum::cli::agent;
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  const auto interfaces = [] {
    return agent::Interfaces{{"lo", "127.0.0.1", 8, IFF_UP},
                             {"eth0", "10.0.0.5", 24, IFF_UP, true},
                             {"eth0", "fd00::5", 64, IFF_UP, true}};
  };
  for (const agent::Notation notation : {agent::Notation::kHcl, agent::Notation::kJson}) {
    agent::AgentFiles files;
    agent::Merged merged;
    const kvorum::Status read =
        agent::parse_file("file", text, notation).and_then([&](const agent::Json& settings) {
          CHECK(!settings.dump().empty());
          return merged.add("file", settings, files.warnings)
              .and_then([&] { return agent::add_registrations("file", settings, files); })
              .and_then([&] { return agent::read_meaning(merged, interfaces, files); });
        });
    CHECK(read || read.error().message.starts_with("file:"));
    for (const std::string& warning : files.warnings) CHECK(warning.starts_with("file: "));
    for (const auto& each : files.services) CHECK(agent::Json::accept(each.body));
    for (const auto& each : files.checks) CHECK(agent::Json::accept(each.body));
  }
  return 0;
}

// Reads any bytes as the body of a transaction, and as that of a session. The record of a session
// must mean what its request did.
#include <cstdint>
#include <string_view>

#include "base/check.h"
#include "frontend/consul/kv/operation.h"
#include "frontend/consul/kv/session.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  namespace consul = kvorum::consul;
  const std::string_view body(reinterpret_cast<const char*>(data), size);
  if (const auto operations = consul::parse_transaction(body)) {
    for (const auto& each : *operations) CHECK(each.name.size() + each.value.size() < size);
  }
  const auto session = consul::Session::parse(body);
  if (!session || !session->validate()) return 0;
  const auto stored = consul::Session::parse(session->record());
  CHECK(stored && stored->reply("id", 1) == session->reply("id", 1));
  return 0;
}

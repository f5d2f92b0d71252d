// Reads a file of users. Each user must be the same after it was stored and read again.
#include <cstdint>
#include <string_view>

#include "base/check.h"
#include "command/acl/permissions.h"
#include "tests/command/command_fixture.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  namespace acl = kvorum::command::acl;
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  const kvorum::command::CommandTable& table = kvorum::command::testing::test_table();
  CHECK(!acl::decode_user(text).selectors.empty());
  const auto users = acl::parse_users(text, table);
  if (!users) return 0;
  const std::string_view call[] = {"copy", "a:1", "b:1"};
  const auto allows = [&](const acl::User& user) {
    return !acl::check(user, table, *table.find(call), call, {});
  };
  for (const acl::User& user : *users) {
    const acl::User stored = acl::decode_user(acl::encode(user));
    CHECK(acl::line_of(stored) == acl::line_of(user), "{}", acl::line_of(user));
    CHECK(allows(stored) == allows(user));
  }
  return 0;
}

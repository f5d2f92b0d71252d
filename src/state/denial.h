// Denial: why a user may not do something.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace kvorum::command::acl {

struct Denial {
  // If all selectors refuse, the one that came furthest in this order gives the reason.
  enum class Reason : uint8_t {
    kDatabase,
    kCommand,
    kKey,
    kChannel,
    kSortOption,
    kLogin,
    kCertificate
  };
  Reason reason = Reason::kCommand;
  std::string object;
  size_t position = 0;  // among the keys or channels

  // Redis' sentence, without an error word. It names a key or channel only if it is `detailed`.
  std::string text(std::string_view user, bool detailed = false) const;
};

}  // namespace kvorum::command::acl

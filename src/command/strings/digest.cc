#include "command/strings/digest.h"

#include <fmt/format.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "state/string_value.h"

namespace kvorum::command {

static_assert(XXH_VERSION_NUMBER >= 800, "the results of XXH3 are only stable since 0.8.0");

std::string string_digest(const StringValue& value) {
  XXH3_state_t state{};
  XXH3_64bits_reset(&state);
  value.for_each_piece(0, value.size(), [&state](uint64_t, std::string_view piece) {
    XXH3_64bits_update(&state, piece.data(), piece.size());
    return true;
  });
  return fmt::format("{:0{}x}", XXH3_64bits_digest(&state), kDigestDigits);
}

}  // namespace kvorum::command

// What kind of run this is, and how much work a test does in it.
#pragma once

#include <cstdlib>
#include <string_view>

namespace kvorum {

// A build with a sanitizer is several times slower and uses more memory.
#ifdef KVORUM_SANITIZE
inline constexpr bool kSanitized = true;
#else
inline constexpr bool kSanitized = false;
#endif

inline bool environment_has(const char* name, std::string_view value) {
  const char* found = std::getenv(name);
  return found != nullptr && found == value;
}

// `tools/test --release` sets this.
inline bool full_size() {
  return environment_has("KVORUM_FULL_SIZE", "1");
}

// A count or a size. Each of the three must cross the thresholds that the test is about.
inline int scaled(int full, int usual, int sanitized) {
  if (full_size()) return full;
  return kSanitized ? sanitized : usual;
}

}  // namespace kvorum

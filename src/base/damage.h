// Advice for the operator in messages about damaged or missing files. Following it in this order
// loses no data, whether or not other nodes have it.
#pragma once

#include <string_view>

namespace kvorum {

inline constexpr std::string_view kDamageAdvice =
    "Keep the data folder: it may hold the only copy of acknowledged writes. Look for disk or "
    "mount errors (dmesg), fix them and start again. If that does not help and this node is a "
    "member of a cluster, start a new member in an empty data folder with --join. Only if it was "
    "the only node, restore a backup into another folder";

// Whether an error is about damage, and not about a cause that may pass.
inline bool reports_damage(std::string_view message) {
  return message.ends_with(kDamageAdvice);
}

// What such an error says before its advice.
inline std::string_view without_advice(std::string_view message) {
  if (!reports_damage(message)) return message;
  message.remove_suffix(kDamageAdvice.size());
  return message.substr(0, message.find_last_not_of(". ") + 1);
}

}  // namespace kvorum

// VersionedKeys: the keys whose values and replaced values the history records, by their prefixes
// in any database. Of all other keys, the history records only the events.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "state/database.h"

namespace kvorum::command {

struct VersionedKeys {
  // `key` may be qualified.
  bool has(std::string_view key) const { return covers(prefixes, key) && !is_secret(key); }
  bool is_secret(std::string_view key) const { return covers(secret_prefixes, key); }

  std::vector<std::string> prefixes = {""};
  std::vector<std::string> secret_prefixes = {};  // exceptions

 private:
  static bool covers(const std::vector<std::string>& list, std::string_view key) {
    return std::ranges::any_of(
        list, [key](const std::string& prefix) { return shown_key(key).starts_with(prefix); });
  }
};

}  // namespace kvorum::command

// ReplacedContent: a key as it was before some changes, from what the history says they replaced.
// No I/O.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "cli/versions/history.h"
#include "client/change.h"

namespace kvorum::cli {

struct ReplacedContent {
  enum class Type : uint8_t { kUnknown, kMissing, kString, kHash, kSet, kUnchanged };

  // Oldest first. `change` is that of the entry.
  void add(const HistoryEntry& entry, const client::Change& change);

  Type type = Type::kUnknown;
  std::string text;
  // Unless the key was replaced, only those that have changed. Nothing: it did not exist.
  std::map<std::string, std::optional<std::string>> elements;
  bool is_whole = false;  // later changes add nothing
  std::optional<bool> had_deadline;
  bool lost_deadline = false;  // of the key or a field, whose content is then not recorded
};

}  // namespace kvorum::cli

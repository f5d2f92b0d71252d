#include "cli/versions/replaced_content.h"

#include <algorithm>

namespace kvorum::cli {

namespace {

using ReplacedType = ReplacedContent::Type;

// False if the history does not tell.
bool add_replaced_element(ReplacedContent& content, const HistoryEntry& entry,
                          const client::Change& change) {
  content.type = change.is_member ? ReplacedType::kSet : ReplacedType::kHash;
  const auto [element, is_first] = content.elements.try_emplace(change.item.second.value_or(""));
  if (!is_first) return true;
  if (change.is_member) {
    if (change.kind == client::Change::Kind::kRemove) element->second = "";
    return true;
  }
  content.lost_deadline |= entry.previous.had_deadline;
  if (entry.previous.kind == "string") element->second = entry.previous.text;
  return element->second || entry.previous.kind == "missing";
}

ReplacedType add_replaced_key(ReplacedContent& content, const HistoryEntry::Previous& previous) {
  if (previous.kind == "string") {
    content.text = previous.text;
    return ReplacedType::kString;
  }
  if (previous.kind != "hash" && previous.kind != "missing") return ReplacedType::kUnknown;
  for (const auto& [name, value] : previous.fields) content.elements.try_emplace(name, value);
  const auto existed = [](const auto& element) { return element.second.has_value(); };
  if (std::ranges::none_of(content.elements, existed)) return ReplacedType::kMissing;
  return content.type == ReplacedType::kSet ? ReplacedType::kSet : ReplacedType::kHash;
}

}  // namespace

void ReplacedContent::add(const HistoryEntry& entry, const client::Change& change) {
  if (is_whole) return;
  if (change.item.second) {
    is_whole = !add_replaced_element(*this, entry, change);
    if (is_whole) type = Type::kUnknown;
    return;
  }
  if (!had_deadline) had_deadline = entry.previous.had_deadline;
  if (entry.previous.kind == "same") {
    if (type == Type::kUnknown) type = Type::kUnchanged;
    return;
  }
  is_whole = true;
  type = add_replaced_key(*this, entry.previous);
  lost_deadline |= type == Type::kUnknown && entry.previous.had_deadline;
}

}  // namespace kvorum::cli

#include "frontend/http/conditions.h"

#include <algorithm>

#include "base/event_id.h"
#include "base/file_text.h"
#include "base/split.h"

namespace kvorum::http {

std::optional<EntityTags> EntityTags::parse(std::string_view header) {
  EntityTags tags;
  tags.any = without_blanks(header) == "*";
  if (tags.any) return tags;
  do {
    std::string_view tag = without_blanks(take_until(header, ','));
    const bool is_weak = tag.starts_with("W/");
    if (is_weak) tag.remove_prefix(2);
    const bool quoted = tag.size() >= 2 && tag.starts_with('"') && tag.ends_with('"');
    if (!quoted && !EventId::parse(tag)) return std::nullopt;
    (is_weak ? tags.weak : tags.strong).emplace_back(quoted ? tag.substr(1, tag.size() - 2) : tag);
  } while (!header.empty());
  return tags;
}

bool EntityTags::match_strongly(std::string_view id) const {
  return !id.empty() && (any || std::ranges::find(strong, id) != strong.end());
}

bool EntityTags::match_weakly(std::string_view id) const {
  return match_strongly(id) || (!id.empty() && std::ranges::find(weak, id) != weak.end());
}

}  // namespace kvorum::http

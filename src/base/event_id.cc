#include "base/event_id.h"

#include "base/parse_number.h"

namespace kvorum {

std::string EventId::to_string() const {
  const fmt::format_int first(revision);
  const fmt::format_int second(change);
  std::string text(first.data(), first.size());
  text.push_back('-');
  text.append(second.data(), second.size());
  return text;
}

std::optional<EventId> EventId::parse(std::string_view text) {
  EventId id;
  size_t dash = text.find('-');
  if (!parse_number(text.substr(0, dash), id.revision)) return std::nullopt;
  if (dash != std::string_view::npos && !parse_number(text.substr(dash + 1), id.change)) {
    return std::nullopt;
  }
  return id;
}

}  // namespace kvorum

fmt::format_context::iterator fmt::formatter<kvorum::EventId>::format(
    const kvorum::EventId& id, format_context& context) const {
  return formatter<std::string_view>::format(id.to_string(), context);
}

#include "cli/versions/history.h"

#include <algorithm>
#include <cctype>
#include <utility>

#include "base/parse_number.h"
#include "cli/node_option.h"
#include "client/event.h"

namespace kvorum::cli {

namespace {

constexpr size_t kHistoryPageEntries = 2048;
constexpr const char* kMalformedHistory = "the node sent a malformed history";

void read_previous(std::string_view name, const std::string& text,
                   HistoryEntry::Previous& previous) {
  if (name == "previous") previous.kind = text;
  if (name == "previous-expires") previous.had_deadline = true;
  if (name == "previous-id") previous.id = EventId::parse(text);
  if (name == "previous-field") previous.fields.emplace_back(text, "");
  if (name != "previous-value") return;
  (previous.fields.empty() ? previous.text : previous.fields.back().second) = text;
}

}  // namespace

std::string history_name(const std::string& pattern) {
  return fmt::format("{}{}", client::kChangeChannel, pattern);
}

Result<std::vector<HistoryEntry>> parse_history(const resp::Value& reply) {
  std::vector<HistoryEntry> entries;
  for (const resp::Value& element : reply.elements) {
    const std::optional<EventId> id =
        element.elements.size() == 2 ? EventId::parse(element.elements[0].text) : std::nullopt;
    if (!id) return fail("{}", kMalformedHistory);
    HistoryEntry& entry = entries.emplace_back();
    entry.id = *id;
    const std::vector<resp::Value>& fields = element.elements[1].elements;
    for (size_t i = 0; i + 1 < fields.size(); i += 2) {
      const std::string& text = fields[i + 1].text;
      if (fields[i].text == "event") entry.event = text;
      if (fields[i].text == "key") entry.key = text;
      if (fields[i].text == "time") entry.time_ms = parse_number<uint64_t>(text).value_or(0);
      if (fields[i].text == "value") entry.value = text;
      if (fields[i].text == "enable-versions") entry.is_unversioned = true;
      read_previous(fields[i].text, text, entry.previous);
    }
  }
  return entries;
}

// Each page begins with the id at which the last one ended. Unlike an excluded id, that makes
// nodes of all releases refuse if only the very next change is gone.
client::Expected<void> read_history(client::Remote& client, Direction direction,
                                    const std::string& pattern, EventId start,
                                    const TakeEntry& take) {
  const bool back = direction == Direction::kBack;
  size_t count = kHistoryPageEntries;
  bool start_taken = !back;
  while (true) {
    const bool excludes = back && start_taken;
    client::Request request{back ? "XREVRANGE" : "XRANGE",
                            history_name(pattern),
                            (excludes ? "(" : "") + start.to_string(),
                            back ? "-" : "+",
                            "COUNT",
                            std::to_string(count)};
    if (!back) request.emplace_back("WITHPREVIOUS");
    const auto reply = client.call(request);
    // The values may be too large for one reply.
    if (!reply && reply.error().kind == client::ErrorKind::kInvalid && count > 2) {
      count /= 4;
      continue;
    }
    if (!reply) return tl::unexpected(reply.error());
    Result<std::vector<HistoryEntry>> entries = parse_history(*reply);
    if (!entries) return own_failure(entries.error().message);
    for (HistoryEntry& entry : *entries) {
      if (start_taken && entry.id == start) continue;
      start = entry.id;
      start_taken = true;
      if (!take(entry)) return {};
    }
    if (entries->size() < count) return {};
  }
}

client::Expected<EventId> read_history_floor(client::Remote& client, const std::string& pattern) {
  const auto reply = client.call({"XINFO", "STREAM", history_name(pattern)});
  if (!reply) return tl::unexpected(reply.error());
  const std::vector<resp::Value>& fields = reply->elements;
  for (size_t i = 0; i + 1 < fields.size(); i += 2) {
    if (fields[i].text != "max-deleted-entry-id") continue;
    if (const std::optional<EventId> floor = EventId::parse(fields[i + 1].text)) return *floor;
  }
  return own_failure(kMalformedHistory);
}

std::string versions_advice(client::Remote& client, const std::string& prefix) {
  const std::string option = "watch.history.versioned_prefixes";
  // A list cannot hold every byte, and a shorter prefix covers the same keys.
  const auto end = std::ranges::find_if(prefix, [](unsigned char byte) {
    return std::isgraph(byte) == 0 ||
           std::string_view(",*['\"").find(static_cast<char>(byte)) != std::string_view::npos;
  });
  std::string list = end == prefix.begin() ? "*" : std::string(prefix.begin(), end);
  const std::optional<std::string> now = node_option(client, option).value_or(std::nullopt);
  if (now && !now->empty()) list = fmt::format("{} {}", *now, list);
  return fmt::format(
      "the history keeps no old values of these keys. To keep them from now on, run: redis-cli "
      "config set {} '{}'{}",
      option, list, now ? "" : " (with the prefixes that the option already has)");
}

tl::unexpected<client::Error> own_failure(std::string message) {
  return tl::unexpected(client::Error{{std::move(message)}});
}

}  // namespace kvorum::cli

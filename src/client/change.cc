#include "client/change.h"

#include <algorithm>
#include <charconv>

#include "base/event_id.h"

namespace kvorum::client {

namespace {

using enum Change::Kind;

enum class Details : uint8_t { kNone, kValue, kField, kFieldAndValue, kMember };

struct EventRule {
  std::string_view name;
  Change::Kind kind;
  Details details = Details::kNone;
};

constexpr EventRule kEventRules[] = {
    {"set", kSet, Details::kValue},
    {"append", kSet, Details::kValue},
    {"setrange", kSet, Details::kValue},
    {"incrby", kSet, Details::kValue},
    {"incrbyfloat", kSet, Details::kValue},
    {"setbit", kSet, Details::kValue},
    {"pfadd", kSet, Details::kValue},
    {"expire", kExpire},
    {"persist", kPersist},
    {"del", kRemove},
    {"expired", kRemove},
    {"evicted", kRemove},
    {"rename_from", kRemove},
    {"move_from", kRemove},
    {"hset", kSet, Details::kFieldAndValue},
    {"hincrby", kSet, Details::kFieldAndValue},
    {"hincrbyfloat", kSet, Details::kFieldAndValue},
    {"hexpire", kExpire, Details::kField},
    {"hpersist", kPersist, Details::kField},
    {"hdel", kRemove, Details::kField},
    {"hexpired", kRemove, Details::kField},
    {"sadd", kSet, Details::kMember},
    {"srem", kRemove, Details::kMember},
    {"spop", kRemove, Details::kMember},
    {"rename_to", kReplace, Details::kValue},
    {"move_to", kReplace, Details::kValue},
    {"restore", kReplace, Details::kValue},
    {"copy_to", kReplace, Details::kValue},
    {"swapdb", kReplace},
};

// The reverse of resp::append_word(). Also removes the space after the word.
std::string take_field(std::string_view& text) {
  constexpr std::string_view kEscapes = "nrtab";
  constexpr std::string_view kEscaped = "\n\r\t\a\b";
  const bool quoted = text.starts_with('"');
  std::string field;
  size_t at = quoted ? 1 : 0;
  for (; at < text.size() && text[at] != (quoted ? '"' : ' '); ++at) {
    char byte = text[at];
    if (quoted && byte == '\\' && at + 1 < text.size()) {
      byte = text[++at];
      if (const size_t escape = kEscapes.find(byte); escape != std::string_view::npos) {
        byte = kEscaped[escape];
      } else if (byte == 'x' && at + 2 < text.size()) {
        uint8_t code = 0;
        std::from_chars(&text[at + 1], &text[at + 1] + 2, code, 16);
        byte = static_cast<char>(code);
        at += 2;
      }
    }
    field += byte;
  }
  text.remove_prefix(std::min(at + (quoted ? 2 : 1), text.size()));
  return field;
}

}  // namespace

Change change_of_event(const Event& event) {
  const std::string_view name = event.name;
  std::string_view details = event.value.value_or("");
  Change change{name.ends_with("store") ? kReplace : kOther,
                revision_of(event.id),
                {std::string(event.key), std::nullopt}};
  const auto* rule = std::ranges::find(kEventRules, name, &EventRule::name);
  if (rule == std::end(kEventRules)) return change;
  // The event of a very long string has no value, and the history lacks most values.
  if (rule->details != Details::kNone && !event.value) {
    change.kind = kReplace;
    return change;
  }
  change.kind = rule->kind;
  change.is_member = rule->details == Details::kMember;
  if (change.is_member) change.item.second = details;
  if (rule->details == Details::kField || rule->details == Details::kFieldAndValue) {
    change.item.second = take_field(details);
  }
  if (change.kind == kSet || rule->details == Details::kValue) change.value = details;
  return change;
}

bool lacks_value(const Event& event) {
  const auto* rule = std::ranges::find(kEventRules, event.name, &EventRule::name);
  return !event.value && rule != std::end(kEventRules) && rule->kind != kReplace &&
         rule->details != Details::kNone;
}

std::vector<Change> changes_of_entry(const Entry& entry, uint64_t revision, Monotonic asked) {
  const std::string& key = entry.key;
  std::vector<Change> changes;
  const auto expire = [&](Item item, int64_t ttl_ms) {
    if (ttl_ms < 0) return;
    changes.push_back({kExpire, revision, std::move(item), {}, deadline_after(asked, ttl_ms)});
  };
  const auto set = [&](Item item, const resp::Value& value) {
    changes.push_back({.kind = kSet,
                       .revision = revision,
                       .item = std::move(item),
                       .value = value.text,
                       .is_member = entry.type == "set",
                       .withheld = value.is_null()});
  };
  if (entry.type == "string") {
    set({key, std::nullopt}, entry.value);
  } else if (entry.value.is_null()) {
    const bool withheld = entry.type == "hash" || entry.type == "set";
    return {{.kind = withheld ? kReplace : kOther,
             .revision = revision,
             .item = {key, std::nullopt},
             .withheld = withheld}};
  }
  for (const resp::Value& element : entry.value.elements) {
    if (entry.type == "hash") {
      const Field field(element);
      set({key, field.name}, element.elements[1]);
      expire({key, field.name}, field.ttl_ms);
    } else {
      set({key, element.text}, element);
    }
  }
  expire({key, std::nullopt}, entry.ttl_ms);
  return changes;
}

Monotonic deadline_after(Monotonic asked, int64_t ttl_ms) {
  constexpr int64_t kTtlMsMax = int64_t{1} << 42;  // still fits as nanoseconds
  // The node rounds its time down to milliseconds, and a follower's estimate of the cluster time
  // jumps when a note from the leader was faster than the last. That time may also run 1 % fast.
  constexpr int64_t kMarginMs = 20;
  const int64_t certain_ms = ttl_ms - ttl_ms / 100 - kMarginMs;
  return asked + std::chrono::milliseconds(std::clamp<int64_t>(certain_ms, 0, kTtlMsMax));
}

uint64_t revision_of(std::string_view event_id) {
  return EventId::parse(event_id).value_or(EventId{}).revision;
}

}  // namespace kvorum::client

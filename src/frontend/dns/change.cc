#include "frontend/dns/change.h"

#include <algorithm>

#include "base/event_id.h"

namespace kvorum::dns {

namespace {

using enum Change::Kind;

enum class Details : uint8_t { kNone, kValue, kField, kFieldAndValue };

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
    {"expire", kExpire},
    {"persist", kPersist},
    {"del", kRemove},
    {"expired", kRemove},
    {"rename_from", kRemove},
    {"move_from", kRemove},
    {"hset", kSet, Details::kFieldAndValue},
    {"hincrby", kSet, Details::kFieldAndValue},
    {"hincrbyfloat", kSet, Details::kFieldAndValue},
    {"hexpire", kExpire, Details::kField},
    {"hpersist", kPersist, Details::kField},
    {"hdel", kRemove, Details::kField},
    {"hexpired", kRemove, Details::kField},
    {"sadd", kSet, Details::kField},
    {"srem", kRemove, Details::kField},
    {"spop", kRemove, Details::kField},
    {"rename_to", kReplace, Details::kValue},
    {"move_to", kReplace},
    {"copy_to", kReplace, Details::kValue},
    {"swapdb", kReplace},
};

std::string_view take_word(std::string_view& text) {
  const std::string_view word = text.substr(0, text.find(' '));
  text.remove_prefix(std::min(word.size() + 1, text.size()));
  return word;
}

}  // namespace

Change change_of_event(std::string key, std::string_view message) {
  const std::string_view name = take_word(message);
  Change change{name.ends_with("store") ? kReplace : kOther,
                revision_of(take_word(message)),
                {std::move(key), std::nullopt}};
  const auto* rule = std::ranges::find(kEventRules, name, &EventRule::name);
  if (rule == std::end(kEventRules)) return change;
  // Quoted fields are so rare in DNS that reading the key again is good enough.
  if (name.starts_with('h') && message.starts_with('"')) {
    change.kind = kReplace;
    return change;
  }
  change.kind = rule->kind;
  if (rule->details == Details::kField) change.item.second = message;
  if (rule->details == Details::kFieldAndValue) change.item.second = take_word(message);
  if (change.kind == kSet || rule->details == Details::kValue) change.value = message;
  return change;
}

std::vector<Change> changes_of_entry(const resp::Value& entry, uint64_t revision, Monotonic asked) {
  const std::string& key = entry.elements[0].text;
  const std::string& type = entry.elements[1].text;
  const resp::Value& value = entry.elements[4];
  std::vector<Change> changes;
  const auto expire = [&](Item item, const resp::Value& ttl) {
    if (ttl.integer < 0) return;
    changes.push_back({kExpire, revision, std::move(item), {}, deadline_after(asked, ttl.integer)});
  };
  if (type == "string") changes.push_back({kSet, revision, {key, std::nullopt}, value.text});
  for (const resp::Value& element : value.elements) {
    if (type == "hash") {
      const Item field{key, element.elements[0].text};
      changes.push_back({kSet, revision, field, element.elements[1].text});
      expire(field, element.elements[2]);
    } else {
      changes.push_back({kSet, revision, {key, element.text}, element.text});
    }
  }
  expire({key, std::nullopt}, entry.elements[3]);
  return changes;
}

Monotonic deadline_after(Monotonic asked, int64_t ttl_ms) {
  constexpr int64_t kTtlMsMax = int64_t{1} << 42;  // still fits as nanoseconds
  return asked + std::chrono::milliseconds(std::min(ttl_ms, kTtlMsMax));
}

uint64_t revision_of(std::string_view event_id) {
  return EventId::parse(event_id).value_or(EventId{}).revision;
}

}  // namespace kvorum::dns

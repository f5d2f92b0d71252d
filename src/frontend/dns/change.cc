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

Change change_of_event(const client::Event& event) {
  const std::string_view name = event.name;
  std::string_view details = event.value.value_or("");
  Change change{name.ends_with("store") ? kReplace : kOther,
                revision_of(event.id),
                {std::string(event.key), std::nullopt}};
  const auto* rule = std::ranges::find(kEventRules, name, &EventRule::name);
  if (rule == std::end(kEventRules)) return change;
  // Quoted fields are so rare in DNS that reading the key again is good enough.
  if (name.starts_with('h') && details.starts_with('"')) {
    change.kind = kReplace;
    return change;
  }
  change.kind = rule->kind;
  if (rule->details == Details::kField) change.item.second = details;
  if (rule->details == Details::kFieldAndValue) change.item.second = take_word(details);
  if (change.kind == kSet || rule->details == Details::kValue) change.value = details;
  return change;
}

std::vector<Change> changes_of_entry(const client::Entry& entry, uint64_t revision,
                                     Monotonic asked) {
  const std::string& key = entry.key;
  std::vector<Change> changes;
  const auto expire = [&](Item item, int64_t ttl_ms) {
    if (ttl_ms < 0) return;
    changes.push_back({kExpire, revision, std::move(item), {}, deadline_after(asked, ttl_ms)});
  };
  if (entry.type == "string") {
    changes.push_back({kSet, revision, {key, std::nullopt}, entry.value.text});
  }
  for (const resp::Value& element : entry.value.elements) {
    if (entry.type == "hash") {
      const client::Field field(element);
      const Item item{key, field.name};
      changes.push_back({kSet, revision, item, field.value});
      expire(item, field.ttl_ms);
    } else {
      changes.push_back({kSet, revision, {key, element.text}, element.text});
    }
  }
  expire({key, std::nullopt}, entry.ttl_ms);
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

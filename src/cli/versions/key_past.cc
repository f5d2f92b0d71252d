#include "cli/versions/key_past.h"

#include <map>
#include <set>
#include <string>
#include <utility>

namespace kvorum::cli {

namespace {

using ChangeKind = client::Change::Kind;

// A copy of a key.
struct KeyContent {
  enum class Type : uint8_t { kCompacted, kUnrecorded, kMissing, kString, kHash, kSet };

  void apply(const KeyPast::Step& step) {
    const client::Change& change = step.change;
    if (step.origin) {
      *this = {.type = change.kind == ChangeKind::kRemove ? Type::kMissing : Type::kUnrecorded};
    }
    if (step.whole_string) {
      *this = {.type = Type::kString, .text = change.value, .expires = expires};
    } else if (change.item.second) {
      apply_to_element(change, *change.item.second);
    } else if (change.kind == ChangeKind::kExpire || change.kind == ChangeKind::kPersist) {
      expires = change.kind == ChangeKind::kExpire;
    }
  }

  void apply_to_element(const client::Change& change, const std::string& name) {
    if (type == Type::kMissing) type = change.is_member ? Type::kSet : Type::kHash;
    if (change.kind == ChangeKind::kSet) elements[name] = change.is_member ? "" : change.value;
    if (change.kind == ChangeKind::kRemove) elements.erase(name);
    if (change.kind == ChangeKind::kExpire) {
      expiring_fields.insert(name);
    } else {
      expiring_fields.erase(name);
    }
  }

  Type type = Type::kCompacted;
  std::string text = {};
  std::map<std::string, std::string> elements = {};
  std::set<std::string> expiring_fields = {};
  bool expires = false;
};

// A collection may lack the elements that have not changed, because only differences are written.
// So a key whose content has not changed at all counts as a hash without fields.
KeyContent content_from(const ReplacedContent& replaced) {
  using enum KeyContent::Type;
  KeyContent content{
      .type = kHash, .text = replaced.text, .expires = replaced.had_deadline.value_or(false)};
  if (replaced.type == ReplacedContent::Type::kMissing) content.type = kMissing;
  if (replaced.type == ReplacedContent::Type::kString) content.type = kString;
  if (replaced.type == ReplacedContent::Type::kSet) content.type = kSet;
  for (const auto& [name, value] : replaced.elements) {
    if (value) content.elements.emplace(name, *value);
  }
  return content;
}

KeyPast::Step step_of(const HistoryEntry& entry) {
  const std::string id = entry.id.to_string();
  KeyPast::Step step{
      client::change_of_event({.name = entry.event, .id = id, .key = {}, .value = entry.value})};
  const ChangeKind kind = step.change.kind;
  if (step.change.item.second || kind == ChangeKind::kExpire || kind == ChangeKind::kPersist) {
    return step;
  }
  step.whole_string = entry.value && (kind == ChangeKind::kSet || kind == ChangeKind::kReplace);
  step.origin = kind != ChangeKind::kSet || entry.event == "set";
  return step;
}

bool is_known(const KeyContent& content) {
  return content.type != KeyContent::Type::kCompacted &&
         content.type != KeyContent::Type::kUnrecorded;
}

// `earlier` is newest first.
KeyContent content_after(bool starts_missing, const std::vector<KeyPast::Step>& earlier,
                         const ReplacedContent& replaced) {
  KeyContent then{.type =
                      starts_missing ? KeyContent::Type::kMissing : KeyContent::Type::kCompacted};
  for (auto step = earlier.rbegin(); step != earlier.rend(); ++step) then.apply(*step);
  if (!is_known(then) && !replaced.lost_deadline &&
      replaced.type != ReplacedContent::Type::kUnknown) {
    then = content_from(replaced);
  }
  then.expires |= replaced.had_deadline.value_or(false);
  return then;
}

// Elements are added first, so that the key keeps existing, and keeps its deadline.
std::vector<client::Request> commands_for_elements(const std::string& key, const KeyContent& then,
                                                   const KeyContent& now) {
  const bool is_hash = then.type == KeyContent::Type::kHash;
  std::vector<client::Request> commands;
  for (const auto& [name, value] : then.elements) {
    const auto found = now.elements.find(name);
    if (found != now.elements.end() && found->second == value &&
        !now.expiring_fields.contains(name)) {
      continue;
    }
    commands.push_back(is_hash ? client::Request{"HSET", key, name, value}
                               : client::Request{"SADD", key, name});
  }
  for (const auto& [name, value] : now.elements) {
    if (!then.elements.contains(name)) commands.push_back({is_hash ? "HDEL" : "SREM", key, name});
  }
  return commands;
}

// `keeps_deadline`: the one that the key has now is the old one.
Result<std::vector<client::Request>> commands_between(const std::string& key,
                                                      const KeyContent& then, const KeyContent& now,
                                                      bool keeps_deadline) {
  std::vector<client::Request> commands;
  const bool same_type = then.type == now.type;
  if (then.type == KeyContent::Type::kString && (!same_type || then.text != now.text)) {
    commands.push_back({"SET", key, then.text});
    if (keeps_deadline) commands.back().emplace_back("KEEPTTL");
    return commands;
  }
  if (!same_type && keeps_deadline) return fail("it has changed its type, and has a time to live");
  commands = commands_for_elements(key, then, same_type ? now : KeyContent{});
  if (!same_type && now.type != KeyContent::Type::kMissing) {
    commands.insert(commands.begin(), {"DEL", key});
  }
  if (same_type && now.expires && !keeps_deadline) commands.push_back({"PERSIST", key});
  return commands;
}

}  // namespace

void KeyPast::add_later(const HistoryEntry& entry) {
  Step step = step_of(entry);
  replaced_.add(entry, step.change);
  if (!first_later_) first_later_ = entry.id;
  if (old_deadline_ == OldDeadline::kUntouched && !step.change.item.second) {
    // A plain SET removes a deadline without an event. Then the key neither has one nor expires.
    const ChangeKind kind = step.change.kind;
    if (kind != ChangeKind::kSet && kind != ChangeKind::kOther) {
      old_deadline_ = OldDeadline::kOverwritten;
    }
    if (entry.event == "expired") old_deadline_ = OldDeadline::kReached;
    if (entry.event == "persist") old_deadline_ = OldDeadline::kRemoved;
  }
  if (step.origin || step.whole_string) later_.clear();
  later_.push_back(std::move(step));
}

void KeyPast::add_earlier(const HistoryEntry& entry) {
  Step step = step_of(entry);
  starts_missing_ = entry.id == created_;
  has_origin_ = step.origin || starts_missing_;
  // Of a string's older changes, only those of its deadline matter.
  if (step.whole_string && std::exchange(has_earlier_string_, true)) return;
  earlier_.push_back(std::move(step));
}

KeyPast::OldDeadline KeyPast::old_deadline(const ListedKey* now) const {
  if (old_deadline_ != OldDeadline::kUntouched) return old_deadline_;
  // A key that is due is hidden before it has its event.
  if (now == nullptr) return OldDeadline::kReached;
  return now->expires ? OldDeadline::kUntouched : OldDeadline::kOverwritten;
}

void KeyPast::conclude_from(const ListedKey* now) {
  if (now != nullptr) created_ = now->created;
  const bool is_new = now != nullptr && now->created == first_later_;
  if (!is_new && old_deadline(now) != OldDeadline::kReached) return;
  earlier_.clear();
  has_origin_ = starts_missing_ = true;
}

void KeyPast::end_earlier(bool complete) {
  has_origin_ = true;
  starts_missing_ = complete && first_later_.has_value();
}

Result<std::vector<client::Request>> KeyPast::restoring_commands(const std::string& key,
                                                                 const ListedKey* now) const {
  using Type = KeyContent::Type;
  const KeyContent then = content_after(starts_missing_, earlier_, replaced_);
  const auto had_deadline = [] {
    return fail("it had a time to live, which the history does not record");
  };
  if (!is_known(then) && replaced_.lost_deadline) return had_deadline();
  if (then.type == Type::kCompacted) {
    return fail(
        "the history no longer has its old value, and did not record it with the change, as when "
        "the disk is full or very much is removed at once");
  }
  if (then.type == Type::kUnrecorded) {
    return fail(
        "the history does not record its old value: that of a list, sorted set, stream or very "
        "long string, one that came by SWAPDB or as a whole collection, or one from a time when "
        "the key was not versioned");
  }
  if (then.type == Type::kMissing) {
    return now == nullptr ? std::vector<client::Request>()
                          : std::vector<client::Request>{client::Request{"DEL", key}};
  }
  const OldDeadline deadline = old_deadline(now);
  const bool keeps_deadline = deadline == OldDeadline::kUntouched;
  if (deadline == OldDeadline::kRemoved || (then.expires && !keeps_deadline) ||
      !then.expiring_fields.empty()) {
    return had_deadline();
  }
  KeyContent present = then;
  for (const Step& step : later_) present.apply(step);
  if (now == nullptr) present = {.type = Type::kMissing};
  present.expires = now != nullptr && now->expires;
  return commands_between(key, then, present, keeps_deadline);
}

KeyElements KeyPast::old_elements() const {
  using enum client::Record::Holder;
  const KeyContent then = content_after(starts_missing_, earlier_, replaced_);
  if (then.type == KeyContent::Type::kString) return {{kString, "", then.text, then.expires}};
  KeyElements elements;
  for (const auto& [name, value] : then.elements) {
    // The history also says that a hash had a deadline if only some of its fields had one.
    const bool expires =
        then.expiring_fields.empty() ? then.expires : then.expiring_fields.contains(name);
    if (then.type == KeyContent::Type::kHash) elements.push_back({kField, name, value, expires});
    if (then.type == KeyContent::Type::kSet) elements.push_back({kMember, "", name, expires});
  }
  return elements;
}

}  // namespace kvorum::cli

#include "cli/watch/key_values.h"

#include <utility>

#include "client/change.h"

namespace kvorum::cli {

namespace {

using Effect = KeyValues::Effect;

Effect changed_if(bool changed) {
  return changed ? Effect::kChanged : Effect::kNone;
}

// Of the key that such an event is about. Empty if the name does not tell.
std::string_view type_of_event(std::string_view name) {
  if (name.starts_with('z')) return "zset";
  if (name.starts_with('x')) return "stream";
  return name.starts_with('l') || name == "rpush" || name == "rpop" ? "list" : "";
}

Effect set_value(KeyValue& value, client::Change change) {
  const std::optional<std::string>& element = change.item.second;
  if (!element) {
    if (value.type == "string" && value.text == change.value) return Effect::kNone;
    value = {"string", std::move(change.value), {}, {}};
    return Effect::kChanged;
  }
  value.type = change.is_member ? "set" : "hash";
  if (change.is_member) return changed_if(value.members.insert(*element).second);
  const auto [field, added] = value.fields.try_emplace(*element);
  return changed_if(std::exchange(field->second, change.value) != change.value || added);
}

}  // namespace

KeyValues KeyValues::of(const client::Page& page) {
  KeyValues values{page.id, {}};
  for (const client::Entry& entry : page.entries) {
    KeyValue& value = values.keys[entry.key];
    value.type = entry.type;
    value.text = entry.value.text;
    for (const resp::Value& element : entry.value.elements) {
      if (entry.type == "hash") {
        const client::Field field(element);
        value.fields[field.name] = field.value;
      } else {
        value.members.insert(element.text);
      }
    }
  }
  return values;
}

Effect KeyValues::apply(const client::Event& event) {
  using enum client::Change::Kind;
  client::Change change = client::change_of_event(event);
  const auto [key, element] = change.item;
  if (change.kind == kExpire || change.kind == kPersist) return Effect::kNone;
  if (change.kind == kSet || (change.kind == kReplace && !change.value.empty())) {
    return set_value(keys[key], std::move(change));
  }
  if (change.kind == kRemove && !element) return changed_if(keys.erase(key) > 0);
  if (change.kind == kRemove) {
    const auto found = keys.find(key);
    return changed_if(found != keys.end() &&
                      found->second.fields.erase(*element) + found->second.members.erase(*element) >
                          0);
  }
  const std::string_view type = type_of_event(event.name);
  if (type.empty()) return Effect::kUnknown;
  KeyValue& value = keys[key];
  if (value.type == type) return Effect::kNone;
  value = {std::string(type), {}, {}, {}};
  return Effect::kChanged;
}

}  // namespace kvorum::cli

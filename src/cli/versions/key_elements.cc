#include "cli/versions/key_elements.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "rdb/codec.h"

namespace kvorum::cli {

namespace {

void add_dumped_elements(std::string_view payload, bool expires, KeyElements& elements) {
  using enum client::Record::Holder;
  std::optional<rdb::Value> value = rdb::decode(payload);
  if (!value) return;
  if (auto* hash = std::get_if<rdb::Hash>(&*value)) {
    for (rdb::Field& field : hash->fields) {
      elements.push_back(
          {kField, std::move(field.name), std::move(field.value), expires || field.deadline != 0});
    }
  }
  if (auto* set = std::get_if<rdb::Set>(&*value)) {
    for (std::string& member : set->members)
      elements.push_back({kMember, "", std::move(member), expires});
  }
}

}  // namespace

KeyElements fetched_elements(const client::Entry& entry) {
  using enum client::Record::Holder;
  const bool expires = entry.ttl_ms >= 0;
  KeyElements elements;
  if (entry.type == "string") elements.push_back({kString, "", entry.value.text, expires});
  for (const resp::Value& element : entry.value.elements) {
    if (entry.type == "set") elements.push_back({kMember, "", element.text, expires});
    if (entry.type != "hash") continue;
    const client::Field field(element);
    elements.push_back(
        {kField, std::string(field.name), std::string(field.value), expires || field.ttl_ms >= 0});
  }
  return elements;
}

KeyElements archived_elements(const ArchivedKey& key) {
  if (key.is_string) return {{KeyElement::Holder::kString, "", key.value, key.deadline != 0}};
  KeyElements elements;
  add_dumped_elements(key.value, key.deadline != 0, elements);
  return elements;
}

KeyElements written_elements(const std::vector<client::Request>& commands) {
  using enum client::Record::Holder;
  KeyElements elements;
  for (const client::Request& command : commands) {
    if (command[0] == "SET") elements.push_back({kString, "", command[2], command.size() > 4});
    if (command[0] == "HSET") elements.push_back({kField, command[2], command[3]});
    if (command[0] == "SADD") elements.push_back({kMember, "", command[2]});
    if (command[0] == "RESTORE") add_dumped_elements(command[3], command[2] != "0", elements);
  }
  return elements;
}

std::string element_value(const KeyElements& elements, std::string_view field) {
  const auto found = std::ranges::find_if(elements, [field](const KeyElement& element) {
    return element.holder != KeyElement::Holder::kMember && element.field == field;
  });
  return found == elements.end() ? "" : found->value;
}

}  // namespace kvorum::cli

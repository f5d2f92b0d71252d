#include "frontend/dns/updates/update_values.h"

#include <algorithm>
#include <utility>

#include "base/file_text.h"

namespace kvorum::dns {

bool UpdateValues::Value::has_records() const {
  return std::ranges::any_of(lines, [](const Line& line) { return line.record.has_value(); });
}

Status UpdateValues::add(const client::Entry& entry) {
  const std::optional<Settings::Place> place = settings_.place_of(entry.key);
  if (!place || place->is_service) return ok();
  const size_t slash = place->path.rfind('/');
  const SetName set{wire_name(place->path.substr(0, slash)),
                    type_named(place->path.substr(slash + 1)).value_or(0)};
  if (set.owner.empty() || set.type == 0 || sets_[set].contains(entry.key)) return ok();
  Key& key = sets_[set][entry.key] = {entry.type, entry.ttl_ms >= 0, {}};
  bool complete = !entry.value.is_null() || (key.type != "set" && key.type != "hash");
  const auto take = [&](const std::string& field, const resp::Value& value, int64_t ttl_ms) {
    const auto lines = static_cast<size_t>(std::ranges::count(value.text, '\n')) + 1;
    bytes_ += field.size() + value.text.size() + lines * sizeof(Line);
    complete = complete && !value.is_null() && bytes_ <= kBytesMax;
    if (complete) key.values.push_back({field, ttl_ms >= 0, split(set, value.text)});
  };
  if (key.type == "string") take({}, entry.value, -1);
  for (const resp::Value& element : entry.value.elements) {
    if (key.type == "set") {
      take(element.text, element, -1);
    } else {
      const client::Field field(element);
      take(field.name, element.elements[1], field.ttl_ms);
    }
  }
  if (complete) return ok();
  return fail("the keys of {} are too large; change them with a Redis client",
              name_text(set.owner));
}

std::vector<UpdateValues::Line> UpdateValues::split(const SetName& set, std::string_view text) {
  const std::string_view origin = origin_of(settings_, set.owner, set.type);
  std::vector<Line> lines;
  for (text = without_byte_order_mark(text); !text.empty();) {
    const std::string_view before = text;
    std::optional<Record> record = lines_.take_entry(set.type, origin, text).value_or(std::nullopt);
    lines.push_back(
        {std::string(before.substr(0, before.size() - text.size())), std::move(record)});
  }
  return lines;
}

UpdatedNames UpdateValues::records() const {
  UpdatedNames names;
  for (const auto& [set, keys] : sets_) {
    for (const auto& [name, key] : keys) {
      for (const Value& value : key.values) {
        for (const Line& line : value.lines) {
          if (line.record) names[set.owner][set.type].try_emplace(line.record->data);
        }
      }
    }
  }
  return names;
}

Result<std::vector<client::Request>> UpdateValues::commands_for(UpdatedNames wanted) {
  for (const auto& [owner, types] : wanted) {
    for (const auto& [type, members] : types) sets_.try_emplace({owner, type});
  }
  for (auto& [set, keys] : sets_) {
    UpdatedSet& members = wanted[set.owner][set.type];
    for (auto& [name, key] : keys) remove_unwanted(name, key, members);
    if (Status s = add_wanted(set, keys, members); !s) return tl::unexpected(s.error());
    for (const auto& [name, key] : keys) {
      if (Status s = write(set, name, key); !s) return tl::unexpected(s.error());
    }
  }
  return std::move(commands_);
}

// An addition replaces a line with the same data, unless that line already has the same effect.
void UpdateValues::remove_unwanted(const std::string& name, Key& key, UpdatedSet& wanted) {
  bool emptied = !key.values.empty();
  for (Value& value : key.values) {
    const auto is_unwanted = [&](const Line& line) {
      if (!line.record) return false;
      const auto found = wanted.find(line.record->data);
      if (found == wanted.end()) return true;
      std::optional<uint32_t>& added = found->second;
      const bool lasts = !key.expires && !value.expires;
      if (lasts && added == line.record->ttl.value_or(settings_.options.ttl_s)) added.reset();
      return added.has_value();
    };
    value.changed = std::erase_if(value.lines, is_unwanted) > 0;
    emptied = emptied && value.changed && !value.has_records();
  }
  if (!emptied || !key.expires) return;
  commands_.push_back({"DEL", name});
  key.values.clear();
  key.expires = false;
}

Result<UpdateValues::Key*> UpdateValues::key_for_additions(const SetName& set, Keys& keys) const {
  for (auto& [name, key] : keys) {
    if (!key.expires && (key.type == "string" || key.type == "set" || key.type == "hash"))
      return &key;
  }
  std::string name = record_key(settings_.options.record_prefix, set.owner, set.type);
  if (keys.contains(name) && set.owner.size() > 1) name.insert(name.rfind('/'), ".");
  if (keys.contains(name))
    return fail("the key {} expires or cannot hold records; delete it", name);
  if (settings_.place_of(name)->is_service)
    return fail("the key {} is under services.prefix", name);
  return &keys[name];
}

Status UpdateValues::add_wanted(const SetName& set, Keys& keys, const UpdatedSet& wanted) {
  for (const auto& [data, ttl] : wanted) {
    if (!ttl) continue;
    Result<std::string> text = lines_.line_of(set.type, ttl, data);
    if (!text) return fail("{}: {}", name_text(set.owner), text.error().message);
    const Result<Key*> key = key_for_additions(set, keys);
    if (!key) return tl::unexpected(key.error());
    std::vector<Value>& values = (*key)->values;
    if (values.empty() || (*key)->type != "string") values.emplace_back();
    values.back().lines.push_back({std::move(*text), Record{{}, set.type, data, ttl}});
    values.back().changed = true;
  }
  return ok();
}

// A line can change the meaning of its neighbours, for example with an open parenthesis. If that
// happens, only the records are kept.
Result<std::string> UpdateValues::join(const SetName& set, const Value& value) {
  const std::string_view origin = origin_of(settings_, set.owner, set.type);
  for (const bool verbatim : {true, false}) {
    std::string text;
    std::vector<std::string_view> expected;
    for (const auto& [written, record] : value.lines) {
      if (!verbatim && !record) continue;
      if (!text.empty() && !text.ends_with('\n')) text += '\n';
      text += verbatim ? written
                       : lines_.line_of(set.type, record->ttl, record->data).value_or(written);
      if (record) expected.emplace_back(record->data);
    }
    if (text.ends_with('\n')) text.pop_back();
    const ParsedRecords read = lines_.parse(set.owner, set.type, origin, text);
    if (text.size() <= kRecordValueBytesMax &&
        std::ranges::equal(read.records, expected, {}, &Record::data)) {
      return text;
    }
  }
  return fail("the records of {} would not fit into one value", name_text(set.owner));
}

// Removals come last, because a collection that becomes empty loses its deadline.
Status UpdateValues::write(const SetName& set, const std::string& name, const Key& key) {
  std::set<std::string> fields;
  std::set<std::string> removed;
  for (const Value& value : key.values) {
    if (value.field) fields.insert(*value.field);
    if (value.field && value.changed) removed.insert(*value.field);
  }
  for (const Value& value : key.values) {
    if (!value.changed || !value.has_records()) continue;
    const Result<std::string> text = join(set, value);
    if (!text) return tl::unexpected(text.error());
    std::string field = key.type == "set" ? *text : value.field.value_or(*text);
    if (key.type == "string") {
      commands_.push_back({"SET", name, *text, "KEEPTTL"});
    } else if (key.type == "set") {
      commands_.push_back({"SADD", name, *text});
    } else {
      while (!value.field && !fields.insert(field).second) field += '+';
      commands_.push_back({"HSETEX", name, "KEEPTTL", "FIELDS", "1", field, *text});
    }
    removed.erase(field);
  }
  for (const std::string& field : removed) {
    if (key.type == "string") {
      commands_.push_back({"DEL", name});
    } else {
      commands_.push_back({key.type == "set" ? "SREM" : "HDEL", name, field});
    }
  }
  return ok();
}

}  // namespace kvorum::dns

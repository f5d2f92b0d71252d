#include "cli/watch/render.h"

#include <algorithm>
#include <cctype>
#include <kainjow/mustache.hpp>
#include <map>
#include <vector>

#include "base/glob.h"

namespace kvorum::cli {

namespace {

using TagData = kainjow::mustache::data;

TagData tag_data(const KeyValue& value) {
  if (value.type == "string") return value.text;
  TagData list(TagData::type::list);
  for (const auto& [field, text] : value.fields) {
    TagData item("field", TagData(field));
    item.set("value", text);
    list.push_back(item);
  }
  for (const std::string& member : value.members) list.push_back(TagData("value", TagData(member)));
  return list;
}

// Resolves the names in tags. The library's own context would split keys at their dots.
class KeyContext final : public kainjow::mustache::basic_context<std::string> {
 public:
  explicit KeyContext(const KeyValues& values) : keys_(values.keys) {}

  void push(const TagData* data) override { sections_.insert(sections_.begin(), data); }
  void pop() override { sections_.erase(sections_.begin()); }
  const TagData* get_partial(const std::string&) const override { return nullptr; }

  const TagData* get(const std::string& name) const override {
    for (const TagData* section : sections_) {
      if (name == ".") return section->is_object() ? section->get("value") : section;
      if (const TagData* data = section->get(name)) return data;
    }
    if (!resolved_.contains(name)) resolved_.emplace(name, resolve(name));
    return &resolved_.at(name);
  }

 private:
  TagData resolve(const std::string& name) const {
    if (name.ends_with('*')) return keys_under(name.substr(0, name.size() - 1));
    if (const auto key = keys_.find(name); key != keys_.end()) return tag_data(key->second);
    const size_t bracket = name.rfind('[');
    if (bracket == std::string::npos || !name.ends_with(']')) return false;
    const auto hash = keys_.find(name.substr(0, bracket));
    if (hash == keys_.end()) return false;
    const auto& fields = hash->second.fields;
    const auto field = fields.find(name.substr(bracket + 1, name.size() - bracket - 2));
    return field == fields.end() ? TagData(false) : TagData(field->second);
  }

  TagData keys_under(const std::string& prefix) const {
    TagData list(TagData::type::list);
    for (auto key = keys_.lower_bound(prefix); key != keys_.end(); ++key) {
      if (!key->first.starts_with(prefix)) break;
      TagData item("key", TagData(key->first));
      item.set("name", key->first.substr(prefix.size()));
      item.set("value", tag_data(key->second));
      list.push_back(item);
    }
    return list;
  }

  const std::map<std::string, KeyValue>& keys_;
  std::vector<const TagData*> sections_;             // the innermost first
  mutable std::map<std::string, TagData> resolved_;  // owns what get() has returned
};

void add_variable(Environment& environment, std::string name, const std::string& text) {
  constexpr size_t kVariableBytesMax = 128 << 10;  // Linux starts no program with a longer one
  if (name.empty() || text.find('\0') != std::string::npos) return;
  if (name.size() + text.size() + sizeof "=" > kVariableBytesMax) return;
  for (char& letter : name) {
    const auto byte = static_cast<unsigned char>(letter);
    letter = std::isalnum(byte) != 0 ? static_cast<char>(std::toupper(byte)) : '_';
  }
  if (name == "PATH" || name == "BASH_ENV" || name.starts_with("LD_")) return;
  environment[name] = text;
}

}  // namespace

Result<std::string> render_template(const std::string& source, const KeyValues& values) {
  kainjow::mustache::mustache parsed(source);
  if (!parsed.is_valid()) return fail("the template is invalid: {}", parsed.error_message());
  parsed.set_custom_escape([](const std::string& text) { return text; });
  KeyContext context(values);
  return parsed.render(context);
}

Environment render_environment(const KeyValues& values, std::string_view pattern,
                               const std::string& name_prefix) {
  const size_t separator = literal_prefix(pattern).text.find_last_of("/:.");
  const size_t skipped = separator == std::string::npos ? 0 : separator + 1;
  Environment environment;
  for (const auto& [key, value] : values.keys) {
    const std::string name = name_prefix + key.substr(std::min(skipped, key.size()));
    if (value.type == "string") add_variable(environment, name, value.text);
    if (value.type == "set") {
      add_variable(environment, name, fmt::format("{}", fmt::join(value.members, ",")));
    }
    for (const auto& [field, text] : value.fields) {
      add_variable(environment, fmt::format("{}_{}", name, field), text);
    }
  }
  return environment;
}

}  // namespace kvorum::cli

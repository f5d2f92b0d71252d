#include "cli/watch/template.h"

#include <algorithm>
#include <kainjow/mustache.hpp>
#include <map>
#include <span>
#include <vector>

#include "base/file_text.h"
#include "base/glob.h"
#include "base/parse_number.h"
#include "cli/printing.h"
#include "cli/watch/healthy_instances.h"

namespace kvorum::cli {

namespace {

constexpr size_t kTemplateBytesMax = 4 << 20;
constexpr size_t kSectionsMax = 256;
constexpr size_t kTagWarningsMax = 20;
constexpr std::string_view kHealthyLoop = "healthy ";
constexpr std::string_view kInstanceTags[] = {"address", "host", "port",  "priority", "weight",
                                              "health",  "tags", "label", "id",       "node"};

using TagKind = kainjow::mustache::tag_type;
using TemplatePart = kainjow::mustache::component<std::string>;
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

TagData tag_data(const HealthyInstance& healthy) {
  const client::JudgedInstance& instance = healthy.judged;
  const client::InstanceDetails& details = instance.details;
  TagData item("key", TagData(healthy.key));
  item.set("name", instance.name);
  item.set("label",
           client::is_plain_name(instance.name) ? instance.name : client::label_for(instance.name));
  item.set("id", instance.id.empty() ? instance.name : instance.id);
  item.set("node", instance.node.empty() ? TagData(false) : TagData(instance.node));
  item.set("value", healthy.value);
  item.set("address", instance.endpoint.text());
  item.set("host", instance.endpoint.host);
  item.set("port", instance.endpoint.port == 0 ? TagData(false)
                                               : TagData(std::to_string(instance.endpoint.port)));
  item.set("priority", std::to_string(details.priority));
  item.set("weight", std::to_string(details.weight));
  item.set("health", std::string(client::name_of(instance.health)));
  TagData tags(TagData::type::list);
  for (const std::string& tag : details.tags) {
    tags.push_back(TagData("value", TagData(tag)));
    item.set(fmt::format("tags[{}]", tag), tag);
  }
  item.set("tags", tags);
  for (const auto& [name, text] : details.meta) item.set(fmt::format("meta[{}]", name), text);
  return item;
}

bool is_instance_tag(std::string_view name) {
  return std::ranges::count(kInstanceTags, name) > 0 || name.starts_with("tags[") ||
         name.starts_with("meta[");
}

bool is_service_name(std::string_view text) {
  return !text.empty() && text.find_first_of("/* ") == std::string_view::npos;
}

bool is_text_tag(TagKind kind) {
  return kind == TagKind::variable || kind == TagKind::unescaped_variable;
}

bool shows_loop_values(const TemplatePart& part) {
  const bool is_value = part.tag.name == "value" || part.tag.name == ".";
  return (is_text_tag(part.tag.type) && is_value) ||
         std::ranges::any_of(part.children, shows_loop_values);
}

void collect_services(const TemplatePart& part, std::set<std::string>& services) {
  if (part.tag.is_section_begin() && part.tag.name.starts_with(kHealthyLoop)) {
    const std::string service = part.tag.name.substr(kHealthyLoop.size());
    if (is_service_name(service)) services.insert(service);
  }
  for (const TemplatePart& child : part.children) collect_services(child, services);
}

// Resolves the names in tags. The library's own context would split keys at their dots.
class KeyContext final : public kainjow::mustache::basic_context<std::string> {
 public:
  KeyContext(const KeyValues& values, const std::string& pattern,
             const std::vector<std::string>& registries, bool shows_values)
      : values_(values),
        keys_(values.keys),
        pattern_(pattern),
        registries_(registries),
        shows_values_(shows_values) {}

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

  // Visits the tags as rendering does. Fails where a loop would show a collection as a blank.
  Status check_loops(const TemplatePart& parent) {
    for (const TemplatePart& part : parent.children) {
      const auto& tag = part.tag;
      if (tag.is_section_begin()) {
        if (Status valid = check_section(part); !valid) return valid;
      } else if (is_text_tag(tag.type) && (tag.name == "value" || tag.name == ".")) {
        const TagData* key = get("key");
        if (!get(tag.name)->is_list() || !key->is_string()) continue;
        const auto found = keys_.find(key->string_value());
        if (found == keys_.end() || found->second.type == "string") continue;
        return fail("{} is a {}, which its tag cannot show", printable(found->first),
                    found->second.type);
      }
    }
    return ok();
  }

 private:
  Status check_section(const TemplatePart& section) {
    const TagData* data = get(section.tag.name);
    const bool is_missing = data->is_false() || data->is_empty_list();
    if (is_missing != (section.tag.type == TagKind::section_begin_inverted)) return ok();
    const auto items = data->is_non_empty_list() ? std::span<const TagData>(data->list_value())
                                                 : std::span<const TagData>(data, 1);
    for (const TagData& item : items) {
      push(&item);
      Status valid = check_loops(section);
      pop();
      if (!valid) return valid;
    }
    return ok();
  }

  std::map<std::string, KeyValue>::const_iterator find(const std::string& key) const {
    return pattern_.matches(key) ? keys_.find(key) : keys_.end();
  }

  TagData resolve(const std::string& name) const {
    if (name.ends_with('*')) return keys_under(name.substr(0, name.size() - 1));
    if (const auto key = find(name); key != keys_.end()) return tag_data(key->second);
    if (name.starts_with(kHealthyLoop)) return instances_of(name.substr(kHealthyLoop.size()));
    const size_t bracket = name.rfind('[');
    if (bracket == std::string::npos || !name.ends_with(']')) return false;
    const auto hash = find(name.substr(0, bracket));
    if (hash == keys_.end()) return false;
    const auto& fields = hash->second.fields;
    const auto field = fields.find(name.substr(bracket + 1, name.size() - bracket - 2));
    return field == fields.end() ? TagData(false) : TagData(field->second);
  }

  TagData instances_of(const std::string& service) const {
    TagData list(TagData::type::list);
    if (!healthy_) healthy_.emplace(values_, registries_.front());
    for (const HealthyInstance& instance : healthy_->of(service))
      list.push_back(tag_data(instance));
    return list;
  }

  // Consul's folders would be blank entries. The registry's bookkeeping needs a loop that names it.
  bool is_entry(std::string_view key, const KeyValue& value, std::string_view loop_prefix) const {
    const bool is_folder = key.ends_with('/') && value.type == "string" && value.text.empty();
    if (is_folder && (shows_values_ || key == loop_prefix)) return false;
    return std::ranges::none_of(registries_, [&](const std::string& registry) {
      if (loop_prefix.size() > registry.size() || !key.starts_with(registry)) return false;
      const std::string_view path = key.substr(registry.size());
      return path.starts_with(kHealthFolder) || path.starts_with(kNodesFolder);
    });
  }

  TagData keys_under(const std::string& prefix) const {
    TagData list(TagData::type::list);
    for (auto key = keys_.lower_bound(prefix); key != keys_.end(); ++key) {
      if (!key->first.starts_with(prefix)) break;
      if (!pattern_.matches(key->first) || !is_entry(key->first, key->second, prefix)) continue;
      TagData item("key", TagData(key->first));
      item.set("name", key->first.substr(prefix.size()));
      item.set("value", tag_data(key->second));
      list.push_back(item);
    }
    return list;
  }

  const KeyValues& values_;
  const std::map<std::string, KeyValue>& keys_;
  const Glob pattern_;
  const std::vector<std::string>& registries_;
  const bool shows_values_;
  std::vector<const TagData*> sections_;             // the innermost first
  mutable std::map<std::string, TagData> resolved_;  // owns what get() has returned
  mutable std::optional<HealthyInstances> healthy_;
};

// Whether a tag is an action of Go's templates, which confd and consul-template use.
bool is_go_action(std::string_view tag) {
  constexpr std::string_view kWords[] = {"end",  "else", "range", "with",    "if",  "key",
                                         "getv", "gets", "getvs", "service", "env", "tree"};
  const std::string_view first = tag.substr(0, tag.find(' '));
  const bool has_operands = first.size() < tag.size();
  return tag == "end" || tag == "else" || (has_operands && std::ranges::count(kWords, first) > 0) ||
         (has_operands && (first == "-" || tag.find_first_of("\"`|$") != std::string_view::npos)) ||
         (tag.size() > 1 && tag[0] == '.' && tag[1] >= 'A' && tag[1] <= 'Z');
}

// For a key that does not exist: what its name was probably meant to be. Empty if it looks
// ordinary.
std::string_view mistake_in(std::string_view name) {
  if (name.ends_with('/')) return "a loop over keys ends with *";
  if (name.find('*') != std::string_view::npos) return "* only works at the end";
  if (name.find('|') != std::string_view::npos) return "Mustache has no filters";
  return {};
}

size_t line_at(std::string_view source, size_t position) {
  return 1 + static_cast<size_t>(std::ranges::count(source.substr(0, position), '\n'));
}

// The library's messages end with " at <position>".
Error syntax_error(std::string_view source, const std::string& message) {
  const size_t at = message.rfind(" at ");
  const size_t position = parse_number<size_t>(message.substr(at + 4)).value_or(0);
  const bool may_be_key = message.starts_with("Unopened");
  return {fmt::format("{}: the template is invalid: {}{}", line_at(source, position),
                      printable(message.substr(0, at)),
                      may_be_key ? "; write a key that begins with a slash as {{&/conf/a}}" : "")};
}

Result<TemplatePart> template_parts(std::string_view source) {
  // The library recurses into sections, so their depth must be limited before it sees them.
  size_t depth = 0;
  for (size_t at = 0; (at = source.find_first_of("#^/", at + 1)) != std::string_view::npos;) {
    if (source[at - 1] != '{') continue;
    depth = source[at] == '/' ? depth - std::min<size_t>(depth, 1) : depth + 1;
    if (depth > kSectionsMax) return fail("{}: too many open sections", line_at(source, at));
  }
  TemplatePart root;
  std::string error;
  kainjow::mustache::context<std::string> names;
  kainjow::mustache::context_internal<std::string> context(names);
  // The library reads past a delimiter at the very end.
  const kainjow::mustache::parser<std::string> parser(std::string(source) + "\n", context, root,
                                                      error);
  if (!error.empty()) return tl::unexpected(syntax_error(source, error));
  return root;
}

}  // namespace

// Checks the tags of a template, and notes the keys that they name.
class TagCheck {
 public:
  TagCheck(Template& result, const std::string& pattern)
      : result_(result), pattern_(pattern), glob_(pattern), fixed_(literal_prefix(pattern)) {}

  Status check(const TemplatePart& root) {
    if (Status valid = check_children(root, {}); !valid) return valid;
    for (const auto& [name, position] : outside_) {
      // Only blanks would replace a good file, so the pattern or the template is the wrong one.
      const bool is_fatal = !uses_keys_ && !defaults_.contains(name);
      if (!is_fatal && result_.warnings_.size() == kTagWarningsMax) continue;
      std::string message =
          about(name, position,
                fmt::format("can never have a value, because the watch reads only '{}'",
                            printable(pattern_)));
      if (is_fatal) return fail("{}", message);
      result_.warnings_.push_back(std::move(message));
    }
    return ok();
  }

 private:
  enum class Origin : uint8_t { kLoop, kWatched, kOutside };

  // What the loops around a tag provide.
  struct Scope {
    bool keys = false;
    bool elements = false;
    bool instances = false;
    bool watched = false;  // a watched key decides whether this part appears
  };

  std::string about(const std::string& tag, size_t position, std::string_view problem) const {
    return fmt::format("{}: the tag '{}' {}", line_at(result_.source_, position), printable(tag),
                       problem);
  }

  Status check_children(const TemplatePart& parent, Scope scope) {
    for (const TemplatePart& part : parent.children) {
      const auto& tag = part.tag;
      uses_keys_ |= scope.watched && part.is_text();
      if (part.is_text() || tag.type == TagKind::comment || tag.type == TagKind::set_delimiter) {
        continue;
      }
      const Result<Origin> origin = check_tag(tag.name, tag.type, scope);
      if (!origin) return fail("{}", about(tag.name, part.position, origin.error().message));
      if (*origin == Origin::kOutside) outside_.emplace(tag.name, part.position);
      if (tag.type == TagKind::section_begin_inverted) defaults_.insert(tag.name);
      uses_keys_ |= scope.watched && *origin == Origin::kLoop;
      Scope inner = scope;
      inner.watched |= *origin == Origin::kWatched;
      if (tag.type == TagKind::section_begin) {
        (tag.name.ends_with('*') ? inner.keys : inner.elements) = true;
        if (tag.name.starts_with(kHealthyLoop)) inner.keys = inner.instances = true;
      }
      if (Status valid = check_children(part, inner); !valid) return valid;
    }
    return ok();
  }

  Result<Origin> check_tag(const std::string& name, TagKind kind, Scope scope) {
    const bool shows_text = is_text_tag(kind);
    if (kind == TagKind::partial) return fail("includes a file, which is not supported");
    if (is_go_action(name)) {
      return fail("is for confd or consul-template; this is Mustache, where a key is {}",
                  "{{conf/timeout}} and a loop is {{#conf/up/*}}{{value}}{{/conf/up/*}}");
    }
    if ((name == "value" || name == ".") && (scope.keys || scope.elements)) return Origin::kLoop;
    if ((name == "key" || name == "name") && scope.keys) return Origin::kLoop;
    if (name == "field" && scope.elements) return Origin::kLoop;
    if (scope.instances && is_instance_tag(name)) {
      if (name == "tags" && shows_text)
        return fail("is a list, so it needs a section: begin it with #");
      return Origin::kLoop;
    }
    if (name.starts_with(kHealthyLoop) && !shows_text) {
      Result<Origin> origin = check_service(name.substr(kHealthyLoop.size()));
      if (origin || !glob_.matches(name)) return origin;
    }
    if (name.ends_with('*')) return check_loop(name.substr(0, name.size() - 1), shows_text);
    const size_t bracket = name.ends_with(']') ? name.rfind('[') : std::string::npos;
    const std::string hash = name.substr(0, bracket);
    const std::string& key = glob_.matches(hash) ? hash : name;
    if (name.empty() || !glob_.matches(key)) return Origin::kOutside;
    result_.keys_.insert(key);
    if (shows_text && key == name) result_.text_keys_.insert(key);
    if (key != name) result_.hash_keys_.emplace(key, name);
    uses_keys_ |= shows_text;
    return Origin::kWatched;
  }

  // The pattern tells under which spelling of the prefix the user expects the instances.
  Result<Origin> check_service(const std::string& service) {
    if (!is_service_name(service)) {
      return fail("needs only the name of a service, as in 'healthy web'");
    }
    const std::vector<std::string>& registries = result_.registries_;
    const std::string& registry =
        fixed_.text.starts_with(registries.back()) ? registries.back() : registries.front();
    result_.prefixes_.insert({fmt::format("{}{}/", registry, service),
                              registry + client::HealthPath{service, ""}.text()});
    return Origin::kWatched;
  }

  Result<Origin> check_loop(const std::string& prefix, bool shows_text) {
    if (shows_text) return fail("names many keys, so it needs a section: begin it with #");
    const bool extends = !fixed_.is_literal() && prefix.starts_with(fixed_.text);
    if (!extends && !fixed_.text.starts_with(prefix)) return Origin::kOutside;
    result_.prefixes_.insert(prefix);
    return Origin::kWatched;
  }

  Template& result_;
  const std::string& pattern_;
  const Glob glob_;
  const LiteralPrefix fixed_;
  std::map<std::string, size_t> outside_;  // tags outside the pattern, with their first positions
  std::set<std::string> defaults_;         // the names of inverted sections
  bool uses_keys_ = false;                 // the text depends on a watched key
};

Result<Template> Template::parse(std::string_view source, const std::string& pattern,
                                 const std::string& services_prefix) {
  constexpr std::string_view kAdvice = "--lenient renders it anyway";
  if (source.size() > kTemplateBytesMax) {
    return fail("1: the template is larger than {} bytes; {}", kTemplateBytesMax, kAdvice);
  }
  if (without_blanks(source).empty()) return fail("1: the template is empty; {}", kAdvice);
  const Result<TemplatePart> root = template_parts(source);
  if (!root) return tl::unexpected(root.error());
  Template result = parse_leniently(source, pattern, services_prefix).value();
  if (const Status valid = TagCheck(result, pattern).check(*root); !valid) {
    return fail("{}; {}", valid.error().message, kAdvice);
  }
  return result;
}

Result<Template> Template::parse_leniently(std::string_view source, const std::string& pattern,
                                           const std::string& services_prefix) {
  const Result<TemplatePart> root = template_parts(source);
  if (!root) return tl::unexpected(root.error());
  Template result;
  collect_services(*root, result.services_);
  result.pattern_ = pattern;
  result.source_ = source;
  result.registries_ = client::registry_prefixes(services_prefix);
  return result;
}

Result<std::string> Template::render(const KeyValues& values) const {
  for (const std::string& key : keys_) {
    const auto found = values.keys.find(key);
    if (found == values.keys.end() && !mistake_in(key).empty()) {
      return fail("there is no key {}, and {}", printable(key), mistake_in(key));
    }
    if (found == values.keys.end() || found->second.type == "string") continue;
    if (found->second.is_readable() && !text_keys_.contains(key)) continue;
    return fail("{} is a {}, which its tag cannot show", printable(key), found->second.type);
  }
  for (const auto& [key, tag] : hash_keys_) {
    const auto found = values.keys.find(key);
    if (found == values.keys.end() || found->second.type == "hash") continue;
    if (values.keys.contains(tag)) continue;
    return fail("{} is a {}, which has no fields", printable(key), found->second.type);
  }
  kainjow::mustache::mustache parsed(source_);
  parsed.set_custom_escape([](const std::string& text) { return text; });
  const TemplatePart root = template_parts(source_).value();
  KeyContext context(values, pattern_, registries_, shows_loop_values(root));
  if (!prefixes_.empty()) {
    const Status valid = context.check_loops(root);
    if (!valid) return tl::unexpected(valid.error());
  }
  return parsed.render(context);
}

std::string Template::doubt(const KeyValues& values) const {
  for (const std::string& key : keys_) {
    if (values.keys.contains(key) || text_keys_.contains(key)) continue;
    if (!values.has_under(key + '/')) continue;
    return fmt::format("there is no key {0}; a loop over the keys below it is {{{{#{0}/*}}}}",
                       printable(key));
  }
  return {};
}

}  // namespace kvorum::cli

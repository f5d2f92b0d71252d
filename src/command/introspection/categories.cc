#include "command/introspection/categories.h"

#include <algorithm>

namespace kvorum::command {

namespace {

struct Category {
  std::string_view name;
  uint32_t flag = 0;            // commands with this flag belong to it
  std::string_view group = {};  // so do commands of this group whose row names no category
};
constexpr Category kCategories[] = {
    {"@keyspace", 0, "generic"},
    {"@read", kFlagReadOnly},
    {"@write", kFlagWrite},
    {"@set", 0, "set"},
    {"@sortedset", 0, "sorted-set"},
    {"@list", 0, "list"},
    {"@hash", 0, "hash"},
    {"@string", 0, "string"},
    {"@bitmap", 0, "bitmap"},
    {"@hyperloglog", 0, "hyperloglog"},
    {"@geo", 0, "geo"},
    {"@stream", 0, "stream"},
    {"@pubsub", kFlagPubSub},
    {"@admin", kFlagAdmin},
    {"@fast", kFlagFast},
    {"@slow"},  // all that are not fast
    {"@blocking", kFlagBlocking},
    {"@dangerous", kFlagAdmin},
    {"@connection"},
    {"@transaction"},
    {"@scripting", 0, "scripting"},
};

// No name is the beginning of another one.
bool belongs_to(const CommandSpec& spec, const Category& category) {
  // A user who may read must not get scripts along with that.
  const uint32_t flags = runs_script(spec) ? spec.flags & ~kFlagReadOnly : spec.flags;
  if ((flags & category.flag) != 0 || (category.name == "@slow" && (flags & kFlagFast) == 0))
    return true;
  if (spec.categories.empty()) return !category.group.empty() && spec.group == category.group;
  return spec.categories.find(category.name) != std::string_view::npos;
}

}  // namespace

std::vector<std::string_view> categories_of(const CommandSpec& spec) {
  std::vector<std::string_view> categories;
  for (const Category& category : kCategories) {
    if (belongs_to(spec, category)) categories.push_back(category.name);
  }
  return categories;
}

bool is_category(std::string_view name) {
  return std::ranges::find(kCategories, name, &Category::name) != std::end(kCategories);
}

bool is_in_category(const CommandSpec& spec, std::string_view name) {
  const Category* category = std::ranges::find(kCategories, name, &Category::name);
  return category != std::end(kCategories) && belongs_to(spec, *category);
}

std::vector<std::string_view> category_names() {
  std::vector<std::string_view> names;
  for (const Category& category : kCategories) names.push_back(category.name.substr(1));
  return names;
}

}  // namespace kvorum::command

#include "command/introspection/categories.h"

#include <algorithm>

#include "command/introspection/key_specs.h"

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

}  // namespace

std::vector<std::string_view> categories_of(const CommandSpec& spec) {
  const std::vector<std::string_view> named = split_words(spec.categories);
  // A user who may read must not get scripts along with that.
  const uint32_t flags = runs_script(spec) ? spec.flags & ~kFlagReadOnly : spec.flags;
  std::vector<std::string_view> categories;
  for (const Category& category : kCategories) {
    const bool by_flag =
        (flags & category.flag) != 0 || (category.name == "@slow" && (spec.flags & kFlagFast) == 0);
    const bool by_group = named.empty() && !category.group.empty() && spec.group == category.group;
    if (by_flag || by_group || std::ranges::find(named, category.name) != named.end()) {
      categories.push_back(category.name);
    }
  }
  return categories;
}

}  // namespace kvorum::command

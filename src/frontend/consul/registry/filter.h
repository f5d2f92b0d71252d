// Filter: the expression of ?filter, which selects among the elements of a reply. Any thread.
//
//   any      = all {"or" all}
//   all      = factor {"and" factor}
//   factor   = "not" factor | "(" any ")" | value ["not"] "in" selector
//            | selector (("==" | "!=" | ["not"] "contains") value | "is" ["not"] "empty")
//   selector = name {"." name | "[" string "]"}
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace kvorum::consul::registry {

inline constexpr size_t kFilterBytesMax = 16 << 10;

// The kinds of elements, which decide the valid selectors.
enum class Shape : uint8_t { kNode, kService, kCheck, kCatalogEntry, kHealthEntry };

struct Filter {
  enum class Kind : uint8_t { kAll, kAny, kNot, kEquals, kContains, kIsEmpty };

  // An empty text accepts everything. The error is the body of a reply with status 400.
  static Result<Filter> parse(std::string_view text, Shape shape);
  // Accepts an object whose member `name` is the string `value`.
  static Filter member_is(std::string_view name, std::string_view value);

  bool accepts_all() const { return kind == Kind::kAll && operands.empty(); }
  // `json` is spelled as by text_of(). A selector that passes through a list tries each element.
  bool accepts(std::string_view json) const;

  Kind kind = Kind::kAll;
  std::vector<Filter> operands{};
  // These are JSON strings with their quotes, so that they compare without decoding.
  std::vector<std::string> path{};
  std::string value{};
  bool negated = false;
};

}  // namespace kvorum::consul::registry

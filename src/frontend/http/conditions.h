// The conditions of a request (RFC 9110, section 13). An entity tag is an event id in quotes.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace kvorum::http {

struct EntityTags {
  // header = "*" | tag {"," tag};  tag = ["W/"] '"' text '"' | event id
  // A bare id is accepted because shells remove quotes.
  static std::optional<EntityTags> parse(std::string_view header);

  // `id` is empty for a missing key, which matches nothing.
  bool match_strongly(std::string_view id) const;
  bool match_weakly(std::string_view id) const;

  bool any = false;
  std::vector<std::string> strong;
  std::vector<std::string> weak;
};

struct Conditions {
  bool fails_match(std::string_view id) const { return match && !match->match_strongly(id); }
  bool fails_none_match(std::string_view id) const {
    return none_match && none_match->match_weakly(id);
  }

  std::optional<EntityTags> match;
  std::optional<EntityTags> none_match;
};

}  // namespace kvorum::http

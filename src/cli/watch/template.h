// Template: a Mustache template whose tags name keys (docs/guides/configuration-centre.md). No I/O.
#pragma once

#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/result.h"
#include "cli/watch/key_values.h"

namespace kvorum::cli {

class Template {
 public:
  // Refuses a template that is for another program, or for other keys than those of `pattern`.
  // Errors and warnings begin with the number of a line.
  static Result<Template> parse(std::string_view source, const std::string& pattern,
                                const std::string& services_prefix);
  // Checks only the syntax. Such a template lists no keys, and rendering it never fails.
  static Result<Template> parse_leniently(std::string_view source, const std::string& pattern,
                                          const std::string& services_prefix);

  // About tags outside the pattern, which count as missing.
  const std::vector<std::string>& warnings() const { return warnings_; }

  // Fails if a tag names a key of a type that it cannot show, or a missing key whose name looks
  // like a pattern or a filter.
  Result<std::string> render(const KeyValues& values) const;
  // A warning about a section that is empty, but may have been meant as a loop; or nothing.
  std::string doubt(const KeyValues& values) const;

  // The keys that tags name, and the prefixes of their loops.
  const std::set<std::string>& keys() const { return keys_; }
  const std::set<std::string>& prefixes() const { return prefixes_; }
  // Those of its loops over healthy instances. Only these loops see keys outside the pattern.
  const std::set<std::string>& services() const { return services_; }

 private:
  friend class TagCheck;

  std::string source_;
  std::string pattern_;
  std::vector<std::string> registries_;  // the spellings of the registry's prefix
  std::vector<std::string> warnings_;
  std::set<std::string> keys_;
  std::set<std::string> text_keys_;                          // those that are shown as a whole
  std::set<std::pair<std::string, std::string>> hash_keys_;  // with the tags that name a field
  std::set<std::string> prefixes_;
  std::set<std::string> services_;
};

}  // namespace kvorum::cli

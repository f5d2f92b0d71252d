// Glob patterns as in KEYS, SCAN MATCH, PSUBSCRIBE and CONFIG GET: `*` any bytes, `?` one byte,
// `[abc]` `[a-z]` `[^x]` one byte in (or not in) a set, `\x` the byte x. Works on bytes, not
// characters. Patterns come from clients, so matching takes linear time whatever the pattern is.
#pragma once

#include <bitset>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace kvorum {

// A pattern that is matched more than once. No pattern is invalid: an unclosed set ends with the
// pattern, and a trailing `\` stands for itself. Empty text matches `*`, as in Redis' KEYS (but not
// in its PSUBSCRIBE). A pattern that would take too long matches nothing. Redis does the same after
// 1000 stars; here the limits below apply.
class Glob {
 public:
  // `ignore_case` folds ASCII letters.
  explicit Glob(std::string_view pattern, bool ignore_case = false);
  // True if the whole text matches.
  bool matches(std::string_view text) const;

  static constexpr size_t kPatternBytesMax = 1 << 20;
  static constexpr size_t kSetsMax = 1024;
  // Maximum length between two stars if that part contains a `?` or a set.
  static constexpr size_t kSearchedMax = 256;

 private:
  using ByteSet = std::bitset<256>;
  // The part between two stars. Each of its elements matches one byte.
  struct Segment {
    uint32_t begin = 0;
    uint32_t size = 0;
    bool literal = true;  // compared and searched as plain bytes
  };

  void add_literal(uint8_t byte);
  void add_set(const ByteSet& set);
  ByteSet parse_set(std::string_view pattern, size_t& at) const;
  void end_segment(bool last);
  bool within_limits() const;
  uint8_t fold(uint8_t byte) const;
  bool takes(size_t element, char byte) const;
  bool fits(const Segment& segment, std::string_view text) const;
  size_t find(const Segment& segment, std::string_view text) const;
  size_t find_in_long(const Segment& segment, std::string_view text) const;

  const bool ignore_case_;
  bool hopeless_ = false;  // exceeds the limits, so it matches nothing
  // The text starts with the first segment and ends with the last. A single one is the whole text.
  std::vector<Segment> segments_;
  std::string bytes_;  // one for each element; 0 for a set
  // The set of each element, counted from 1; 0 for a byte. Empty if there are no sets.
  std::vector<uint16_t> set_of_;
  std::vector<ByteSet> sets_;
};

// The same for a single text.
inline bool glob_match(std::string_view pattern, std::string_view text, bool ignore_case = false) {
  return Glob(pattern, ignore_case).matches(text);
}

// The pattern that matches only `key`.
std::string literal_pattern(std::string_view key);

// The literal start of a pattern, where a search for matches can begin.
struct LiteralPrefix {
  enum class Rest {
    kNothing,  // the pattern is a literal: it matches only `text`
    kStar,     // only `*` follows: it matches everything that starts with `text`
    kPattern,  // something else follows: all matches start with `text`
  };
  std::string text;  // escapes removed
  Rest rest = Rest::kNothing;

  bool is_literal() const { return rest == Rest::kNothing; }
  bool is_prefix() const { return rest == Rest::kStar; }
};

LiteralPrefix literal_prefix(std::string_view pattern);

}  // namespace kvorum

// KeySelection: the keys that a text stands for in FETCHALL, DELALL, watches and the history.
//
//   selection = range | glob                (base/glob.h)
//   range     = "[" from "," to ")"         from <= key < to in byte order; no `to`: no end
//
// In `from` and `to`, `\x` is the byte x, and `\`, `,` and `]` must be written so. As a glob, a
// range would be a set that is never closed.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/glob.h"
#include "base/result.h"

namespace kvorum {

struct KeyBounds {
  std::string from;
  std::string to;  // excluded; empty: there is no end

  bool ends_before(std::string_view key) const { return !to.empty() && key >= to; }
  bool contains(std::string_view key) const { return key >= from && !ends_before(key); }
  bool empty() const { return ends_before(from); }
};

// Whether the text is meant as a range. It may still be malformed.
bool is_range(std::string_view text);
// Fails with a message unless the text is a well-formed range.
Result<KeyBounds> parse_range(std::string_view text);
std::string range_text(const KeyBounds& bounds);

class KeySelection {
 public:
  // Only a range can be malformed.
  static Result<KeySelection> parse(std::string_view text);
  // Takes any text as a glob.
  static KeySelection of_glob(std::string_view pattern);

  // All selected keys are within these.
  const KeyBounds& bounds() const { return bounds_; }
  bool matches(std::string_view key) const {
    return glob_ ? glob_->matches(key) : bounds_.contains(key);
  }

 private:
  KeyBounds bounds_;
  std::optional<Glob> glob_;
};

}  // namespace kvorum

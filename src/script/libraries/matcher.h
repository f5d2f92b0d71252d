// Matcher: matches a pattern (Lua 5.1 manual, 5.4.1) by backtracking, and charges for every
// attempt. As in Lua, a pattern ends at its first zero byte, and a malformed part raises an error
// only when a match gets that far.
#pragma once

#include <array>
#include <cstdint>
#include <span>

#include "script/lua.h"

namespace kvorum::script {

class Matcher {
 public:
  // A leading '^' in `pattern` is an ordinary character.
  Matcher(lua_State* lua, std::string_view subject, const char* pattern)
      : lua_(lua), subject_(subject), pattern_(pattern) {}

  // Finds the first match that begins at or, unless `anchored`, after the offset `from`.
  bool search(size_t from, bool anchored);

  // These describe what search() has found.
  size_t begin() const { return begin_; }
  size_t end() const { return end_; }
  std::string_view matched() const { return subject_.substr(begin_, end_ - begin_); }
  bool has_captures() const { return capture_count_ > 0; }
  // If the pattern has no captures, the whole match counts as one.
  void push_capture(size_t index) const;
  int push_captures() const;

 private:
  struct Capture {
    enum class State : uint8_t { kOpen, kClosed, kPosition } state;
    size_t begin;
    size_t size;
  };
  struct Cursor {
    size_t offset;     // in the subject
    const char* rest;  // of the pattern
  };
  // What to undo, or to try next, if the rest of the pattern fails.
  struct Choice {
    enum class Kind : uint8_t {
      kOpened,    // a capture
      kClosed,    // the capture with the index `number`
      kShortest,  // may take more bytes. The class has `number` characters, and ends before the '-'
      kLongest,   // may give back `number` bytes
    } kind;
    Cursor at;
    size_t number;
  };
  enum class Progress : uint8_t { kAdvanced, kMatched, kFailed };

  bool match(Cursor at);
  Progress choose(Choice::Kind kind, Cursor at, size_t number);
  void grow_choices();
  bool backtrack(Cursor& at);
  Progress match_item(Cursor& at);
  Progress open_capture(Cursor& at);
  Progress close_capture(Cursor& at);
  Progress match_balanced(Cursor& at) const;
  Progress match_frontier(Cursor& at) const;
  Progress match_back_reference(Cursor& at) const;
  Progress match_repetition(Cursor& at);
  std::string_view take_class(Cursor& at) const;
  bool accepts(std::string_view byte_class, size_t offset) const;

  lua_State* lua_;
  std::string_view subject_;
  const char* pattern_;
  size_t begin_ = 0;
  size_t end_ = 0;
  std::span<Choice> choices_;  // only during search()
  size_t choice_count_ = 0;
  size_t capture_count_ = 0;
  std::array<Capture, LUA_MAXCAPTURES> captures_{};
};

}  // namespace kvorum::script

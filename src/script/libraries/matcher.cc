#include "script/libraries/matcher.h"

#include <algorithm>
#include <vector>

#include "script/libraries/bytes.h"

namespace kvorum::script {
namespace {

// Each capture and each repetition in a pattern can add a choice. More than these need
// CostModel::full_lua, and are kept in a value on top of Lua's stack.
constexpr size_t kLocalChoicesMax = 999;

bool in_byte_range(char byte, char low, char high) {
  const auto code = static_cast<uint8_t>(byte);
  return static_cast<uint8_t>(low) <= code && code <= static_cast<uint8_t>(high);
}

// `name` is what follows a '%'. The classes are those of ASCII, whatever the locale.
bool in_named_class(char name, char byte) {
  const bool wanted = !in_byte_range(name, 'A', 'Z');
  const auto folded = static_cast<char>(byte | 0x20);
  const bool letter = in_byte_range(folded, 'a', 'z');
  const bool digit = is_decimal_digit(byte);
  switch (name | 0x20) {
    case 'a':
      return wanted == letter;
    case 'c':
      return wanted == (in_byte_range(byte, 0, 0x1f) || byte == 0x7f);
    case 'd':
      return wanted == digit;
    case 'l':
      return wanted == in_byte_range(byte, 'a', 'z');
    case 'p':
      return wanted == (in_byte_range(byte, '!', '~') && !letter && !digit);
    case 's':
      return wanted == (byte == ' ' || in_byte_range(byte, '\t', '\r'));
    case 'u':
      return wanted == in_byte_range(byte, 'A', 'Z');
    case 'w':
      return wanted == (letter || digit);
    case 'x':
      return wanted == (digit || in_byte_range(folded, 'a', 'f'));
    case 'z':
      return wanted == (byte == '\0');
    default:
      return name == byte;
  }
}

// `set` includes its brackets.
bool in_byte_set(std::string_view set, char byte) {
  charge(set.size() / 4);
  const bool negated = set[1] == '^';
  set.remove_prefix(negated ? 2 : 1);
  bool found = false;
  while (set.size() > 1 && !found) {
    if (set[0] == '%') {
      found = in_named_class(set[1], byte);
      set.remove_prefix(2);
    } else if (set.size() > 3 && set[1] == '-') {
      found = in_byte_range(byte, set[0], set[2]);
      set.remove_prefix(3);
    } else {
      found = set[0] == byte;
      set.remove_prefix(1);
    }
  }
  return found != negated;
}

}  // namespace

bool Matcher::search(size_t from, bool anchored) {
  capture_count_ = 0;
  // Too large for the stack. A search runs no Lua code, except after an error has ended it.
  thread_local std::vector<Choice> local(kLocalChoicesMax);
  choices_ = local;
  choice_count_ = 0;
  bool found = false;
  for (begin_ = from; begin_ <= subject_.size(); ++begin_) {
    found = match({begin_, pattern_});
    if (found || anchored) break;
  }
  if (choices_.size() > kLocalChoicesMax) lua_pop(lua_, 1);
  choices_ = {};
  return found;
}

void Matcher::push_capture(size_t index) const {
  charge(4);
  if (index == 0 && !has_captures()) return push_string(lua_, matched());
  if (index >= capture_count_) raise_error(lua_, "invalid capture index");
  const Capture& capture = captures_[index];
  if (capture.state == Capture::State::kOpen) raise_error(lua_, "unfinished capture");
  if (capture.state == Capture::State::kPosition) {
    lua_pushnumber(lua_, static_cast<double>(capture.begin + 1));
  } else {
    push_string(lua_, subject_.substr(capture.begin, capture.size));
  }
}

int Matcher::push_captures() const {
  const size_t count = std::max<size_t>(capture_count_, 1);
  luaL_checkstack(lua_, static_cast<int>(count), "too many captures");
  for (size_t i = 0; i < count; ++i) push_capture(i);
  return static_cast<int>(count);
}

// A failure leaves no captures and no choices.
inline bool Matcher::match(Cursor at) {
  surcharge(1);
  for (;;) {
    const Progress progress = match_item(at);
    if (progress == Progress::kMatched) return true;
    if (progress == Progress::kFailed && !backtrack(at)) return false;
  }
}

inline Matcher::Progress Matcher::choose(Choice::Kind kind, Cursor at, size_t number) {
  surcharge(1);
  if (choice_count_ == choices_.size()) grow_choices();
  choices_[choice_count_++] = {kind, at, number};
  return Progress::kAdvanced;
}

void Matcher::grow_choices() {
  static_assert(sizeof(Choice) == 32, "allocations are part of the format of the log");
  if (!runs_full_lua()) raise_error(lua_, "pattern too complex");
  auto* grown = static_cast<Choice*>(lua_newuserdata(lua_, 2 * choices_.size_bytes()));
  std::ranges::copy(choices_, grown);
  if (choices_.size() > kLocalChoicesMax) lua_replace(lua_, -2);
  choices_ = {grown, 2 * choices_.size()};
}

// Moves `at` to the next alternative of the latest choice that has one.
inline bool Matcher::backtrack(Cursor& at) {
  for (; choice_count_ > 0; --choice_count_) {
    Choice& choice = choices_[choice_count_ - 1];
    switch (choice.kind) {
      case Choice::Kind::kOpened:
        --capture_count_;
        break;
      case Choice::Kind::kClosed:
        captures_[choice.number].state = Capture::State::kOpen;
        break;
      case Choice::Kind::kShortest:
        if (!accepts({choice.at.rest - 1 - choice.number, choice.number}, choice.at.offset)) break;
        at = {++choice.at.offset, choice.at.rest};
        surcharge(1);
        return true;
      case Choice::Kind::kLongest:
        at = {--choice.at.offset, choice.at.rest};
        if (--choice.number > 0) {
          surcharge(1);
        } else {
          --choice_count_;
        }
        return true;
    }
  }
  return false;
}

inline Matcher::Progress Matcher::match_item(Cursor& at) {
  charge(1);
  const char first = at.rest[0];
  if (first == '\0' || (first == '$' && at.rest[1] == '\0')) {
    end_ = at.offset;
    return first == '\0' || end_ == subject_.size() ? Progress::kMatched : Progress::kFailed;
  }
  if (first == '(') return open_capture(at);
  if (first == ')') return close_capture(at);
  if (first == '%') {
    if (at.rest[1] == 'b') return match_balanced(at);
    if (at.rest[1] == 'f') return match_frontier(at);
    if (is_decimal_digit(at.rest[1])) return match_back_reference(at);
  }
  return match_repetition(at);
}

Matcher::Progress Matcher::open_capture(Cursor& at) {
  if (capture_count_ == captures_.size()) raise_error(lua_, "too many captures");
  const bool is_position = at.rest[1] == ')';
  const auto state = is_position ? Capture::State::kPosition : Capture::State::kOpen;
  captures_[capture_count_++] = {state, at.offset, 0};
  at.rest += is_position ? 2 : 1;
  return choose(Choice::Kind::kOpened, at, 0);
}

Matcher::Progress Matcher::close_capture(Cursor& at) {
  for (size_t i = capture_count_; i-- > 0;) {
    Capture& capture = captures_[i];
    if (capture.state != Capture::State::kOpen) continue;
    capture.state = Capture::State::kClosed;
    capture.size = at.offset - capture.begin;
    ++at.rest;
    return choose(Choice::Kind::kClosed, at, i);
  }
  raise_error(lua_, "invalid pattern capture");
}

Matcher::Progress Matcher::match_balanced(Cursor& at) const {
  if (at.rest[2] == '\0' || at.rest[3] == '\0') raise_error(lua_, "unbalanced pattern");
  const char opening = at.rest[2];
  const char closing = at.rest[3];
  const std::string_view text = subject_.substr(at.offset);
  if (!text.starts_with(opening)) return Progress::kFailed;
  size_t unclosed = 1;
  size_t size = 1;
  for (; size < text.size() && unclosed > 0; ++size) {
    if (text[size] == closing) {
      --unclosed;
    } else if (text[size] == opening) {
      ++unclosed;
    }
  }
  charge(size / 4);
  at = {at.offset + size, at.rest + 4};
  return unclosed == 0 ? Progress::kAdvanced : Progress::kFailed;
}

Matcher::Progress Matcher::match_frontier(Cursor& at) const {
  at.rest += 2;
  if (*at.rest != '[') raise_error(lua_, "missing '[' after '%%f' in pattern");
  const std::string_view set = take_class(at);
  const char before = at.offset > 0 ? subject_[at.offset - 1] : '\0';
  const char after = at.offset < subject_.size() ? subject_[at.offset] : '\0';
  const bool enters = !in_byte_set(set, before) && in_byte_set(set, after);
  return enters ? Progress::kAdvanced : Progress::kFailed;
}

Matcher::Progress Matcher::match_back_reference(Cursor& at) const {
  const auto index = static_cast<size_t>(at.rest[1] - '1');
  if (index >= capture_count_ || captures_[index].state == Capture::State::kOpen) {
    raise_error(lua_, "invalid capture index");
  }
  const Capture& capture = captures_[index];
  if (capture.state == Capture::State::kPosition) return Progress::kFailed;
  charge_bytes(capture.size);
  const std::string_view captured = subject_.substr(capture.begin, capture.size);
  if (!subject_.substr(at.offset).starts_with(captured)) return Progress::kFailed;
  at = {at.offset + capture.size, at.rest + 2};
  return Progress::kAdvanced;
}

// A class, with or without a quantifier.
Matcher::Progress Matcher::match_repetition(Cursor& at) {
  const std::string_view byte_class = take_class(at);
  const char quantifier = *at.rest;
  if (quantifier != '*' && quantifier != '?' && quantifier != '-') {
    if (!accepts(byte_class, at.offset++)) return Progress::kFailed;
    if (quantifier != '+') return Progress::kAdvanced;
  }
  ++at.rest;
  if (quantifier == '-') return choose(Choice::Kind::kShortest, at, byte_class.size());
  const size_t count_max = quantifier == '?' ? 1 : subject_.size();
  size_t count = 0;
  while (count < count_max && accepts(byte_class, at.offset + count)) ++count;
  at.offset += count;
  return count > 0 ? choose(Choice::Kind::kLongest, at, count) : Progress::kAdvanced;
}

std::string_view Matcher::take_class(Cursor& at) const {
  const char* const text = at.rest;
  size_t last = 0;
  if (text[0] == '%') {
    if (text[++last] == '\0') raise_error(lua_, "malformed pattern (ends with '%%')");
  } else if (text[0] == '[') {
    // The first member can be a ']'.
    const size_t first = text[1] == '^' ? 2 : 1;
    for (last = first; text[last] != '\0' && (text[last] != ']' || last == first); ++last) {
      if (text[last] == '%' && text[last + 1] != '\0') ++last;
    }
    charge(last / 4);
    if (text[last] == '\0') raise_error(lua_, "malformed pattern (missing ']')");
  }
  at.rest += last + 1;
  return {text, last + 1};
}

bool Matcher::accepts(std::string_view byte_class, size_t offset) const {
  if (offset >= subject_.size()) return false;
  charge(1);
  const char byte = subject_[offset];
  if (byte_class[0] == '[') return in_byte_set(byte_class, byte);
  if (byte_class[0] == '%') return in_named_class(byte_class[1], byte);
  return byte_class[0] == '.' || byte_class[0] == byte;
}

}  // namespace kvorum::script

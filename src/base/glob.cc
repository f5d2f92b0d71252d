#include "base/glob.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <utility>

#include "base/letter_case.h"

namespace kvorum {

Glob::Glob(std::string_view pattern, bool ignore_case) : ignore_case_(ignore_case) {
  hopeless_ = pattern.size() > kPatternBytesMax;
  if (hopeless_) return;
  bytes_.reserve(pattern.size());
  segments_.emplace_back();
  for (size_t at = 0; at < pattern.size() && sets_.size() <= kSetsMax;) {
    if (pattern[at] == '*') {
      end_segment(false);
      ++at;
    } else if (pattern[at] == '?') {
      add_set(ByteSet().set());
      ++at;
    } else if (pattern[at] == '[') {
      add_set(parse_set(pattern, ++at));
    } else {
      if (pattern[at] == '\\' && at + 1 < pattern.size()) ++at;
      add_literal(static_cast<uint8_t>(pattern[at++]));
    }
  }
  end_segment(true);
  hopeless_ = !within_limits();
}

uint8_t Glob::fold(uint8_t byte) const {
  return ignore_case_ ? static_cast<uint8_t>(lower_letter(static_cast<char>(byte))) : byte;
}

void Glob::add_literal(uint8_t byte) {
  bytes_.push_back(static_cast<char>(fold(byte)));
  if (!set_of_.empty()) set_of_.push_back(0);
}

void Glob::add_set(const ByteSet& set) {
  // Most patterns repeat a few sets: `?`, or a digit.
  if (sets_.empty() || sets_.back() != set) sets_.push_back(set);
  set_of_.resize(bytes_.size(), 0);
  set_of_.push_back(static_cast<uint16_t>(sets_.size()));
  bytes_.push_back('\0');
  segments_.back().literal = false;
}

// Parses the set whose `[` is just before `at`, and moves `at` past its end.
Glob::ByteSet Glob::parse_set(std::string_view pattern, size_t& at) const {
  const ByteSet all = ByteSet().set();
  const auto byte_at = [&](size_t place) { return static_cast<uint8_t>(pattern[place]); };
  const bool negated = at < pattern.size() && pattern[at] == '^';
  if (negated) ++at;
  ByteSet exact;
  ByteSet folded;
  while (at < pattern.size() && pattern[at] != ']') {
    if (pattern[at] == '\\' && at + 1 < pattern.size()) {
      exact.set(byte_at(at + 1));
      at += 2;
    } else if (at + 2 < pattern.size() && pattern[at + 1] == '-') {
      const auto [low, high] = std::minmax({byte_at(at), byte_at(at + 2)});
      folded |= all << fold(low) & all >> (all.size() - 1 - fold(high));
      at += 3;
    } else {
      folded.set(fold(byte_at(at++)));
    }
  }
  if (at < pattern.size()) ++at;
  ByteSet set;
  for (size_t byte = 0; byte < set.size(); ++byte) {
    set[byte] = (exact[byte] || folded[fold(static_cast<uint8_t>(byte))]) != negated;
  }
  return set;
}

void Glob::end_segment(bool last) {
  Segment& segment = segments_.back();
  segment.size = static_cast<uint32_t>(bytes_.size()) - segment.begin;
  segment.literal = segment.literal && !ignore_case_;
  if (last) return;
  const auto begin = static_cast<uint32_t>(bytes_.size());
  // Consecutive stars count as one.
  const bool between = segments_.size() > 1;
  if (!between || segment.size > 0) segments_.push_back({begin, 0, true});
}

bool Glob::within_limits() const {
  if (sets_.size() > kSetsMax) return false;
  for (size_t i = 1; i + 1 < segments_.size(); ++i) {
    if (!segments_[i].literal && segments_[i].size > kSearchedMax) return false;
  }
  return true;
}

// Every element except `*` matches exactly one byte, so each segment can take the first position
// where it fits. A later one would only leave less text for the rest.
bool Glob::matches(std::string_view text) const {
  if (hopeless_ || text.size() < bytes_.size()) return false;
  const Segment& first = segments_.front();
  const Segment& last = segments_.back();
  if (segments_.size() == 1) return text.size() == first.size && fits(first, text);
  if (!fits(first, text) || !fits(last, text.substr(text.size() - last.size))) return false;
  text.remove_prefix(first.size);
  text.remove_suffix(last.size);
  for (size_t i = 1; i + 1 < segments_.size(); ++i) {
    const size_t at = find(segments_[i], text);
    if (at == std::string_view::npos) return false;
    text.remove_prefix(at + segments_[i].size);
  }
  return true;
}

bool Glob::takes(size_t element, char byte) const {
  const uint16_t set = set_of_.empty() ? uint16_t{0} : set_of_[element];
  const auto value = static_cast<uint8_t>(byte);
  if (set != 0) return sets_[set - 1U][value];
  return static_cast<uint8_t>(bytes_[element]) == fold(value);
}

// True if the text starts with the segment.
bool Glob::fits(const Segment& segment, std::string_view text) const {
  if (segment.literal) {
    return std::memcmp(bytes_.data() + segment.begin, text.data(), segment.size) == 0;
  }
  for (size_t i = 0; i < segment.size; ++i) {
    if (!takes(segment.begin + i, text[i])) return false;
  }
  return true;
}

// The first position of the segment in the text, or npos.
size_t Glob::find(const Segment& segment, std::string_view text) const {
  if (segment.size > text.size()) return std::string_view::npos;
  if (segment.literal) {
    // Runs in linear time, unlike std::string_view::find.
    const void* found =
        memmem(text.data(), text.size(), bytes_.data() + segment.begin, segment.size);
    if (found == nullptr) return std::string_view::npos;
    return static_cast<size_t>(static_cast<const char*>(found) - text.data());
  }
  constexpr size_t kShortBytesMax = 256;
  if (text.size() > kShortBytesMax) return find_in_long(segment, text);
  for (size_t at = 0; at + segment.size <= text.size(); ++at) {
    if (fits(segment, text.substr(at))) return at;
  }
  return std::string_view::npos;
}

// Baeza-Yates and Gonnet, "A new approach to text searching": bit i of the state is set if the last
// i + 1 bytes match the first i + 1 elements.
size_t Glob::find_in_long(const Segment& segment, std::string_view text) const {
  constexpr size_t kWordBits = 64;
  using Elements = std::array<uint64_t, kSearchedMax / kWordBits>;
  std::array<Elements, 256> taking{};
  for (size_t byte = 0; byte < taking.size(); ++byte) {
    for (size_t i = 0; i < segment.size; ++i) {
      const uint64_t taken = takes(segment.begin + i, static_cast<char>(byte)) ? 1 : 0;
      taking[byte][i / kWordBits] |= taken << i % kWordBits;
    }
  }
  const size_t last = segment.size - 1;
  Elements state{};
  for (size_t at = 0; at < text.size(); ++at) {
    const Elements& taken = taking[static_cast<uint8_t>(text[at])];
    uint64_t carry = 1;
    for (size_t i = 0; i <= last / kWordBits; ++i) {
      const uint64_t before = std::exchange(state[i], (state[i] << 1 | carry) & taken[i]);
      carry = before >> (kWordBits - 1);
    }
    if ((state[last / kWordBits] >> last % kWordBits & 1) != 0) return at + 1 - segment.size;
  }
  return std::string_view::npos;
}

std::string literal_pattern(std::string_view key) {
  std::string pattern;
  for (const char byte : key) {
    if (byte == '*' || byte == '?' || byte == '[' || byte == '\\') pattern += '\\';
    pattern += byte;
  }
  return pattern;
}

LiteralPrefix literal_prefix(std::string_view pattern) {
  LiteralPrefix prefix;
  prefix.text.reserve(std::min(pattern.find_first_of("*?["), pattern.size()));
  size_t at = 0;
  for (; at < pattern.size(); ++at) {
    char byte = pattern[at];
    if (byte == '*' || byte == '?' || byte == '[') break;
    if (byte == '\\' && at + 1 < pattern.size()) byte = pattern[++at];
    prefix.text.push_back(byte);
  }
  std::string_view rest = pattern.substr(at);
  if (rest.empty()) {
    prefix.rest = LiteralPrefix::Rest::kNothing;
  } else if (rest.find_first_not_of('*') == std::string_view::npos) {
    prefix.rest = LiteralPrefix::Rest::kStar;
  } else {
    prefix.rest = LiteralPrefix::Rest::kPattern;
  }
  return prefix;
}

}  // namespace kvorum

// Notes: one-way messages between the raft stages of two members. They may be lost.
//
//   note = name field*     each is one word; numbers are decimal, and a missing number is empty
//
// A reader ignores notes with other names or malformed fields, and any further words, so that a
// later version can add both.
#pragma once

#include <concepts>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "base/parse_number.h"
#include "base/strong.h"

namespace kvorum::replica {

using Note = std::vector<std::string>;

template <class... Fields>
class NoteType {
 public:
  explicit constexpr NoteType(std::string_view name) : name_(name) {}

  Note operator()(const Fields&... fields) const { return {std::string(name_), word(fields)...}; }

  std::optional<std::tuple<Fields...>> read(const Note& note) const {
    if (note.size() <= sizeof...(Fields) || note[0] != name_) return std::nullopt;
    std::tuple<Fields...> fields;
    const auto parse_all = [&](Fields&... each) {
      [[maybe_unused]] size_t at = 0;
      return (parse(note[++at], each) && ...);
    };
    return std::apply(parse_all, fields) ? std::optional(std::move(fields)) : std::nullopt;
  }

 private:
  static std::string word(const auto& field) { return fmt::to_string(field); }
  static std::string word(const std::optional<uint64_t>& field) {
    return field ? word(*field) : "";
  }

  static bool parse(const std::string& word, std::integral auto& field) {
    return parse_number(word, field);
  }
  static bool parse(const std::string& word, std::optional<uint64_t>& field) {
    return word.empty() || parse(word, field.emplace());
  }
  template <class Tag>
  static bool parse(const std::string& word, Strong<Tag>& field) {
    const std::optional<uint64_t> number = parse_number<uint64_t>(word);
    field = Strong<Tag>(number.value_or(0));
    return number.has_value();
  }
  static bool parse(const std::string& word, std::string& field) {
    field = word;
    return true;
  }

  std::string_view name_;
};

}  // namespace kvorum::replica

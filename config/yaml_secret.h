// Compares a secret as it was typed in a YAML file with what the parser made of it. Passwords are
// full of characters that YAML takes for syntax, and nobody ever sees the result.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace kvorum::config {

inline constexpr std::string_view kHowToQuote =
    "write it on one line between single quotes, and double each single quote in it";

struct Misreading {
  enum class Kind : uint8_t {
    kLoss,              // typed characters are missing
    kControlCharacter,  // the secret has one that was not spelled \xHH
    kDoubt,             // ordinary YAML, which could still be a mistake
  };
  Kind kind;
  std::string_view why;  // follows the option's name; never shows the secret
};

// `text` with the positions that the parser reports: those in UTF-8 without a byte order mark. Only
// its ASCII characters are meaningful.
std::string as_parser_counts(std::string_view text);

// `value` is the scalar whose tag, anchor or text begins at `position` of `text`, which comes from
// as_parser_counts(). `name_column` is where the option's name begins in its line.
std::optional<Misreading> find_misreading(std::string_view text, size_t position,
                                          size_t name_column, std::string_view value);

}  // namespace kvorum::config

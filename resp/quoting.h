// Text as redis-cli and MONITOR print it, and as an inline command reads it again.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace kvorum::resp {

// Appends `text` in double quotes, with everything unprintable escaped.
void append_quoted(std::string& out, std::string_view text);

// Appends `text` as one word: unchanged if possible, in quotes if it is empty or contains spaces,
// quotes, backslashes or anything unprintable.
void append_word(std::string& out, std::string_view text);

// The words of one line, without their quotes and escapes. None if the quotes are wrong, or if the
// line has a zero byte or a line feed.
std::vector<std::string> split_quoted(std::string_view line);

}  // namespace kvorum::resp

#include "frontend/dns/zone_generator.h"

#include <algorithm>
#include <cstdint>
#include <optional>

#include "base/file_text.h"
#include "base/parse_number.h"
#include "base/split.h"

namespace kvorum::dns {

namespace {

constexpr uint32_t kGeneratedEntriesMax = 1 << 24;
constexpr size_t kGeneratedBytesMax = 64 << 10;

// The hexadecimal digits as labels, the lowest first. The dots count for the width.
std::string nibbles_of(int64_t number, size_t width, std::string_view digits) {
  std::string text;
  while (true) {
    text += digits[static_cast<size_t>(number % 16)];
    number /= 16;
    if (number == 0 && text.size() >= width) return text;
    text += '.';
    if (number == 0 && text.size() >= width) return text;
  }
}

Result<std::string> counter_text(int64_t counter, std::string_view modifiers) {
  const bool subtracts = modifiers.starts_with('-');
  if (subtracts || modifiers.starts_with('+')) modifiers.remove_prefix(1);
  const auto offset = parse_number<uint32_t>(take_until(modifiers, ","));
  const auto width = parse_number<uint8_t>(modifiers.empty() ? "0" : take_until(modifiers, ","));
  if (!offset || !width) return fail("a counter must be ${{offset,width,base}}");
  const int64_t number = subtracts ? counter - *offset : counter + *offset;
  const size_t digits = *width;
  if (number < 0) return fail("a counter is negative");
  if (modifiers.empty() || modifiers == "d") return fmt::format("{:0{}d}", number, digits);
  if (modifiers == "o") return fmt::format("{:0{}o}", number, digits);
  if (modifiers == "x") return fmt::format("{:0{}x}", number, digits);
  if (modifiers == "X") return fmt::format("{:0{}X}", number, digits);
  if (modifiers == "n") return nibbles_of(number, digits, "0123456789abcdef");
  if (modifiers == "N") return nibbles_of(number, digits, "0123456789ABCDEF");
  return fail("the base of a counter must be d, o, x, X, n or N");
}

Result<std::string> with_counter(std::string_view pattern, int64_t counter) {
  std::string entry;
  while (!pattern.empty()) {
    if (entry.size() > kGeneratedBytesMax) return fail("a generated entry is too long");
    if (pattern.starts_with("$$")) {
      entry += "\\$";
      pattern.remove_prefix(2);
    } else if (pattern.starts_with("${")) {
      pattern.remove_prefix(2);
      const Result<std::string> text = counter_text(counter, take_until(pattern, "}"));
      if (!text) return tl::unexpected(text.error());
      entry += *text;
    } else {
      const std::string_view next = pattern.substr(0, pattern.starts_with('\\') ? 2 : 1);
      entry += next == "$" ? std::to_string(counter) : std::string(next);
      pattern.remove_prefix(next.size());
    }
  }
  return entry + '\n';
}

// The quotes only make one word of the data, as in `MX "0 ."`. Quotes within them are escaped.
std::string without_quotes(std::string_view pattern) {
  const size_t first = pattern.find('"');
  if (!pattern.ends_with('"') || first == pattern.size() - 1) return std::string(pattern);
  std::string text(pattern.substr(0, first));
  for (size_t at = first + 1; at + 1 < pattern.size(); ++at) {
    if (!pattern.substr(at).starts_with("\\\"")) text += pattern[at];
  }
  return text;
}

}  // namespace

Status generate_entries(std::string_view arguments,
                        const std::function<Status(const std::string& entry)>& visit) {
  arguments = without_blanks(arguments);
  std::string_view range = take_until(arguments, " \t");
  const auto first = parse_number<uint32_t>(take_until(range, "-"));
  const auto last = parse_number<uint32_t>(take_until(range, "/"));
  const auto step = parse_number<uint32_t>(range.empty() ? "1" : range);
  if (!first || !last || !step || *first > *last || *step == 0 || arguments.empty()) {
    return fail("$GENERATE needs a range such as 1-254, and a record");
  }
  if ((*last - *first) / *step >= kGeneratedEntriesMax) {
    return fail("$GENERATE makes more than {} records", kGeneratedEntriesMax);
  }
  const std::string pattern = without_quotes(without_blanks(arguments));
  for (int64_t counter = *first; counter <= *last; counter += *step) {
    if (Status visited = with_counter(pattern, counter).and_then(visit); !visited) return visited;
  }
  return ok();
}

}  // namespace kvorum::dns

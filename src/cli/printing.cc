#include "cli/printing.h"

#include <bit>
#include <cerrno>
#include <cstdint>
#include <cstdio>
#include <cstring>
#include <optional>

#include "resp/quoting.h"

namespace kvorum::cli {

namespace {

// Removes a character of several bytes from the start of `bytes`, if there is one (RFC 3629).
std::optional<uint32_t> take_code_point(std::string_view& bytes) {
  constexpr uint32_t kLowest[] = {0x80, 0x800, 0x10000};
  const auto first = static_cast<unsigned char>(bytes[0]);
  const auto length = static_cast<size_t>(std::countl_one(first));
  if (length < 2 || length > 4 || length > bytes.size()) return std::nullopt;
  uint32_t code = first & (0x7fU >> length);
  for (const char byte : bytes.substr(1, length - 1)) {
    const auto bits = static_cast<unsigned char>(byte);
    if ((bits & 0xc0U) != 0x80) return std::nullopt;
    code = code << 6 | (bits & 0x3fU);
  }
  const bool surrogate = code >= 0xd800 && code < 0xe000;
  if (code < kLowest[length - 2] || code > 0x10ffff || surrogate) return std::nullopt;
  bytes.remove_prefix(length);
  return code;
}

std::string escaped_code_point(uint32_t code) {
  if (code < 0x100) return fmt::format("\\x{:02x}", code);
  return code < 0x10000 ? fmt::format("\\u{:04x}", code) : fmt::format("\\U{:08x}", code);
}

}  // namespace

std::string printable(std::string_view bytes) {
  std::string text;
  for (const char byte : bytes) {
    if (byte == '\\') {
      text += "\\\\";
    } else if (byte == '\n') {
      text += "\\n";
    } else if (byte < ' ' || byte > '~') {
      text += fmt::format("\\x{:02x}", static_cast<unsigned char>(byte));
    } else {
      text += byte;
    }
  }
  return text;
}

std::string printable_json(std::string_view bytes) {
  std::string text;
  resp::append_quoted(text, printable(bytes));  // quotes printable ASCII as JSON does
  return text;
}

std::string printable_unicode(std::string_view bytes) {
  std::string text;
  while (!bytes.empty()) {
    if (const std::optional<uint32_t> code = take_code_point(bytes)) {
      text += escaped_code_point(*code);
      continue;
    }
    if (static_cast<unsigned char>(bytes[0]) >= 0x80) text += '\\';
    text += bytes[0] == '\t' ? "\\t" : bytes[0] == '\r' ? "\\r" : printable(bytes.substr(0, 1));
    bytes.remove_prefix(1);
  }
  return text;
}

Status print_line(const std::string& line) {
  if (std::puts(line.c_str()) >= 0 && std::fflush(stdout) == 0) return ok();
  return fail("standard output: {}", std::strerror(errno));
}

}  // namespace kvorum::cli

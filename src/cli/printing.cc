#include "cli/printing.h"

#include <cerrno>
#include <cstdio>
#include <cstring>

#include "resp/quoting.h"

namespace kvorum::cli {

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

Status print_line(const std::string& line) {
  if (std::puts(line.c_str()) >= 0 && std::fflush(stdout) == 0) return ok();
  return fail("standard output: {}", std::strerror(errno));
}

}  // namespace kvorum::cli

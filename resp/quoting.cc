#include "resp/quoting.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>

#include "resp/request_parser.h"

namespace kvorum::resp {
namespace {

bool is_plain(char byte) {
  return byte > ' ' && byte <= '~' && byte != '"' && byte != '\'' && byte != '\\';
}

}  // namespace

void append_quoted(std::string& out, std::string_view text) {
  out.push_back('"');
  for (char byte : text) {
    switch (byte) {
      case '\\':
      case '"':
        out.append({'\\', byte});
        break;
      case '\n':
        out.append("\\n");
        break;
      case '\r':
        out.append("\\r");
        break;
      case '\t':
        out.append("\\t");
        break;
      case '\a':
        out.append("\\a");
        break;
      case '\b':
        out.append("\\b");
        break;
      default:
        if (byte >= ' ' && byte <= '~') {
          out.push_back(byte);
        } else {
          out += fmt::format("\\x{:02x}", static_cast<uint8_t>(byte));
        }
    }
  }
  out.push_back('"');
}

void append_word(std::string& out, std::string_view text) {
  if (!text.empty() && std::ranges::all_of(text, is_plain)) {
    out.append(text);
  } else {
    append_quoted(out, text);
  }
}

std::vector<std::string> split_quoted(std::string_view line) {
  if (line.find_first_of(std::string_view("\0\n", 2)) != std::string_view::npos) return {};
  const std::string request = fmt::format(" {}\n", line);
  RequestParser parser({.inline_bytes_max = request.size()});
  std::vector<std::string_view> words;
  if (parser.next(request, words).status != ParseStatus::kRequest) return {};
  return {words.begin(), words.end()};
}

}  // namespace kvorum::resp

// JsonScanner: follows the bytes of a JSON text, and knows where its strings are.
#pragma once

namespace kvorum {

struct JsonScanner {
  // Whether the next byte, `c`, is outside of all strings.
  bool is_outside(char c) {
    if (c == '"' && !escaped) quoted = !quoted;
    escaped = quoted && !escaped && c == '\\';
    return !quoted;
  }

  bool quoted = false;
  bool escaped = false;
};

}  // namespace kvorum

#include "cli/agent/files/syntax.h"

#include <utf8cpp/utf8.h>

#include <algorithm>
#include <cctype>
#include <charconv>
#include <cmath>
#include <iterator>
#include <vector>

#include "base/file_text.h"
#include "config/read_file.h"

namespace kvorum::cli::agent {

namespace {

constexpr size_t kNestingMax = 32;

struct Mistake {
  size_t at = 0;
  std::string what;
};

template <class Number, class... Base>
bool read_whole(std::string_view text, Number& number, Base... base) {
  const auto [end, error] =
      std::from_chars(text.data(), text.data() + text.size(), number, base...);
  return error == std::errc() && end == text.data() + text.size();
}

// The first mistake moves the position to the end, which ends all loops.
class HclReader {
 public:
  explicit HclReader(std::string_view text) : text_(text) {}

  tl::expected<Json, Mistake> read() {
    Json all = body(0);
    if (at_ < text_.size()) reject("this } closes nothing; remove it");
    if (mistake_) return tl::unexpected(*mistake_);
    return tl::expected<Json, Mistake>(tl::in_place, std::move(all));
  }

 private:
  std::string_view rest() const { return text_.substr(at_); }

  void reject_at(size_t at, std::string what) {
    if (!mistake_) mistake_ = {at, std::move(what)};
    at_ = text_.size();
  }
  void reject(std::string what) { reject_at(at_, std::move(what)); }

  // Skips blanks and comments. Returns whether there is more.
  bool more() {
    while (true) {
      at_ = std::min(text_.find_first_not_of(kBlanks, at_), text_.size());
      if (rest().starts_with('#') || rest().starts_with("//")) {
        at_ = std::min(text_.find('\n', at_), text_.size());
      } else if (!rest().starts_with("/*")) {
        return at_ < text_.size();
      } else if (const size_t end = text_.find("*/", at_ + 2); end != std::string_view::npos) {
        at_ = end + 2;
      } else {
        reject("this comment does not end; add */");
      }
    }
  }

  bool sees(char c) { return more() && text_[at_] == c; }
  bool take(char c) { return sees(c) && ++at_ > 0; }

  std::string_view word(std::string_view marks) {
    const size_t start = at_;
    while (at_ < text_.size()) {
      const auto c = static_cast<unsigned char>(text_[at_]);
      if (std::isalnum(c) == 0 && c < 128 && marks.find(text_[at_]) == marks.npos) break;
      ++at_;
    }
    return text_.substr(start, at_ - start);
  }

  std::string checked(size_t start, std::string text) {
    if (!utf8::is_valid(text)) reject_at(start, "this text is not UTF-8; save the file as UTF-8");
    return text;
  }

  std::string key() {
    if (sees('"')) return quoted();
    const size_t start = at_;
    const std::string_view name = word("_-.");
    if (name.empty()) reject("expected the name of a setting");
    return checked(start, std::string(name));
  }

  Json body(size_t depth) {
    Json object = Json::object();
    while (more() && !sees('}')) {
      Json& known = object[key()];
      Json added = take('=') ? value(depth) : block(depth);
      if (known.is_array() && added.is_array()) {
        for (Json& element : added) known.push_back(std::move(element));
      } else {
        known = std::move(added);
      }
      take(',');
    }
    return object;
  }

  bool may_descend(size_t depth) {
    if (depth >= kNestingMax) reject(fmt::format("more than {} levels are nested", kNestingMax));
    return !mistake_;
  }

  Json block(size_t depth) {
    Json list = Json::array();
    if (!may_descend(depth)) return list;
    const size_t start = at_;
    if (take('{')) {
      list.push_back(body(depth + 1));
      if (!take('}')) reject_at(start, "this { is not closed; add }");
    } else if (sees('"') || (more() && std::isalpha(static_cast<unsigned char>(text_[at_])) != 0)) {
      Json& labelled = list.emplace_back(Json::object())[key()];
      labelled = block(depth + 1);
    } else {
      reject_at(text_.find_last_not_of(kBlanks, start - 1), "expected = or { after the name");
    }
    return list;
  }

  Json list(size_t depth) {
    Json elements = Json::array();
    const size_t start = at_ - 1;
    while (may_descend(depth) && more() && !sees(']')) {
      const bool is_object = sees('{');
      Json element = value(depth + 1);
      if (mistake_) break;
      elements.push_back(std::move(is_object ? element[0] : element));
      if (!take(',') && more() && !sees(']')) reject("expected , or ] in the list");
    }
    if (!take(']')) reject_at(start, "this [ is not closed; add ]");
    return elements;
  }

  Json value(size_t depth) {
    if (sees('{')) return block(depth);
    if (take('[')) return list(depth);
    if (sees('"')) return quoted();
    if (rest().starts_with("<<")) return heredoc();
    const size_t start = at_;
    const std::string_view text = word("+-._");
    if (text == "true" || text == "false") return text == "true";
    Json read = number(text);
    if (read.is_null()) reject_at(start, "expected a value; put a text in straight double quotes");
    return read;
  }

  // As in Go, 0x begins a hexadecimal number, and 0 an octal one.
  static Json number(std::string_view text) {
    const bool is_negative = text.starts_with('-');
    const std::string_view digits = text.substr(is_negative ? 1 : 0);
    const bool is_hex = digits.starts_with("0x") || digits.starts_with("0X");
    const int base = is_hex ? 16 : digits.starts_with('0') ? 8 : 10;
    uint64_t whole = 0;
    if (read_whole(digits.substr(is_hex ? 2 : 0), whole, base) && whole <= INT64_MAX) {
      return is_negative ? Json(-static_cast<int64_t>(whole)) : Json(whole);
    }
    double real = 0;
    const bool is_real = text.find_first_of(".eE") != text.npos && read_whole(text, real);
    return is_real && std::isfinite(real) ? Json(real) : Json();
  }

  std::string quoted() {
    const size_t start = at_++;
    std::string text;
    // HCL keeps everything from ${ to its } as it is, even quotes.
    size_t braces = 0;
    while (at_ < text_.size() && (braces > 0 || (text_[at_] != '"' && text_[at_] != '\n'))) {
      const char c = text_[at_++];
      if (c == '\\' && braces == 0) {
        unescape(text);
        continue;
      }
      if (c == '{' && (braces > 0 || text_[at_ - 2] == '$')) ++braces;
      if (c == '}' && braces > 0) --braces;
      text += c;
    }
    if (rest().starts_with('"')) {
      ++at_;
    } else {
      reject_at(start, "this text does not end on its line; add \"");
    }
    return checked(start, std::move(text));
  }

  void unescape(std::string& text) {
    constexpr std::string_view kLetters = "abfnrtv\\\"";
    constexpr std::string_view kMeanings = "\a\b\f\n\r\t\v\\\"";
    const char letter = at_ < text_.size() ? text_[at_] : ' ';
    if (const size_t found = kLetters.find(letter); found != kLetters.npos) {
      text += kMeanings[found];
      ++at_;
      return;
    }
    const bool is_unicode = letter == 'u' || letter == 'U';
    const bool is_octal = !is_unicode && letter != 'x';
    const size_t count = is_octal ? 3 : letter == 'x' ? 2 : letter == 'u' ? 4 : 8;
    const std::string_view digits = rest().substr(is_octal ? 0 : 1, count);
    uint32_t code = 0;
    if (digits.size() < count || !read_whole(digits, code, is_octal ? 8 : 16) ||
        code > (is_unicode ? 0x10ffffU : 0xffU)) {
      return reject(R"(this escape is invalid; write a backslash as \\)");
    }
    at_ += count + (is_octal ? 0 : 1);
    if (!is_unicode) return text.push_back(static_cast<char>(code));
    utf8::unchecked::append(code, std::back_inserter(text));  // checked() refuses a surrogate
  }

  // With <<-, the indentation of the closing word is removed if every line has it.
  std::string heredoc() {
    const size_t start = at_;
    const bool is_indented = rest().starts_with("<<-");
    at_ += is_indented ? 3 : 2;
    const std::string_view anchor = word("_");
    std::string_view left = rest();
    const bool begins = !anchor.empty() && without_blanks(take_line(left)).empty();
    std::vector<std::string_view> lines;
    while (begins && !left.empty()) {
      std::string_view line = take_line(left);
      if (line.ends_with('\r')) line.remove_suffix(1);
      if (without_blanks(line) != anchor) {
        lines.push_back(line);
        continue;
      }
      at_ = text_.size() - left.size();
      const std::string_view indent = line.substr(0, line.find(anchor));
      const auto has_indent = [&](std::string_view each) { return each.starts_with(indent); };
      const size_t cut = is_indented && std::ranges::all_of(lines, has_indent) ? indent.size() : 0;
      std::string text;
      for (const std::string_view each : lines) text.append(each.substr(cut)).append(1, '\n');
      return checked(start, std::move(text));
    }
    reject_at(start, "write <<WORD at the end of a line, and WORD on a line after the text");
    return {};
  }

  const std::string_view text_;
  size_t at_ = 0;
  std::optional<Mistake> mistake_;
};

// The library's own message would quote the file, which may hold a token.
tl::expected<Json, Mistake> read_json(std::string_view text) {
  size_t depth = 0;
  bool is_quoted = false;
  for (size_t at = 0; at < text.size(); ++at) {
    const char c = text[at];
    if (c == '"') is_quoted = !is_quoted;
    if (is_quoted && c == '\\') ++at;
    if (is_quoted) continue;
    if ((c == '}' || c == ']') && depth > 0) --depth;
    if ((c == '{' || c == '[') && ++depth > kNestingMax) {
      return tl::unexpected(
          Mistake{at, fmt::format("more than {} levels are nested", kNestingMax)});
    }
  }
  try {
    Json all = Json::parse(text);
    if (all.is_object()) return tl::expected<Json, Mistake>(tl::in_place, std::move(all));
    return tl::unexpected(Mistake{0, "expected an object; put the settings between { and }"});
  } catch (const Json::parse_error& error) {
    return tl::unexpected(Mistake{error.byte - 1,
                                  "this is not JSON in UTF-8; look for a comment, or for a comma, "
                                  "quote or bracket that is missing or left over"});
  } catch (const Json::exception&) {
    return tl::unexpected(Mistake{0, "a number in the file is too large"});
  }
}

}  // namespace

Result<Json> parse_file(std::string_view file, std::string_view text, Notation notation) {
  if (text.size() > config::kFileBytesMax) {
    return fail("{}: it is larger than {} bytes; split it", file, config::kFileBytesMax);
  }
  if (is_utf16(text) || text.find('\0') != std::string_view::npos) {
    return fail("{}: it is UTF-16 or no text; save it as UTF-8", file);
  }
  std::string content(without_byte_order_mark(text));
  // Otherwise the first comment would hide all settings.
  if (ends_lines_with_cr(content)) std::ranges::replace(content, '\r', '\n');
  const std::string_view meant = without_blanks(content);
  const bool is_json = meant.starts_with('{') || (notation == Notation::kJson && !meant.empty());
  auto read = is_json ? read_json(content) : HclReader(content).read();
  if (read) return Result<Json>(tl::in_place, std::move(*read));
  const std::string_view before = without_trailing_blanks(content).substr(0, read.error().at);
  return fail("{}:{}: {}", file, std::ranges::count(before, '\n') + 1, read.error().what);
}

}  // namespace kvorum::cli::agent

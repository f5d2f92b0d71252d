#include "frontend/dns/zone_scanner.h"

#include "base/check.h"
#include "base/file_text.h"
#include "frontend/dns/knot.h"

namespace kvorum::dns {

std::vector<std::string_view> words_of_entry(std::string_view entry) {
  std::vector<std::string_view> words;
  for (size_t at = 0; (at = entry.find_first_not_of(kBlanks, at)) != std::string_view::npos;) {
    const size_t first = at;
    for (bool quoted = false; at < entry.size(); at += entry[at] == '\\' ? 2U : 1U) {
      if (!quoted && kBlanks.find(entry[at]) != std::string_view::npos) break;
      if (entry[at] == '"') quoted = !quoted;
    }
    words.push_back(entry.substr(first, at - first));
  }
  return words;
}

bool EntryLines::add(std::string_view line, std::string_view at) {
  const auto ends_word = [line](size_t i) {
    return i >= line.size() || std::string_view(" \t();").find(line[i]) != std::string_view::npos;
  };
  line = without_trailing_blanks(line);
  for (size_t i = 0; i < line.size() && (quoted_ || line[i] != ';'); ++i) {
    const char c = line[i];
    if (!quoted_ && (c == '(' || (c == ')' && is_open()))) {
      c == '(' ? ++depth_ : --depth_;
      text_ += ' ';
      continue;
    }
    const bool is_at = !quoted_ && c == '@' && (i == 0 || ends_word(i - 1)) && ends_word(i + 1);
    has_at_ |= is_at;
    text_ += is_at && !at.empty() ? at : line.substr(i, c == '\\' ? 2 : 1);
    if (c == '\\') ++i;
    if (c == '"') quoted_ = !quoted_;
  }
  text_ += is_open() && !quoted_ ? ' ' : '\n';
  return !is_open();
}

ZoneScanner::ZoneScanner() = default;

ZoneScanner::~ZoneScanner() {
  close();
}

void ZoneScanner::close() {
  if (scanner_) zs_deinit(scanner_.get());
  scanner_.reset();
}

Result<std::string> ZoneScanner::data_of(const std::string& entry) {
  if (!scanner_) {
    scanner_ = std::make_unique_for_overwrite<zs_scanner>();
    CHECK(zs_init(scanner_.get(), ".", KNOT_CLASS_IN, 0) == 0);
  }
  zs_scanner& scanner = *scanner_;
  const bool read = zs_set_input_string(&scanner, entry.data(), entry.size()) == 0 &&
                    zs_parse_record(&scanner) == 0;
  if (read && scanner.state == ZS_STATE_DATA && !scanner.multiline) {
    return std::string(view_of(scanner.r_data, scanner.r_data_length));
  }
  const int code = scanner.error.code;
  const std::string why = code == ZS_OK ? "it is incomplete" : zs_strerror(code);
  close();
  return fail("{}", why);
}

}  // namespace kvorum::dns

#include "frontend/dns/zone_scanner.h"

#include <utility>

#include "base/file_text.h"
#include "frontend/dns/knot.h"
#include "frontend/dns/records.h"

namespace kvorum::dns {

std::vector<std::string_view> words_of_entry(std::string_view entry) {
  constexpr std::string_view kBlanks = " \t\n";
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

ZoneScanner::ZoneScanner(std::string origin) : origin_(std::move(origin)) {}

ZoneScanner::~ZoneScanner() {
  close();
}

void ZoneScanner::close() {
  if (scanner_) zs_deinit(scanner_.get());
  scanner_.reset();
}

std::string ZoneScanner::origin() const {
  if (!scanner_) return origin_;
  return name_text(view_of(scanner_->zone_origin, scanner_->zone_origin_length));
}

Result<int> ZoneScanner::scan(const std::string& entry) {
  if (!scanner_) {
    scanner_ = std::make_unique_for_overwrite<zs_scanner>();
    if (zs_init(scanner_.get(), origin_.c_str(), KNOT_CLASS_IN, 0) != 0) {
      close();
      return fail("the origin is not a domain name");
    }
  }
  zs_scanner& scanner = *scanner_;
  const bool read = zs_set_input_string(&scanner, entry.data(), entry.size()) == 0 &&
                    zs_parse_record(&scanner) == 0;
  if (read && scanner.state != ZS_STATE_ERROR && !scanner.multiline) return scanner.state;
  const std::string why = zs_strerror(scanner.error.code);
  close();
  return fail("{}", why);
}

Result<std::optional<Record>> ZoneScanner::parse(const std::string& entry) {
  const Result<int> state = scan(entry);
  if (!state) return tl::unexpected(state.error());
  if (*state != ZS_STATE_DATA) return std::nullopt;
  const zs_scanner& scanner = *scanner_;
  return Record{std::string(view_of(scanner.r_owner, scanner.r_owner_length)), scanner.r_type,
                std::string(view_of(scanner.r_data, scanner.r_data_length))};
}

Result<ZoneScanner::Include> ZoneScanner::parse_include(const std::string& entry) {
  const Result<int> state = scan(entry);
  if (!state) return tl::unexpected(state.error());
  if (*state != ZS_STATE_INCLUDE) return fail("$INCLUDE needs the name of a file");
  // The scanner puts its own folder before a relative path, and the origin into its buffer.
  std::string_view path = scanner_->include_filename;
  if (path.starts_with("./")) path.remove_prefix(2);
  return Include{std::string(path), reinterpret_cast<const char*>(scanner_->buffer)};
}

}  // namespace kvorum::dns

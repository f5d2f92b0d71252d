#include "frontend/dns/record_lines.h"

#include <arpa/inet.h>

#include <algorithm>
#include <utility>

#include "base/file_text.h"
#include "base/parse_number.h"
#include "frontend/dns/knot.h"
#include "frontend/dns/records.h"

namespace kvorum::dns {

namespace {

constexpr size_t kEntryBytesMax = 32'000;
constexpr size_t kRecordsPerValueMax = 65'535;
constexpr std::string_view kTtlWord = "ttl=";

bool is_text_type(uint16_t type) {
  return type == KNOT_RRTYPE_TXT || type == KNOT_RRTYPE_SPF;
}

// Empty unless the line is only an address. That is the usual case, and needs no scanner.
std::string address_data(uint16_t type, std::string_view text) {
  const bool v4 = type == KNOT_RRTYPE_A;
  if ((!v4 && type != KNOT_RRTYPE_AAAA) || text.find('\0') != std::string_view::npos) return {};
  std::string data(v4 ? sizeof(in_addr) : sizeof(in6_addr), '\0');
  if (inet_pton(v4 ? AF_INET : AF_INET6, std::string(text).c_str(), data.data()) != 1) return {};
  return data;
}

// Whether quoted text follows, perhaps after a parenthesis and comments.
bool begins_with_quote(std::string_view text) {
  constexpr int kLinesMax = 16;
  for (int lines = 0; !text.empty() && lines < kLinesMax; ++lines) {
    const std::string_view line = take_line(text);
    const size_t first = line.find_first_not_of(" \t\r(");
    if (first != std::string_view::npos && line[first] != ';') return line[first] == '"';
  }
  return false;
}

}  // namespace

ParsedRecords RecordLines::parse(const std::string& owner, uint16_t type, std::string_view origin,
                                 std::string_view value) {
  ParsedRecords parsed;
  for (std::string_view rest = without_byte_order_mark(value); !rest.empty();) {
    if (parsed.records.size() == kRecordsPerValueMax) {
      return {{}, fmt::format("has more than {} records", kRecordsPerValueMax)};
    }
    const std::string_view before = value.substr(0, value.size() - rest.size());
    Result<std::optional<Record>> record = take_entry(type, origin, rest);
    if (record && *record) parsed.records.emplace_back(std::move(**record)).owner = owner;
    if (record || !parsed.problem.empty()) continue;
    size_t line = 1;
    for (auto text = without_byte_order_mark(before); !text.empty(); take_line(text)) ++line;
    parsed.problem = fmt::format("has no valid {} record in line {}: {}", name_of_type(type), line,
                                 record.error().message);
  }
  return parsed;
}

Result<std::optional<Record>> RecordLines::take_entry(uint16_t type, std::string_view origin,
                                                      std::string_view& value) {
  const bool is_plain_text = is_text_type(type) && !begins_with_quote(value);
  const std::string_view line = without_blanks(take_line(value));
  if (line.size() > kEntryBytesMax) return fail("it is longer than {} bytes", kEntryBytesMax);
  if (line.empty()) return std::nullopt;
  std::string data = is_plain_text ? text_data(line) : address_data(type, line);
  if (!data.empty()) return Record{{}, type, std::move(data)};
  const std::string at = origin.empty() ? std::string() : name_text(origin);
  EntryLines entry;
  for (entry.add(line, at); entry.is_open() && !value.empty();) entry.add(take_line(value), at);
  if (entry.is_open()) return fail("a parenthesis is not closed");
  if (entry.has_at() && origin.empty()) return fail("@ needs its zone in dns.zones");
  return parse_entry(type, entry.text());
}

Result<std::optional<Record>> RecordLines::parse_entry(uint16_t type, std::string_view entry) {
  if (without_blanks(entry).empty()) return std::nullopt;
  if (entry.size() > kEntryBytesMax) return fail("it is longer than {} bytes", kEntryBytesMax);
  const std::vector<std::string_view> words = words_of_entry(entry);
  if (words.size() > 1 && words.back().starts_with(kTtlWord)) {
    std::string_view seconds = words.back().substr(kTtlWord.size());
    const bool quoted = seconds.size() > 1 && seconds.starts_with('"') && seconds.ends_with('"');
    if (quoted) seconds = seconds.substr(1, seconds.size() - 2);
    // If the record is incomplete without the word, as in `0 issue ttl=1`, the word is data.
    Result<std::string> data = parse_data(type, {entry.data(), words.back().data()});
    if (data && (quoted || !is_text_type(type))) {
      const auto ttl = parse_number<uint32_t>(seconds);
      if (!ttl || *ttl > kTtlMax) return fail("ttl must be 0 to {} seconds", kTtlMax);
      return Record{{}, type, std::move(*data), *ttl};
    }
  }
  Result<std::string> data = parse_data(type, entry);
  if (!data) return tl::unexpected(data.error());
  return Record{{}, type, std::move(*data)};
}

Result<std::string> RecordLines::parse_data(uint16_t type, std::string_view text) {
  if (text.ends_with('\n')) text.remove_suffix(1);
  Result<std::string> data = scanner_.data_of(fmt::format(". TYPE{} {}\n", type, text));
  if (!data) return data;
  const bool is_generic = without_blanks(text).starts_with("\\#");
  if (!make_canonical(type, *data) || (is_generic && !data_text(type, *data))) {
    return fail("its data do not fit its type");
  }
  return data;
}

Result<std::string> RecordLines::line_of(uint16_t type, std::optional<uint32_t> ttl,
                                         std::string data) {
  if (name_of_type(type).empty()) return fail("a zone cannot hold records of type {}", type);
  const auto text = make_canonical(type, data) ? data_text(type, data) : std::nullopt;
  if (!text) return fail("the record's data do not fit its type");
  std::string suffix;
  if (ttl) {
    // RFC 2181 8: a TTL with the highest bit means 0.
    suffix = fmt::format(" {0}{1}{2}{1}", kTtlWord, is_text_type(type) ? "\"" : "",
                         *ttl > kTtlMax ? 0 : *ttl);
  }
  // libknot does not read everything that it prints.
  for (const bool generic : {false, true}) {
    std::string line = (generic ? generic_text(data) : std::string(without_blanks(*text))) + suffix;
    const std::vector<Record> read = parse({}, type, {}, line).records;
    if (read.size() == 1 && read.front().data == data) return line;
  }
  return fail("the record is longer than {} bytes as text", kEntryBytesMax);
}

}  // namespace kvorum::dns

#include "frontend/dns/zone_dialect.h"

#include <strings.h>

#include <algorithm>
#include <utility>

#include "base/parse_number.h"
#include "frontend/dns/knot.h"
#include "frontend/dns/records.h"

namespace kvorum::dns {

namespace {

// A type that libknot does not know. `like` has the same notation and layout, if any type has.
struct ForeignType {
  std::string_view name;
  uint16_t type;
  std::string_view like{};
};
constexpr ForeignType kForeignTypes[] = {{"MD", 3, "PTR"},
                                         {"MF", 4, "PTR"},
                                         {"MB", 7, "PTR"},
                                         {"MG", 8, "PTR"},
                                         {"MR", 9, "PTR"},
                                         {"WKS", 11},
                                         {"X25", 19, "TXT"},
                                         {"ISDN", 20, "TXT"},
                                         {"NSAP", 22},
                                         {"NSAP-PTR", 23, "PTR"},
                                         {"SIG", 24, "RRSIG"},
                                         {"PX", 26},
                                         {"GPOS", 27, "TXT"},
                                         {"NXT", 30},
                                         {"EID", 31},
                                         {"NIMLOC", 32},
                                         {"ATMA", 34},
                                         {"A6", 38},
                                         {"SINK", 40},
                                         {"HIP", 55},
                                         {"NINFO", 56, "TXT"},
                                         {"RKEY", 57, "DNSKEY"},
                                         {"TALINK", 58, "RP"},
                                         {"DSYNC", 66},
                                         {"HHIT", 67, "DHCID"},
                                         {"BRID", 68, "DHCID"},
                                         {"UINFO", 100},
                                         {"UID", 101},
                                         {"GID", 102},
                                         {"UNSPEC", 103},
                                         {"AVC", 258, "TXT"},
                                         {"DOA", 259},
                                         {"AMTRELAY", 260},
                                         {"RESINFO", 261, "TXT"},
                                         {"WALLET", 262, "TXT"},
                                         {"TA", 32768, "DS"},
                                         {"DLV", 32769, "DS"}};

// A letter for each word of the data. The last letter also applies to all further words.
//   n name   s string   t type   d digest type   p parameter   b part of one binary field   - other
struct Notation {
  std::string_view type;
  std::string_view fields;
};
constexpr Notation kNotations[] = {
    {"NS", "n"},         {"CNAME", "n"},        {"PTR", "n"},           {"DNAME", "n"},
    {"MINFO", "n"},      {"RP", "n"},           {"SOA", "nn-"},         {"MX", "-n"},
    {"AFSDB", "-n"},     {"RT", "-n"},          {"KX", "-n"},           {"LP", "-n"},
    {"SRV", "---n"},     {"NAPTR", "--sssn"},   {"SVCB", "-np"},        {"HTTPS", "-np"},
    {"TXT", "s"},        {"SPF", "s"},          {"HINFO", "s"},         {"CAA", "-s"},
    {"URI", "--s"},      {"DS", "--db"},        {"CDS", "--db"},        {"SSHFP", "--b"},
    {"TLSA", "---b"},    {"SMIMEA", "---b"},    {"KEY", "---b"},        {"DNSKEY", "---b"},
    {"CDNSKEY", "---b"}, {"CERT", "---b"},      {"ZONEMD", "---b"},     {"DHCID", "b"},
    {"OPENPGPKEY", "b"}, {"IPSECKEY", "----b"}, {"RRSIG", "t------nb"}, {"NSEC", "nt"},
    {"NSEC3", "-----t"}, {"CSYNC", "--t"}};

constexpr std::pair<std::string_view, std::string_view> kMnemonics[] = {
    {"SHA-1", "1"},   {"SHA1", "1"},   {"SHA-256", "2"},    {"SHA256", "2"},  {"GOST", "3"},
    {"SHA-384", "4"}, {"SHA384", "4"}, {"dohpath", "key7"}, {"ohttp", "key8"}};

std::string_view fields_of(std::string_view type, std::span<const std::string_view> words) {
  if (type == "IPSECKEY" && words.size() > 1 && words[1] == "3") return "---nb";
  const auto* found = std::ranges::find(kNotations, type, &Notation::type);
  return found == std::end(kNotations) ? "-" : found->fields;
}

// Separates strings that touch, as in "a""b", and escapes the bytes that are not printable.
std::string strict_strings(std::string_view word) {
  std::string text;
  bool quoted = false;
  for (size_t at = 0; at < word.size(); ++at) {
    const bool escaped = word[at] == '\\' && at + 1 < word.size();
    if (escaped) ++at;
    const auto byte = static_cast<uint8_t>(word[at]);
    if (byte < ' ' || byte > '~') {
      text += fmt::format("\\{:03}", byte);
    } else if (byte == '"' && !escaped) {
      text += quoted ? "\" " : " \"";
      quoted = !quoted;
    } else {
      text.append(escaped ? "\\" : "").push_back(word[at]);
    }
  }
  return text;
}

Result<std::string> strict_word(char field, std::string_view word, std::string_view origin) {
  if (field == 'n') return read_zone_name(word, origin).map(name_text);
  if (field == 's') return strict_strings(word);
  if (field == 't') {
    if (const auto type = read_zone_type(word)) return fmt::format("TYPE{}", *type);
  } else if (field == 'd' || field == 'p') {
    for (const auto& [name, number] : kMnemonics) {
      if (!is_keyword(word.substr(0, word.find('=')), name)) continue;
      return fmt::format("{}{}", number, word.substr(name.size()));
    }
  }
  return std::string(word);
}

bool ends_with_root(std::string_view name) {
  if (!name.ends_with('.')) return false;
  name.remove_suffix(1);
  const size_t backslashes = name.size() - (name.find_last_not_of('\\') + 1);
  return backslashes % 2 == 0;
}

}  // namespace

bool is_keyword(std::string_view word, std::string_view keyword) {
  return word.size() == keyword.size() &&
         strncasecmp(word.data(), keyword.data(), word.size()) == 0;
}

std::string_view unquoted(std::string_view word) {
  const bool quoted = word.size() > 1 && word.starts_with('"') && word.ends_with('"');
  return quoted ? word.substr(1, word.size() - 2) : word;
}

Result<std::string> read_zone_name(std::string_view word, std::string_view origin) {
  word = unquoted(word);
  std::string name = wire_name(word == "@" ? "." : word);
  if (name.empty()) return fail("a name has an empty or too long label, or an invalid escape");
  if (ends_with_root(word)) return name;
  if (origin.empty()) {
    return fail("the file does not say which zone its relative names belong to; add --origin");
  }
  name.replace(name.size() - 1, 1, origin);
  if (name.size() > KNOT_DNAME_MAXLEN) return fail("a name is too long");
  return name;
}

std::optional<uint32_t> read_zone_seconds(std::string_view word) {
  constexpr std::string_view kUnits = "sSmMhHdDwW";
  constexpr uint64_t kUnitSeconds[] = {1, 60, 3600, 86'400, 604'800};
  uint64_t seconds = 0;
  do {
    const size_t end = std::min(word.find_first_of(kUnits), word.size());
    const auto count = parse_number<uint32_t>(word.substr(0, end));
    if (!count) return std::nullopt;
    seconds += *count * (end == word.size() ? 1 : kUnitSeconds[kUnits.find(word[end]) / 2]);
    if (seconds > UINT32_MAX) return std::nullopt;
    word.remove_prefix(std::min(end + 1, word.size()));
  } while (!word.empty());
  return static_cast<uint32_t>(seconds);
}

std::optional<uint16_t> read_zone_type(std::string_view word) {
  if (const auto type = type_named(word)) return type;
  for (const ForeignType& foreign : kForeignTypes) {
    if (is_keyword(word, foreign.name)) return foreign.type;
  }
  return std::nullopt;
}

Result<std::optional<std::string>> read_zone_data(ZoneScanner& scanner, uint16_t type,
                                                  std::span<const std::string_view> words,
                                                  std::string_view origin) {
  const bool is_generic = !words.empty() && words.front() == "\\#";
  const auto* foreign = std::ranges::find(kForeignTypes, type, &ForeignType::type);
  std::string read_as = is_generic ? fmt::format("TYPE{}", type) : name_of_type(type);
  if (!is_generic && foreign != std::end(kForeignTypes)) read_as = foreign->like;
  if (read_as.empty()) return std::nullopt;
  const std::string_view fields = is_generic ? "--b" : fields_of(read_as, words);
  std::string entry = ". " + read_as;
  for (size_t i = 0; i < words.size(); ++i) {
    const char field = fields[std::min(i, fields.size() - 1)];
    const Result<std::string> word = strict_word(field, words[i], origin);
    if (!word) return tl::unexpected(word.error());
    entry.append(field == 'b' && i >= fields.size() ? "" : " ").append(*word);
  }
  Result<std::string> data = scanner.data_of(entry + '\n');
  if (!data) return tl::unexpected(data.error());
  return std::optional(std::move(*data));
}

}  // namespace kvorum::dns

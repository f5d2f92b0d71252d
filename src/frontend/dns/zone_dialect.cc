#include "frontend/dns/zone_dialect.h"

#include <strings.h>

#include <algorithm>
#include <utility>

#include "base/parse_number.h"
#include "frontend/dns/knot.h"
#include "frontend/dns/records.h"
#include "frontend/dns/zone_rare_types.h"

namespace kvorum::dns {

namespace {

// A letter for each word of the data. The last letter also applies to all further words.
//   n name   s string   t type   d algorithm or digest   p parameter   f decimal fraction
//   g groups of hexadecimal digits   b part of one binary field   - other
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
    {"URI", "--s"},      {"DS", "-ddb"},        {"CDS", "-ddb"},        {"SSHFP", "--b"},
    {"TLSA", "---b"},    {"SMIMEA", "---b"},    {"KEY", "--db"},        {"DNSKEY", "--db"},
    {"CDNSKEY", "--db"}, {"CERT", "--db"},      {"ZONEMD", "---b"},     {"DHCID", "b"},
    {"OPENPGPKEY", "b"}, {"IPSECKEY", "----b"}, {"RRSIG", "td-----nb"}, {"NSEC", "nt"},
    {"NSEC3", "-----t"}, {"CSYNC", "--t"},      {"LOC", "f"},           {"NID", "-g"},
    {"L64", "-g"},       {"EUI48", "g"},        {"EUI64", "g"}};

constexpr std::pair<std::string_view, std::string_view> kMnemonics[] = {
    {"SHA-1", "1"},        {"SHA1", "1"},     {"SHA-256", "2"},   {"SHA256", "2"},
    {"GOST", "3"},         {"SHA-384", "4"},  {"SHA384", "4"},    {"NSEC3DSA", "6"},
    {"NSEC3RSASHA1", "7"}, {"ECCGOST", "12"}, {"ECDSA256", "13"}, {"ECDSA384", "14"},
    {"dohpath", "key7"},   {"ohttp", "key8"}};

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
      text.append(escaped && byte != '#' ? "\\" : "").push_back(word[at]);
    }
  }
  return text;
}

template <class Convert>
std::string with_each_part(std::string_view word, char separator, Convert convert) {
  std::string text;
  for (size_t end = 0; (end = word.find(separator)) != std::string_view::npos;) {
    text.append(convert(word.substr(0, end))).push_back(separator);
    word.remove_prefix(end + 1);
  }
  return text + convert(word);
}

std::string without_mnemonic(std::string_view word) {
  constexpr std::string_view kMandatory = "mandatory=";
  const auto number_of = [](std::string_view text) {
    for (const auto& [name, number] : kMnemonics) {
      if (is_keyword(text, name)) return std::string(number);
    }
    return std::string(text);
  };
  if (word.starts_with(kMandatory)) {
    return std::string(kMandatory) +
           with_each_part(unquoted(word.substr(kMandatory.size())), ',', number_of);
  }
  const std::string_view name = word.substr(0, word.find('='));
  return number_of(name).append(word.substr(name.size()));
}

// With digits on both sides of the point, and no plus sign.
std::string strict_fraction(std::string_view word) {
  std::string text(word.substr(word.starts_with('+') ? 1 : 0));
  const size_t point = text.find('.');
  if (point == std::string::npos) return text;
  if (text.ends_with('.') || text.ends_with(".m")) text.insert(point + 1, "0");
  if (point == 0 || text.starts_with("-.")) text.insert(point, "0");
  return text;
}

std::string padded_groups(std::string_view word) {
  const bool has_bytes = word.find('-') != std::string_view::npos;
  return with_each_part(word, has_bytes ? '-' : ':', [&](std::string_view group) {
    return group.empty() ? std::string() : fmt::format("{:0>{}}", group, has_bytes ? 2 : 4);
  });
}

Result<std::string> strict_word(char field, std::string_view word, std::string_view origin) {
  if (field == 'n') return read_zone_name(word, origin).map(name_text);
  if (field == 's') return strict_strings(word);
  if (field == 't') {
    if (const auto type = read_zone_type(word)) return fmt::format("TYPE{}", *type);
  }
  if (field == 'd' || field == 'p') return without_mnemonic(word);
  if (field == 'f') return strict_fraction(word);
  if (field == 'g') return padded_groups(word);
  return std::string(word);
}

}  // namespace

bool ends_with_escape(std::string_view text) {
  const size_t backslashes = text.size() - (text.find_last_not_of('\\') + 1);
  return backslashes % 2 == 1;
}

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
  if (word.ends_with('.') && !ends_with_escape(word.substr(0, word.size() - 1))) return name;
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
  for (const RareType& rare : rare_types()) {
    if (is_keyword(word, rare.name)) return rare.type;
  }
  return std::nullopt;
}

Result<std::string> read_zone_data(ZoneScanner& scanner, uint16_t type,
                                   std::span<const std::string_view> words,
                                   std::string_view origin) {
  const bool is_generic = words.size() > 1 && words.front() == "\\#";
  for (const RareType& rare : rare_types()) {
    if (rare.type == type && !is_generic) return read_rare_data(scanner, rare, words, origin);
  }
  const std::string read_as = is_generic ? fmt::format("TYPE{}", type) : name_of_type(type);
  const std::string_view fields = is_generic ? "--b" : fields_of(read_as, words);
  std::string entry = ". " + read_as;
  for (size_t i = 0; i < words.size(); ++i) {
    const char field = fields[std::min(i, fields.size() - 1)];
    const Result<std::string> word = strict_word(field, words[i], origin);
    if (!word) return tl::unexpected(word.error());
    entry.append(field == 'b' && i >= fields.size() ? "" : " ").append(*word);
  }
  return scanner.data_of(entry + '\n');
}

}  // namespace kvorum::dns

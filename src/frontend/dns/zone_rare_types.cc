#include "frontend/dns/zone_rare_types.h"

#include <netdb.h>

#include <algorithm>
#include <cctype>
#include <utility>

#include "base/letter_case.h"
#include "base/parse_number.h"
#include "frontend/dns/knot.h"
#include "frontend/dns/records.h"
#include "frontend/dns/zone_dialect.h"

namespace kvorum::dns {

namespace {

// One word:   1, 2, 4 a number of that many bytes   n name   s string   t type   y DSYNC's scheme
// The rest:   B base64   H hexadecimal   S strings   D, K, G as in DS, DNSKEY and RRSIG
// The other letters belong to one type each.
constexpr RareType kRareTypes[] = {
    {"MD", 3, "n"},          {"MF", 4, "n"},        {"MB", 7, "n"},       {"MG", 8, "n"},
    {"MR", 9, "n"},          {"WKS", 11, "W"},      {"X25", 19, "s"},     {"ISDN", 20, "S"},
    {"NSAP", 22, "H"},       {"NSAP-PTR", 23, "n"}, {"SIG", 24, "G"},     {"PX", 26, "2nn"},
    {"GPOS", 27, "sss"},     {"NXT", 30, "nT"},     {"EID", 31, "H"},     {"NIMLOC", 32, "H"},
    {"ATMA", 34, "M"},       {"A6", 38, "A"},       {"SINK", 40, "111B"}, {"HIP", 55, "I"},
    {"NINFO", 56, "S"},      {"RKEY", 57, "K"},     {"TALINK", 58, "nn"}, {"DSYNC", 66, "ty2n"},
    {"HHIT", 67, "B"},       {"BRID", 68, "B"},     {"UINFO", 100, ""},   {"UID", 101, ""},
    {"GID", 102, ""},        {"UNSPEC", 103, ""},   {"AVC", 258, "S"},    {"DOA", 259, "441sB"},
    {"AMTRELAY", 260, "1R"}, {"RESINFO", 261, "S"}, {"WALLET", 262, "S"}, {"TA", 32768, "D"},
    {"DLV", 32769, "D"}};

std::string wire_u8(size_t number) {
  return {static_cast<char>(number)};
}

void set_bit(std::string& bits, size_t number) {
  bits.resize(std::max(bits.size(), number / 8 + 1));
  bits[number / 8] = static_cast<char>(bits[number / 8] | (0x80 >> (number % 8)));
}

// Each function takes words and returns their bytes. After a failure, these have no meaning.
class RareFields {
 public:
  using Words = std::span<const std::string_view>;

  RareFields(ZoneScanner& scanner, Words words, std::string_view origin)
      : scanner_(scanner), words_(words), origin_(origin) {}

  Result<std::string> read(std::string_view fields) {
    std::string data;
    for (const char letter : fields) data += field(letter);
    expect(!fields.empty() && words_.empty() && data.size() <= UINT16_MAX);
    return status_.map([&] { return std::move(data); });
  }

 private:
  std::string field(char letter) {
    switch (letter) {
      case '1':
        return wire_u8(number(UINT8_MAX));
      case '2':
        return wire_u16(static_cast<uint16_t>(number(UINT16_MAX)));
      case '4':
        return wire_u32(number(UINT32_MAX));
      case 'n':
        return as_in(KNOT_RRTYPE_PTR, one());
      case 's':
        return as_in(KNOT_RRTYPE_TXT, one());
      case 't':
        return wire_u16(type());
      case 'y':
        return wire_u8(skip("NOTIFY") ? 1 : number(UINT8_MAX));
      case 'B':
        return words_.empty() || skip("-") ? "" : as_in(KNOT_RRTYPE_DHCID, rest());
      case 'H':
        return hexadecimal(rest());
      case 'S':
        return as_in(KNOT_RRTYPE_TXT, rest());
      case 'D':
        return as_in(KNOT_RRTYPE_DS, rest());
      case 'K':
        return as_in(KNOT_RRTYPE_DNSKEY, rest());
      case 'G':
        return as_in(KNOT_RRTYPE_RRSIG, rest());
      case 'A':
        return partial_address();
      case 'I':
        return host_identity();
      case 'M':
        return atm_address();
      case 'R':
        return relay();
      case 'T':
        return type_bits();
      default:
        return known_services();
    }
  }

  void expect(bool valid) {
    if (!valid && status_) status_ = fail("the record's data do not fit its type");
  }

  Words rest() { return std::exchange(words_, {}); }

  Words one() {
    static constexpr std::string_view kMissing[] = {"-"};
    expect(!words_.empty());
    return words_.empty() ? Words(kMissing) : std::exchange(words_, words_.subspan(1)).first(1);
  }

  bool skip(std::string_view keyword) {
    if (words_.empty() || !is_keyword(words_.front(), keyword)) return false;
    one();
    return true;
  }

  uint32_t number(uint32_t most) {
    const auto read = parse_number<uint32_t>(one().front());
    expect(read && *read <= most);
    return std::min(read.value_or(0), most);
  }

  uint16_t type() {
    const std::string_view word = one().front();
    const uint16_t read = read_zone_type(word).value_or(parse_number<uint16_t>(word).value_or(0));
    expect(read != 0);
    return read;
  }

  std::string as_in(uint16_t known_type, Words words) {
    const Result<std::string> data = read_zone_data(scanner_, known_type, words, origin_);
    if (!data && status_) status_ = tl::unexpected(data.error());
    return data.value_or("");
  }

  std::string hexadecimal(Words words) {
    std::string digits = fmt::format("{}", fmt::join(words, ""));
    std::erase(digits, '.');
    if (is_keyword(digits.substr(0, 2), "0x")) digits.erase(0, 2);
    expect(!digits.empty());
    const std::string size = std::to_string(digits.size() / 2);
    const std::string_view generic[] = {"\\#", size, digits};
    return as_in(KNOT_RRTYPE_NULL, generic);
  }

  // RFC 2874 3.1
  std::string partial_address() {
    const uint32_t prefix_bits = number(128);
    std::string suffix = prefix_bits < 128 ? as_in(KNOT_RRTYPE_AAAA, one()) : "";
    suffix.erase(0, prefix_bits / 8);
    if (!suffix.empty()) suffix[0] = static_cast<char>(suffix[0] & (0xff >> (prefix_bits % 8)));
    return wire_u8(prefix_bits) + suffix + (prefix_bits > 0 ? field('n') : "");
  }

  // RFC 8005 5
  std::string host_identity() {
    const std::string algorithm = field('1');
    const std::string tag = hexadecimal(one());
    const std::string key = as_in(KNOT_RRTYPE_DHCID, one());
    expect(tag.size() <= UINT8_MAX);
    std::string data =
        wire_u8(tag.size()) + algorithm + wire_u16(static_cast<uint16_t>(key.size())) + tag + key;
    while (status_ && !words_.empty()) data += field('n');
    return data;
  }

  std::string atm_address() {
    const Words word = one();
    if (!word.front().starts_with('+')) return wire_u8(0) + hexadecimal(word);
    std::string digits(word.front().substr(1));
    std::erase(digits, '.');
    expect(!digits.empty() && digits.find_first_not_of("0123456789") == std::string::npos);
    return wire_u8(1) + digits;
  }

  // RFC 8777 4.2
  std::string relay() {
    constexpr uint16_t kForms[] = {KNOT_RRTYPE_A, KNOT_RRTYPE_AAAA, KNOT_RRTYPE_PTR};
    const uint32_t discovery = number(1);
    const uint32_t form = number(3);
    if (form == 0) skip(".");
    return wire_u8(discovery << 7 | form) + (form == 0 ? "" : as_in(kForms[form - 1], one()));
  }

  // RFC 2535 5.2
  std::string type_bits() {
    std::string bits;
    while (!words_.empty()) set_bit(bits, type());
    expect(bits.size() <= 16);
    return bits;
  }

  // RFC 1035 3.4.2
  std::string known_services() {
    const std::string address = as_in(KNOT_RRTYPE_A, one());
    const uint32_t protocol = skip("tcp") ? 6 : skip("udp") ? 17 : number(UINT8_MAX);
    std::string bits;
    while (status_ && !words_.empty()) {
      const std::string name = lower_case(one().front());
      std::optional<uint16_t> port = parse_number<uint16_t>(name);
      if (const servent* service = port ? nullptr : getservbyname(name.c_str(), nullptr)) {
        port = ntohs(static_cast<uint16_t>(service->s_port));
      }
      if (!port) status_ = fail("/etc/services lacks a service of this record; write its port");
      set_bit(bits, port.value_or(0));
    }
    return address + wire_u8(protocol) + bits;
  }

  ZoneScanner& scanner_;
  Words words_;
  const std::string_view origin_;
  Status status_;
};

}  // namespace

std::span<const RareType> rare_types() {
  return kRareTypes;
}

Result<std::string> read_rare_data(ZoneScanner& scanner, const RareType& type,
                                   std::span<const std::string_view> words,
                                   std::string_view origin) {
  return RareFields(scanner, words, origin).read(type.fields);
}

}  // namespace kvorum::dns

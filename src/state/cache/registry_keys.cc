#include "state/cache/registry_keys.h"

#include <algorithm>
#include <array>

#include "base/letter_case.h"
#include "base/own_keys.h"
#include "state/collection/elements.h"
#include "state/database.h"
#include "state/keyspace.h"

namespace kvorum::command {
namespace {

constexpr size_t kNowhere = std::string_view::npos;
constexpr size_t kRegisteredBytesMax = 16 << 10;
constexpr uint64_t kJudgedElementsMax = 8;
constexpr std::string_view kAddressDigits = "0123456789";
constexpr std::string_view kHostCharacters = "abcdefghijklmnopqrstuvwxyz0123456789-_.";
constexpr std::string_view kAroundAddress = " \t\r\n\"\xef\xbb\xbf";  // with a byte order mark

// Those of the catalog, and those of Consul's KV entries and sessions.
constexpr std::array<std::string_view, 7> kRegistryFolders{
    kNodesFolder, kHealthFolder, "kv/", "session/", "lease/", "held/", "delay/"};
constexpr std::array<std::string_view, 4> kHostProperties{"\"host\"", "\"address\"", "\"addr\"",
                                                          "\"ip\""};
constexpr std::string_view kDnsRecordTypes =
    " a aaaa afsdb apl caa cdnskey cds cert cname csync dhcid dname dnskey ds eui48 eui64 hinfo "
    "https ipseckey key kx l32 l64 loc lp minfo mx naptr nid ns nsec nsec3 nsec3param null "
    "openpgpkey ptr rp rrsig rt sig smimea soa spf srv sshfp svcb tlsa txt uri zonemd ";

bool consists_of(std::string_view text, std::string_view characters) {
  return !text.empty() && text.find_first_not_of(characters) == kNowhere;
}

std::string_view without_leading(std::string_view text, std::string_view characters) {
  return text.substr(std::min(text.find_first_not_of(characters), text.size()));
}

// As in example.com/A or example.com/TYPE731, in any letter case.
bool names_dns_record(std::string_view name) {
  const size_t slash = name.rfind('/');
  if (slash == kNowhere) return false;
  const std::string type = lower_case(name.substr(slash + 1));
  if (type.starts_with("type")) return consists_of(type.substr(4), kAddressDigits);
  return kDnsRecordTypes.find(' ' + type + ' ') != kNowhere;
}

// An IP address, a URL, or a host name with a port or a dot. `text` is in lower case.
bool resembles_address(std::string_view text) {
  if (const size_t mark = text.find("://"); mark != kNowhere) {
    return consists_of(text.substr(0, mark), "abcdefghijklmnopqrstuvwxyz0123456789+-.:");
  }
  text = text.substr(0, text.find_first_of("/%"));
  if (consists_of(text, "0123456789abcdef:.[]") &&
      (text.find("::") != kNowhere || std::ranges::count(text, ':') >= 6)) {
    return true;
  }
  const size_t colon = text.find(':');
  const std::string_view host = text.substr(0, colon);
  if (!consists_of(host, kHostCharacters)) return false;
  if (colon != kNowhere && !consists_of(text.substr(colon + 1), kAddressDigits)) return false;
  const auto dots = std::ranges::count(host, '.');
  return consists_of(host, "0123456789.") ? dots == 3 : dots > 0 || colon != kNowhere;
}

// `text` is in lower case.
bool resembles_json_with_host(std::string_view text) {
  if (text.find("\"consul\"") != kNowhere) return true;  // such as the cluster's own keys
  return std::ranges::any_of(kHostProperties, [text](std::string_view property) {
    for (size_t at = text.find(property); at != kNowhere; at = text.find(property, at + 1)) {
      std::string_view value = without_leading(text.substr(at + property.size()), " \t\r\n:");
      if (!value.starts_with('"')) continue;
      value = without_leading(value.substr(1, value.find('"', 1) - 1), " ");
      value = value.substr(0, value.find_last_not_of(' ') + 1);
      if (consists_of(value, kHostCharacters) || resembles_address(value)) return true;
    }
    return false;
  });
}

// True for all that client::parse_endpoint() accepts, which may change without a feature level.
bool resembles_instance(std::string_view value) {
  if (value.size() > kRegisteredBytesMax) return false;
  value = without_leading(value, kAroundAddress);
  const std::string text = lower_case(value.substr(0, value.find_last_not_of(kAroundAddress) + 1));
  return text.starts_with('{') ? resembles_json_with_host(text) : resembles_address(text);
}

// One mistake does not expose a service, and one address does not reserve a cached row.
bool has_mostly_instances(Keyspace& keys, const storage::Record& record) {
  const bool is_hash = record.header.type == storage::ValueType::kHash;
  uint64_t judged = 0;
  uint64_t instances = 0;
  Elements(keys, record.value).for_each([&](std::string_view member, std::string_view value) {
    ByteReader field(value);
    if (is_hash) field.varint();  // the deadline
    if (resembles_instance(is_hash ? field.rest() : member)) ++instances;
    return ++judged < kJudgedElementsMax;
  });
  return 2 * instances >= judged;
}

bool holds_instances(Keyspace& keys, std::string_view key) {
  using storage::ValueType;
  const std::optional<storage::Record> record = keys.keys().stored(joined_qualified(0, key));
  if (!record) return false;
  const ValueType type = record->header.type;
  if (type == ValueType::kHash || type == ValueType::kSet) {
    return has_mostly_instances(keys, *record);
  }
  if (type == storage::kChunkedString) {
    return StringHead::decode(record->value).size <= kRegisteredBytesMax &&
           resembles_instance(keys.keys().whole(*record).value);
  }
  return type == ValueType::kString && resembles_instance(record->value);
}

}  // namespace

bool is_registry_key(Keyspace& keys, const CacheRules& rules, uint32_t database,
                     std::string_view key, std::span<const std::string_view> coming) {
  if (database != 0) return false;
  const bool goes_by_form = keys.feature_level().has_redis_sizes();
  return std::ranges::any_of(rules.registry_prefixes, [&](std::string_view prefix) {
    if (!goes_by_form) return key.starts_with(prefix);
    if (prefix.ends_with('*')) return key.starts_with(prefix.substr(0, prefix.size() - 1));
    if (!key.starts_with(prefix)) return false;
    const std::string_view name = key.substr(prefix.size());
    const auto is_in = [name](std::string_view folder) { return name.starts_with(folder); };
    return std::ranges::any_of(kRegistryFolders, is_in) || names_dns_record(name) ||
           std::ranges::any_of(coming, resembles_instance) || holds_instances(keys, key);
  });
}

}  // namespace kvorum::command

#include "rdb/codec.h"

#include "base/bytes.h"
#include "rdb/crc64.h"
#include "rdb/packed_numbers.h"
#include "rdb/types.h"

namespace kvorum::rdb {
namespace {

constexpr size_t kVersionBytes = 2;
constexpr size_t kFooterBytes = kVersionBytes + kChecksumBytes;

// An empty string is a value, but an empty collection is not.
template <class Collection>
std::optional<Value> unless_empty(Collection&& value, bool empty) {
  return empty ? std::nullopt : std::optional<Value>(std::forward<Collection>(value));
}

std::optional<Value> read_value(Type type, Reader& reader) {
  switch (type) {
    case Type::kString:
      return reader.string();
    case Type::kList:
    case Type::kListZiplist:
    case Type::kListOfZiplists:
    case Type::kListOfNodes: {
      List list = read_list(type, reader);
      return unless_empty(std::move(list), list.elements.empty());
    }
    case Type::kSet:
    case Type::kSetIntset:
    case Type::kSetListpack: {
      Set set = read_set(type, reader);
      return unless_empty(std::move(set), set.members.empty());
    }
    case Type::kHash:
    case Type::kHashZipmap:
    case Type::kHashZiplist:
    case Type::kHashListpack:
    case Type::kValkeyExpiringHash:
    case Type::kExpiringHash:
    case Type::kExpiringHashListpack: {
      Hash hash = read_hash(type, reader);
      return unless_empty(std::move(hash), hash.fields.empty());
    }
    case Type::kSortedSetText:
    case Type::kSortedSet:
    case Type::kSortedSetZiplist:
    case Type::kSortedSetListpack: {
      SortedSet set = read_sorted_set(type, reader);
      return unless_empty(std::move(set), set.members.empty());
    }
    case Type::kStream1:
    case Type::kStream2:
    case Type::kStream3:
    case Type::kStream4:
    case Type::kStream5:
      return read_stream(type, reader);
    case Type::kModule:
    case Type::kArray:
      break;
  }
  return std::nullopt;
}

uint16_t version_of(std::string_view payload) {
  ByteReader footer(payload.substr(payload.size() - kFooterBytes));
  return static_cast<uint16_t>(read_signed(footer, kVersionBytes));
}

bool is_accepted(uint16_t version, Versions versions) {
  if (versions == Versions::kUpToRedis7) return version <= kRedis7Version;
  return version <= kRedis8Version || version == kValkeyVersion;
}

// Redis and Valkey number their newer types independently.
bool exists_in(uint16_t version, Type type) {
  if (version >= kValkeyVersion) return type <= Type::kValkeyExpiringHash;
  return type != Type::kValkeyExpiringHash && (type < Type::kStream4 || version > kRedis7Version);
}

bool has_footer(std::string_view payload, Versions versions) {
  if (payload.size() < kFooterBytes) return false;
  const std::string_view checked = payload.substr(0, payload.size() - kChecksumBytes);
  return is_accepted(version_of(payload), versions) &&
         get_u64_le(payload.data() + checked.size()) == crc64(checked);
}

void write_footer(std::string& payload) {
  write_signed(kWrittenVersion, kVersionBytes, payload);
  write_checksum(crc64(payload), payload);
}

}  // namespace

void write(const String& string, std::string& out) {
  write_type(Type::kString, out);
  write_string(string, out);
}

void write_library(std::string_view source, std::string& out) {
  ByteWriter(out).u8(kFunctionLibrary);
  write_string(source, out);
}

// Nine characters of six bits each, followed by ten bits of version.
std::string module_name(uint64_t id) {
  constexpr std::string_view kAlphabet =
      "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
  std::string name;
  for (int shift = 58; shift >= 10; shift -= 6) name += kAlphabet[id >> shift & 63];
  return name;
}

std::optional<std::string> unsupported_type(std::string_view payload) {
  Reader reader(payload, 0);
  const auto type = static_cast<Type>(reader.u8());
  if (type == Type::kModule) return module_name(reader.length());
  if (type == Type::kArray) return "array";
  return std::nullopt;
}

bool is_intact(std::string_view payload, Versions versions) {
  return payload.size() > kFooterBytes && has_footer(payload, versions);
}

std::optional<Value> decode(std::string_view payload, Versions versions, const Parts* parts) {
  return is_intact(payload, versions) ? decode_unchecked(payload, parts) : std::nullopt;
}

std::optional<Value> decode_unchecked(std::string_view payload, const Parts* parts) {
  if (payload.size() <= kFooterBytes) return std::nullopt;
  if (!exists_in(version_of(payload), static_cast<Type>(payload.front()))) return std::nullopt;
  return decode_body(payload.substr(0, payload.size() - kFooterBytes), parts);
}

std::optional<Value> decode_body(std::string_view body, const Parts* parts) {
  Reader reader(body, memory_bytes_max(body.size()), parts);
  const auto type = static_cast<Type>(reader.u8());
  std::optional<Value> value = read_value(type, reader);
  return reader.done() ? std::move(value) : std::nullopt;
}

std::string encode(const Value& value) {
  // A buffer that doubles would take up to three times as much on its way.
  constexpr size_t kFrameBytes = 16;
  size_t bytes = 4 * kFrameBytes;
  for_each_string(value, [&bytes](std::string_view text) { bytes += text.size() + kFrameBytes; });
  std::string payload;
  payload.reserve(bytes + bytes / 256);
  std::visit([&payload](const auto& typed) { write(typed, payload); }, value);
  write_footer(payload);
  return payload;
}

std::string encode_libraries(const std::vector<std::string>& sources) {
  std::string payload;
  for (const std::string& source : sources) write_library(source, payload);
  write_footer(payload);
  return payload;
}

Result<std::vector<std::string>> decode_libraries(std::string_view payload, Versions versions) {
  if (!has_footer(payload, versions)) return fail("ERR DUMP payload version or checksum are wrong");
  payload.remove_suffix(kFooterBytes);
  Reader reader(payload, memory_bytes_max(payload.size()));
  std::vector<std::string> sources;
  while (!reader.done()) {
    if (reader.u8() != kFunctionLibrary) return fail("ERR given type is not a function");
    sources.push_back(reader.string());
    if (!reader.claim(kElementBytes)) return fail("ERR Failed loading library payload");
  }
  return sources;
}

}  // namespace kvorum::rdb

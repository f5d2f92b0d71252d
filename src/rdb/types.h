// The types of values in the RDB format, and the functions that read and write each of them. A
// reading function reports inconsistent input with Reader::fail(); its result is then meaningless.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "rdb/reader.h"
#include "rdb/value.h"

namespace kvorum::rdb {

enum class Type : uint8_t {
  kString = 0,
  kList = 1,
  kSet = 2,
  kSortedSetText = 3,
  kHash = 4,
  kSortedSet = 5,
  kModule = 7,
  kHashZipmap = 9,
  kListZiplist = 10,
  kSetIntset = 11,
  kSortedSetZiplist = 12,
  kHashZiplist = 13,
  kListOfZiplists = 14,
  kStream1 = 15,
  kHashListpack = 16,
  kSortedSetListpack = 17,
  kListOfNodes = 18,
  kStream2 = 19,
  kSetListpack = 20,
  kStream3 = 21,
  kValkeyExpiringHash = 22,
  kExpiringHash = 24,
  kExpiringHashListpack = 25,
  kStream4 = 26,
  kStream5 = 27,
  kArray = 28,
};

// Redis and Valkey encode the deadlines of fields differently, and neither reads the other's form.
enum class Dialect : uint8_t { kRedis, kValkey };

// What else a record of a file can begin with.
enum Opcode : uint8_t {
  kValkeySlotImport = 243,
  kSlotSizes = 244,
  kFunctionLibrary = 245,
  kModuleAuxiliary = 247,
  kIdleTime = 248,
  kFrequency = 249,
  kAuxiliary = 250,
  kTableSizes = 251,
  kDeadlineMillis = 252,
  kDeadlineSeconds = 253,
  kSelectDatabase = 254,
  kEndOfFile = 255,
};

inline constexpr std::string_view kFileMagic = "REDIS";
inline constexpr std::string_view kValkeyFileMagic = "VALKEY";
inline constexpr uint8_t kWrittenVersion = 10;  // Redis 7.0
inline constexpr uint8_t kRedis7Version = 12;   // Redis 7.4
inline constexpr uint8_t kRedis8Version = 14;   // Redis 8.8
inline constexpr uint8_t kValkeyVersion = 80;   // Valkey 9

// In place of the number of entries that a group has read.
inline constexpr uint64_t kUnknownEntriesRead = UINT64_MAX;

// In place of the deadline of a field in kValkeyExpiringHash.
inline constexpr uint64_t kValkeyNoDeadline = UINT64_MAX;

// For a hash that is written field by field. `earliest` is 0 if no field has a deadline.
constexpr Type hash_type(uint64_t earliest, Dialect dialect = Dialect::kRedis) {
  if (earliest == 0) return Type::kHash;
  return dialect == Dialect::kValkey ? Type::kValkeyExpiringHash : Type::kExpiringHash;
}

// The name in the id with which a module's data begins.
std::string module_name(uint64_t id);

List read_list(Type type, Reader& reader);
Set read_set(Type type, Reader& reader);
Hash read_hash(Type type, Reader& reader);
SortedSet read_sorted_set(Type type, Reader& reader);
Stream read_stream(Type type, Reader& reader);

inline void write_type(Type type, std::string& out) {
  out.push_back(static_cast<char>(type));
}
void write_library(std::string_view source, std::string& out);

// Append the type and the value.
void write(const String& string, std::string& out);
void write(const List& list, std::string& out);
void write(const Set& set, std::string& out);
void write(const Hash& hash, std::string& out);
void write(const SortedSet& sorted_set, std::string& out);
void write(const Stream& stream, std::string& out);

// Redis' default limits for collections that consist of one listpack.
inline constexpr size_t kListpackElementsMax = 128;
inline constexpr size_t kListpackElementBytesMax = 64;
inline constexpr size_t kListpackFieldsMax = 512;  // of a hash
inline constexpr size_t kIntsetMembersMax = 512;

}  // namespace kvorum::rdb

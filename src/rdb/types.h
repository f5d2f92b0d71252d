// The types of values in the RDB format, and the functions that read and write each of them. A
// reading function reports inconsistent input with Reader::fail(); its result is then meaningless.
#pragma once

#include <cstdint>
#include <string>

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
  kExpiringHash = 24,
  kExpiringHashListpack = 25,
};

List read_list(Type type, Reader& reader);
Set read_set(Type type, Reader& reader);
Hash read_hash(Type type, Reader& reader);
SortedSet read_sorted_set(Type type, Reader& reader);
Stream read_stream(Type type, Reader& reader);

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

}  // namespace kvorum::rdb

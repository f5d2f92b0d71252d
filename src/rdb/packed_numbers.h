// Signed little-endian numbers of any whole number of bytes, as in listpacks, ziplists and intsets.
#pragma once

#include <cstdint>
#include <string>

#include "base/bytes.h"

namespace kvorum::rdb {

inline int64_t read_signed(ByteReader& reader, int bytes) {
  uint64_t number = 0;
  for (int i = 0; i < bytes; ++i) number |= static_cast<uint64_t>(reader.u8()) << (8 * i);
  const int unused = 64 - 8 * bytes;
  return static_cast<int64_t>(number << unused) >> unused;
}

inline void write_signed(int64_t number, int bytes, std::string& out) {
  for (int i = 0; i < bytes; ++i) out.push_back(static_cast<char>(number >> (8 * i)));
}

}  // namespace kvorum::rdb

// Listpacks: how Redis packs streams since version 5, and small collections since version 7.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "rdb/reader.h"

namespace kvorum::rdb {

//   listpack = bytes:u32le count:u16le entry* 0xff       `bytes` of the listpack; 65535: many
//   entry    = element size                              of the element; see append_size()
//   element  = 0:1 n:7                                   a number
//            | 0b110:3 n:13be                            a signed number
//            | 0xf1 i16le | 0xf2 i24le | 0xf3 i32le | 0xf4 i64le
//            | 0b10:2 n:6 bytes | 0b1110:4 n:12be bytes | 0xf0 n:u32le bytes

// Reads a string that contains a listpack. Numbers become strings of decimal digits.
std::vector<std::string> read_listpack(Reader& reader);

// The bytes of a listpack without entries, and those of an entry.
inline constexpr size_t kListpackFrameBytes = 7;
size_t listpack_bytes(std::string_view element);
size_t listpack_bytes(int64_t number);

class ListpackWriter {
 public:
  // A string that is a number in canonical form is packed as a number.
  void add(std::string_view element);
  void add(int64_t number);

  size_t count() const { return count_; }
  size_t bytes() const { return entries_.size(); }
  // Writes the listpack as a string, and begins a new one.
  void finish(std::string& out);

 private:
  std::string entries_;
  size_t count_ = 0;
};

}  // namespace kvorum::rdb

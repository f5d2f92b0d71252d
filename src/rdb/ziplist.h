// How Redis packed small collections before version 7. These formats are only read.
#pragma once

#include <string>
#include <vector>

#include "rdb/reader.h"

namespace kvorum::rdb {

// Each reads a string that contains the elements. Numbers become strings of decimal digits.

//   ziplist  = bytes:u32le last:u32le count:u16le entry* 0xff   `last`: where the last entry begins
//   entry    = previous element                                 the previous entry's size
//   previous = n:u8 (n < 254) | 0xfe n:u32le
//   element  = 0b00:2 n:6 bytes | 0b01:2 n:14be bytes | 0x80 n:u32be bytes
//            | 0xc0 i16le | 0xd0 i32le | 0xe0 i64le | 0xf0 i24le | 0xfe i8
//            | 0xf1 to 0xfd                                     the numbers 0 to 12
std::vector<std::string> read_ziplist(Reader& reader);

// Names and values in turn.
//
//   zipmap = count:u8 (size name size unused:u8 value unused-bytes)* 0xff      count 254: many
//   size   = n:u8 (n < 254) | 0xfe n:u32le
std::vector<std::string> read_zipmap(Reader& reader);

//   intset = bytes:u32le count:u32le number*      each number has 2, 4 or 8 `bytes`; ascending
std::vector<std::string> read_intset(Reader& reader);

}  // namespace kvorum::rdb

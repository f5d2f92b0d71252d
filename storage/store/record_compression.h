// Since feature level 7, the engine gets a record of the keys table in a shorter form if that pays.
// Only wt_reader.cc and wt_writer.cc see it.
//
//   compressed = 0x40 record-bytes:varint block      no header begins with 0x40. `block` is LZ4's
#pragma once

#include <string>
#include <string_view>

namespace kvorum::storage {

// Both return their argument, or a part of `buffer`.
std::string_view compress_record(std::string_view record, std::string& buffer);
// Ends the process if `stored` is damaged.
std::string_view expand_record(std::string_view stored, std::string& buffer);

}  // namespace kvorum::storage

// Decompresses LZF, which Redis uses for strings. README.md says why liblzf does not fit.
//
//   compressed = (literal | copy)*
//   literal    = n:u8 bytes                            n < 32; n + 1 bytes
//   copy       = n:3 distance:13be                     1 <= n <= 6; n + 2 bytes
//              | 0b111:3 distance:5 n:u8 distance:u8   n + 9 bytes
//
// A copy repeats what is `distance` + 1 bytes before the end of the output.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace kvorum::rdb {

// nullopt if the result does not have exactly this size. Allocates no more than 88 times the size
// of `compressed`.
std::optional<std::string> lzf_decompress(std::string_view compressed, size_t bytes);

}  // namespace kvorum::rdb

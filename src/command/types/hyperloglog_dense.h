// Work on all registers of a dense HyperLogLog at once. There is code for any processor, and faster
// code for some. Both give the same results.
#pragma once

#include "command/types/hyperloglog_value.h"

namespace kvorum::command {

// `packed` is the part of a dense value that follows its header.
struct DenseCode {
  // Raises registers to the packed ones. Also reads the end of the header.
  void (*merge)(const char* packed, Registers& registers);
  void (*pack)(const Registers& registers, char* packed);
  RankCounts (*count_ranks)(const Registers& registers);
};

const DenseCode& portable_dense_code();
const DenseCode& fastest_dense_code();

}  // namespace kvorum::command

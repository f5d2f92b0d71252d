#include "command/types/hyperloglog_dense.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <bit>
#include <random>
#include <vector>

namespace kvorum::command {
namespace {

// As with any number of elements, or as a client may set them.
Registers drawn_registers(std::mt19937_64& random, int least) {
  Registers registers;
  for (uint8_t& rank : registers) {
    const int usual = std::min(63, least + std::countr_zero(random()));
    rank = static_cast<uint8_t>(least < 0 ? random() % 64 : static_cast<uint64_t>(usual));
  }
  return registers;
}

TEST(DenseHyperLogLog, HasCodeThatAgreesWithOneRegisterAtATime) {
  std::mt19937_64 random(1);
  for (const int least : {-1, 0, 1, 7, 50, 63}) {
    const Registers registers = drawn_registers(random, least);
    const Registers others = drawn_registers(random, 3);
    std::vector<char> value(kHyperLogLogHeaderBytes + registers.size() * kRegisterBits / 8);
    RankCounts counts{};
    Registers merged{};
    for (size_t i = 0; i < registers.size(); ++i) {
      raise_register({i, registers[i]}, [&value](size_t byte) -> char& { return value.at(byte); });
      ++counts[registers[i]];
      merged[i] = std::max(registers[i], others[i]);
    }
    for (const DenseCode* code : {&portable_dense_code(), &fastest_dense_code()}) {
      std::vector<char> packed(value.size());
      code->pack(registers, &packed[kHyperLogLogHeaderBytes]);
      EXPECT_TRUE(packed == value) << least;
      Registers raised = others;
      code->merge(&value[kHyperLogLogHeaderBytes], raised);
      EXPECT_TRUE(raised == merged) << least;
      EXPECT_EQ(code->count_ranks(registers), counts) << least;
    }
  }
}

}  // namespace
}  // namespace kvorum::command

#include "base/file_memory.h"

#include <gtest/gtest.h>
#include <sys/mman.h>

#include "tests/base/temp_folder.h"

namespace kvorum {
namespace {

TEST(FileMemory, HoldsZerosAndHasNoName) {
  constexpr size_t kBytes = 1 << 16;
  const TempFolder folder;
  char* const memory = map_file_memory(folder.path().c_str(), kBytes, 0);
  ASSERT_NE(memory, nullptr);
  memory[kBytes - 1] = 'x';
  EXPECT_EQ(std::string_view(memory, kBytes).find_first_not_of('\0'), kBytes - 1);
  EXPECT_EQ(folder.files(), 0U);
  munmap(memory, kBytes);
}

TEST(FileMemory, IsRefusedWithoutRoomOrFolder) {
  const TempFolder folder;
  EXPECT_EQ(map_file_memory(folder.path().c_str(), 4096, uint64_t{1} << 62), nullptr);
  EXPECT_EQ(map_file_memory(folder.path("missing").c_str(), 4096, 0), nullptr);
}

TEST(FileMemory, OnlyItsOwnLeftoversAreRemoved) {
  const TempFolder folder;
  folder.write("kvorum-memory-a1B2c3", "");
  folder.write("identity", "kept");
  remove_file_memory_leftovers(folder.path());
  EXPECT_EQ(folder.files(), 1U);
  EXPECT_EQ(folder.read("identity"), "kept");
}

}  // namespace
}  // namespace kvorum

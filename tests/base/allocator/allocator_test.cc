// The server's allocator as in a container: jemalloc retains addresses, and no mapping fails.
// tests/cluster/largest covers `ulimit -d`.

#include <gtest/gtest.h>
#include <jemalloc/jemalloc.h>
#include <sys/resource.h>

#include <algorithm>
#include <atomic>
#include <cstdlib>
#include <cstring>
#include <random>
#include <thread>
#include <utility>
#include <vector>

#include "base/lasting_memory.h"
#include "base/overflow.h"
#include "tests/base/temp_folder.h"

namespace kvorum {
namespace {

constexpr size_t kLimitBytes = 64 << 20;

class Allocator : public ::testing::Test {
 protected:
  // The limit is only read once.
  void SetUp() override {
    rlimit before{};
    ASSERT_EQ(getrlimit(RLIMIT_DATA, &before), 0);
    const rlimit low{kLimitBytes, before.rlim_max};
    ASSERT_EQ(setrlimit(RLIMIT_DATA, &low), 0);
    overflow::enable(folder_.path());
    const rlimit roomy{64 * kLimitBytes, before.rlim_max};
    ASSERT_EQ(setrlimit(RLIMIT_DATA, &roomy), 0);
    let_memory_overflow_into(folder_.path());
  }

  TempFolder folder_;
};

TEST(LastingMemory, HasFewHolesOnceTheBlocksAmongThemAreCopied) {
  constexpr size_t kBlockBytes = 2560;
  std::vector<void*> all(20'000);
  for (void*& block : all) block = allocate_lasting(kBlockBytes);
  std::vector<void*> kept;
  for (size_t i = 0; i < all.size(); ++i) {
    i % 2 == 0 ? kept.push_back(all[i]) : ::operator delete(all[i]);
  }
  const uint64_t kept_bytes = kept.size() * kBlockBytes;
  EXPECT_GT(lasting_hole_bytes(), kept_bytes / 4 * 3);
  std::ranges::shuffle(kept, std::mt19937(1));
  for (void*& block : kept) {
    if (lies_among_holes(block))
      ::operator delete(std::exchange(block, allocate_lasting(kBlockBytes)));
  }
  EXPECT_LT(lasting_hole_bytes(), kept_bytes / 8);
  for (void* block : kept) ::operator delete(block);
}

// The first allocation of the second thread creates the second arena.
[[noreturn]] void exit_with_0_if_both_arenas_overflow() {
  const rlimit roomy{64 * kLimitBytes, 64 * kLimitBytes};
  if (setrlimit(RLIMIT_DATA, &roomy) != 0) std::_Exit(2);
  dallocx(mallocx(kLimitBytes, 0), 0);  // creating that arena would wait for the other thread
  std::atomic<bool> allocates{false};
  std::thread other([&allocates] {
    allocates.store(true);
    dallocx(mallocx(1, 0), 0);
  });
  while (!allocates.load()) {
  }
  let_memory_overflow_into(::testing::TempDir());
  other.join();
  const auto hooks_of = [](const char* control) {
    extent_hooks_t* hooks = nullptr;
    size_t pointer_bytes = sizeof(void*);
    if (mallctl(control, &hooks, &pointer_bytes, nullptr, 0) != 0) std::_Exit(2);
    return hooks;
  };
  std::_Exit(hooks_of("arena.0.extent_hooks") == hooks_of("arena.1.extent_hooks") ? 0 : 1);
}

TEST(AllocatorDeathTest, AlsoCoversAThreadThatBeginsToAllocateDuringTheSetup) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");  // each attempt needs a new process
  for (int attempt = 0; attempt < 100; ++attempt) {
    EXPECT_EXIT(exit_with_0_if_both_arenas_overflow(), ::testing::ExitedWithCode(0), "");
  }
}

TEST_F(Allocator, PutsAHugeBlockIntoAFileUntilItIsFreed) {
  for (int round = 0; round < 2; ++round) {
    char* const block = static_cast<char*>(std::calloc(kLimitBytes, 1));
    EXPECT_EQ(std::string_view(block, kLimitBytes).find_first_not_of('\0'), std::string::npos);
    std::memset(block, 'x', kLimitBytes);
    const uint64_t with_block = overflow::bytes();
    std::free(block);
    EXPECT_LE(overflow::bytes() + kLimitBytes, with_block);
  }
}

TEST_F(Allocator, LetsAThreadFreeBeforeItHasAllocated) {
  std::vector<void*> blocks(64);
  for (void*& block : blocks) block = std::malloc(100'000);
  for (void* block : blocks) std::thread([block] { std::free(block); }).join();
}

TEST_F(Allocator, PutsSmallBlocksBeyondTheLimitIntoFiles) {
  constexpr size_t kBytes = 1000;
  std::vector<std::string> blocks(2 * kLimitBytes / kBytes);
  for (size_t i = 0; i < blocks.size(); ++i) blocks[i].assign(kBytes, static_cast<char>(i));
  EXPECT_GE(overflow::bytes(), kLimitBytes);
  for (size_t i = 0; i < blocks.size(); ++i) {
    ASSERT_EQ(blocks[i], std::string(kBytes, static_cast<char>(i)));
  }
}

// jemalloc asks for such blocks to hold its own records, and cannot allocate without them.
TEST_F(Allocator, PutsAnAlignedBlockIntoAFileIfTheLimitRefusesIt) {
  constexpr size_t kAlignment = 2 << 20;
  constexpr size_t kBytes = 4 * kAlignment;
  extent_hooks_t* hooks = nullptr;
  size_t pointer_bytes = sizeof(void*);
  ASSERT_EQ(mallctl("arena.0.extent_hooks", &hooks, &pointer_bytes, nullptr, 0), 0);

  rlimit before{};
  ASSERT_EQ(getrlimit(RLIMIT_DATA, &before), 0);
  const rlimit exhausted{kAlignment, before.rlim_max};
  bool zero = true;
  bool commit = true;
  ASSERT_EQ(setrlimit(RLIMIT_DATA, &exhausted), 0);
  void* const block = hooks->alloc(hooks, nullptr, kBytes, kAlignment, &zero, &commit, 0);
  ASSERT_EQ(setrlimit(RLIMIT_DATA, &before), 0);

  ASSERT_NE(block, nullptr);
  EXPECT_EQ(reinterpret_cast<uintptr_t>(block) % kAlignment, 0U);
  EXPECT_EQ(overflow::forget(block, kBytes), kBytes);
  std::memset(block, 'x', kBytes);
}

}  // namespace
}  // namespace kvorum

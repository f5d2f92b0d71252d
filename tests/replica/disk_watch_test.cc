// A disk that fills up while a node uses it, and the reserve.
#include "replica/disk_watch.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <thread>

#include "tests/storage/store/small_disk.h"
#include "tests/storage/store/store_testing.h"

namespace kvorum::replica {
namespace {

constexpr uint64_t kMiB = 1 << 20;

uint64_t free_bytes(const std::string& folder) {
  return free_disk_bytes(folder).value();
}

TEST(DiskWatch, HoldsAReserveWhileThereIsRoomForIt) {
  storage::StoreFolder folder;
  storage::on_small_disk(folder.path(), 64, [&] {
    NodeState state;
    DiskWatch disk(folder.path(), state);
    disk.keep_free(10 * kMiB, 8 * kMiB);
    CHECK(!state.disk_low.load());
    CHECK(free_bytes(folder.path()) == 56 * kMiB);
    const std::string ballast = folder.path("store/ballast");
    storage::fill_disk(ballast, 9 * kMiB);
    disk.keep_free(10 * kMiB, 8 * kMiB);
    CHECK(state.disk_low.load(), "the reserve is no room for writes");
    CHECK(free_bytes(folder.path()) == 9 * kMiB, "it is not given up before it is needed");
    CHECK(disk.give_up_reserve());
    CHECK(!disk.give_up_reserve());
    disk.keep_free(10 * kMiB, 8 * kMiB);
    CHECK(state.disk_low.load());
    std::filesystem::remove(ballast);
    disk.keep_free(10 * kMiB, 8 * kMiB);
    CHECK(!state.disk_low.load());
    CHECK(free_bytes(folder.path()) == 56 * kMiB);
  });
}

TEST(DiskWatch, GivesTheReserveToWhoeverMustWrite) {
  storage::StoreFolder folder;
  storage::on_small_disk(folder.path(), 64, [&] {
    NodeState state;
    DiskWatch disk(folder.path(), state);
    disk.keep_free(10 * kMiB, 8 * kMiB);
    storage::fill_disk(folder.path("store/ballast"), 0);
    disk.wait_for_room();
    CHECK(state.disk_low.load(), "writes are refused at once");
    CHECK(free_bytes(folder.path()) == 7 * kMiB);
    storage::fill_disk(folder.path("store/more"), 0);
    disk.wait_for_room();
    for (int start = 0; start < 3; ++start) {
      CHECK(free_bytes(folder.path()) == 0, "the rest is kept for a start");
      DiskWatch restarted(folder.path(), state);
      restarted.begin();
      CHECK(free_bytes(folder.path()) == kMiB);
      restarted.keep_free(10 * kMiB, 8 * kMiB);
    }
  });
}

TEST(DiskWatch, StartsWithTheReserveOnAFullDisk) {
  storage::StoreFolder folder;
  storage::on_small_disk(folder.path(), 64, [&] {
    NodeState state;
    DiskWatch(folder.path(), state).keep_free(10 * kMiB, 8 * kMiB);
    DiskWatch(folder.path(), state).begin();
    CHECK(free_bytes(folder.path()) == 56 * kMiB, "it is not needed");
    storage::fill_disk(folder.path("store/ballast"), 0);
    DiskWatch(folder.path(), state).begin();
    CHECK(free_bytes(folder.path()) == 8 * kMiB);
  });
}

}  // namespace
}  // namespace kvorum::replica

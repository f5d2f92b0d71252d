// A store whose disk is filled by others.
#include <atomic>
#include <chrono>
#include <thread>

#include "small_disk.h"
#include "storage/store/frozen_store.h"
#include "storage/store/stand_in_store.h"
#include "store_testing.h"

namespace kvorum::storage {
namespace {

namespace fs = std::filesystem;

void put(Writer& writer, uint64_t index, size_t bytes) {
  Transaction& transaction = writer.begin();
  transaction.put(fmt::format("k{}", index), made_at(index), std::string(bytes, 'v'));
  transaction.set_applied(entry(index), index, index);
  CHECK(transaction.commit());
}

TEST(StoreDisk, AStoreThatIsGivenUpClosesWithoutAnyRoomAndKeepsItsState) {
  StoreFolder folder;
  on_small_disk(folder.path(), 64, [&] {
    const std::string path = folder.path() + "/store";
    auto store = open_store(path, 4 << 20);
    auto writer = store->new_writer();
    for (uint64_t index = 1; index <= 2000; ++index) put(*writer, index, 10'000);
    CHECK(store->checkpoint());
    fill_disk(folder.path() + "/ballast", 0);
    CHECK(remove_rows_of_store(path));
    // These fall between the others, whose pages are read again.
    for (uint64_t index = 10'001; index <= 10'500; ++index) put(*writer, index, 10'000);
    store->write_back();
    {
      const auto reader = store->new_long_reader();
      CHECK(contents(reader->begin()).size() == 2500);
    }
    writer.reset();
    store.reset();
    CHECK(inspect_store(path, Inspection::kOnlyState).value().applied == entry(10'500));
  });
}

TEST(StoreDisk, HasNoCheckpointWithoutRoomForIt) {
  StoreFolder folder;
  on_small_disk(folder.path(), 64, [&] {
    auto store = open_store(folder.path() + "/store");
    auto writer = store->new_writer();
    const std::string ballast = folder.path() + "/ballast";
    fill_disk(ballast, uint64_t{20} << 20);
    for (uint64_t index = 1; index <= 16; ++index) put(*writer, index, 1 << 20);
    for (int attempt = 0; attempt < 3; ++attempt) {
      auto refused = store->checkpoint();
      CHECK(!refused);
      CHECK(contains(refused.error().message, "MiB left"));
    }
    put(*writer, 17, 1 << 20);
    fs::remove(ballast);
    auto contained = store->checkpoint();
    CHECK(contained, "{}", contained.error().message);
    CHECK(contained->applied == entry(17));
  });
}

TEST(StoreDisk, TakesACheckpointThatFitsIntoTheFiles) {
  StoreFolder folder;
  on_small_disk(folder.path(), 128, [&] {
    const std::atomic<bool> is_replayed{false};
    auto store = open_store(folder.path() + "/store");
    auto writer = store->new_writer();
    uint64_t index = 0;
    const auto overwrite = [&](uint64_t keys) {
      for (uint64_t key = 1; key <= keys; ++key) {
        Transaction& transaction = writer->begin();
        transaction.put(std::to_string(key), made_at(++index), std::string(1 << 20, 'v'));
        CHECK(transaction.commit());
      }
      return store->checkpoint();
    };
    CHECK(overwrite(32) && overwrite(32));
    fill_disk(folder.path() + "/ballast", uint64_t{2} << 20);
    const auto taken = overwrite(2);
    CHECK(taken, "{}", taken.error().message);
    writer.reset();
    store.reset();
    store = Store::open({.folder = folder.path() + "/store", .is_replayed = &is_replayed}).value();
    writer = store->new_writer();
    fill_disk(folder.path() + "/more", uint64_t{3} << 19);
    const auto after_start = overwrite(2);
    CHECK(after_start, "{}", after_start.error().message);
  });
}

// Writes more than fits into the cache, so the engine must write to a full disk.
TEST(StoreDisk, WaitsForRoomAndContinues) {
  StoreFolder folder;
  on_small_disk(folder.path(), 64, [&] {
    const std::string ballast = folder.path() + "/ballast";
    std::atomic<int> times_full{0};
    StoreOptions options;
    options.folder = folder.path() + "/store";
    options.cache_bytes = 8 << 20;
    options.disk_full = [&] {
      if (++times_full == 5) fs::remove(ballast);
      std::this_thread::sleep_for(std::chrono::milliseconds(1));
      return true;
    };
    constexpr uint64_t kKeys = 160;
    {
      auto store = std::move(*Store::open(options));
      auto writer = store->new_writer();
      put(*writer, 1, 100'000);
      CHECK(store->checkpoint());
      fill_disk(ballast, 0);
      for (uint64_t index = 2; index <= kKeys; ++index) put(*writer, index, 100'000);
      CHECK(times_full >= 5, "the disk was full {} times", times_full.load());
      CHECK(store->checkpoint());
    }
    auto store = open_store(options.folder);
    auto reader = store->new_reader();
    View& view = reader->begin();
    CHECK(contents(view).size() == kKeys);
    reader->end();
  });
}

// The engine has to evict changed pages, and the reader needs the unchanged rows on these pages.
TEST(StoreDisk, IsReadWhileAWriteBackWaitsForRoom) {
  StoreFolder folder;
  on_small_disk(folder.path(), 64, [&] {
    ::alarm(120);  // ends a reader that waits too
    constexpr uint64_t kKeys = 4000;
    const std::string ballast = folder.path() + "/ballast";
    std::atomic<int> times_full{0};
    StoreOptions options{folder.path() + "/store", 8 << 20};
    options.disk_full = [&] {
      ++times_full;
      std::this_thread::sleep_for(std::chrono::milliseconds(1));
      return true;
    };
    auto store = std::move(*Store::open(options));
    for (uint64_t index = 1; index <= kKeys; ++index) put(*store->new_writer(), index, 1000);
    store.reset();
    store = std::move(*Store::open(options));
    fill_disk(ballast, 0);
    std::jthread writing([&] {
      const auto writer = store->new_writer();
      for (uint64_t index = 1; index <= kKeys; index += 20) put(*writer, index, 100'000);
    });
    while (times_full < 200) std::this_thread::sleep_for(std::chrono::milliseconds(1));
    CHECK(contents(store->new_long_reader()->begin()).size() == kKeys);
    fs::remove(ballast);
    writing.join();
    CHECK(store->checkpoint());
    CHECK(store->scrub({}).verdict == ScrubResult::Verdict::kIntact);
    CHECK(store->new_long_reader()->begin().get("k21")->value.size() == 100'000);
  });
}

TEST(StoreDisk, KeepsNothingOfABackupThatHadNoRoom) {
  StoreFolder folder;
  on_small_disk(folder.path(), 64, [&] {
    auto store = open_store(folder.path() + "/store");
    put(*store->new_writer(), 1, 4 << 20);
    CHECK(store->checkpoint());
    fill_disk(folder.path() + "/ballast", 2 << 20);
    const std::string backup = folder.path() + "/backup";
    CHECK(!store->backup(backup));
    CHECK(fs::is_empty(backup));
    fs::remove(folder.path() + "/ballast");
    CHECK(store->backup(backup));
  });
}

// As during the verification of a snapshot. The error must not claim that the store is damaged.
TEST(StoreDisk, FailsToOpenWhenTheDiskStaysFull) {
  StoreFolder folder;
  on_small_disk(folder.path(), 16, [&] {
    fill_disk(folder.path() + "/ballast", 0);
    const std::string error = open_error(folder.path() + "/store");
    CHECK(contains(error, "could not be opened"), "{}", error);
    CHECK(!contains(error, "damaged"), "{}", error);
  });
}

}  // namespace
}  // namespace kvorum::storage

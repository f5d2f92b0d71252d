// How much disk space an incoming snapshot may use.
#include "peer/snapshot_folder.h"

#include <gtest/gtest.h>

#include <filesystem>

#include "base/crc32c.h"
#include "tests/storage/store/small_disk.h"
#include "tests/storage/store/store_testing.h"

namespace kvorum::peer {
namespace {

TEST(SnapshotFolder, StopsWhenTheDiskFillsUpMeanwhile) {
  storage::StoreFolder folder;
  storage::on_small_disk(folder.path(), 160, [&] {
    const std::string part(16 << 20, 'v');
    SnapshotOffer offer;
    offer.files.push_back({"keys.wt", 3 * part.size()});
    auto incoming = SnapshotFolder::create(folder.path() + "/incoming", std::move(offer));
    CHECK(incoming);
    const auto write = [&] {
      return (*incoming)->write({(*incoming)->position(), crc32c(part), part});
    };
    CHECK(write());
    storage::fill_disk(folder.path() + "/ballast", 40 << 20);
    const Status stopped = write();
    CHECK(!stopped);
    CHECK(storage::contains(stopped.error().message, "Free some space"));
  });
}

TEST(SnapshotFolder, IsNotMadeWithoutRoomForAll) {
  storage::StoreFolder folder;
  storage::on_small_disk(folder.path(), 80, [&] {
    SnapshotOffer offer;
    offer.files.push_back({"keys.wt", 68 << 20});
    const std::string path = folder.path() + "/incoming";
    CHECK(!SnapshotFolder::create(path, std::move(offer)));
    CHECK(!std::filesystem::exists(path));
  });
}

}  // namespace
}  // namespace kvorum::peer

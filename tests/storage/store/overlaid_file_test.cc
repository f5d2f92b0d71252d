// Random operations on an OverlaidFile, compared with a string.
#include "storage/store/overlaid_file.h"

#include <fcntl.h>
#include <unistd.h>

#include <random>

#include "store_testing.h"

namespace kvorum::storage {
namespace {

std::string overlaid_from(OverlaidFile& file, uint64_t offset) {
  std::string all;
  std::string piece(777, '?');
  for (ssize_t count = 0; (count = file.read(offset + all.size(), piece)) > 0;) {
    all.append(piece, 0, static_cast<size_t>(count));
  }
  return all;
}

void change_overlaid(OverlaidFile& file, std::string& expected, std::mt19937& random) {
  const size_t offset = random() % 20'000;
  if (random() % 10 == 0) {
    EXPECT_EQ(file.truncate(offset), 0);
    return expected.resize(offset);
  }
  std::string bytes(1 + random() % 3000, ' ');
  for (char& each : bytes) each = static_cast<char>('a' + random() % 26);
  const bool held = random() % 3 == 0;
  EXPECT_EQ(held ? file.hold(offset, bytes) : file.write(offset, bytes), std::ssize(bytes));
  expected.resize(std::max(expected.size(), offset + bytes.size()));
  expected.replace(offset, bytes.size(), bytes);
}

TEST(OverlaidFile, ShowsAllWritesAndHasThemOnTheDiskAfterAFlush) {
  const StoreFolder folder;
  const std::string path = folder.path("file");
  for (uint32_t seed = 0; seed < 20; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937 random(seed);
    const int descriptor = ::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    ASSERT_GE(descriptor, 0);
    OverlaidFile file(descriptor);
    OverlaidFile on_disk(descriptor);
    std::string expected;
    constexpr int kRemovedAt = 150;
    for (int step = 0; step < 200; ++step) {
      change_overlaid(file, expected, random);
      if (step == kRemovedAt) ::unlink(path.c_str());
      if (step <= kRemovedAt) {
        ASSERT_EQ(file.give_room(), step == kRemovedAt);
      }
      if (random() % 12 == 0) {
        ASSERT_EQ(file.flush(), 0);
        ASSERT_TRUE(step >= kRemovedAt || overlaid_from(on_disk, 0) == expected);
      }
      const size_t from = random() % (expected.size() + 1);
      ASSERT_EQ(file.size(), std::ssize(expected));
      ASSERT_TRUE(overlaid_from(file, from) == expected.substr(from)) << "step " << step;
    }
    ASSERT_EQ(file.write(0, std::string_view("room")), 4);
    EXPECT_TRUE(overlaid_from(on_disk, 0).starts_with("room")) << "only what does not fit is held";
    ::close(descriptor);
  }
}

}  // namespace
}  // namespace kvorum::storage

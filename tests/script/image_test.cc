#include "script/image.h"

#include <gtest/gtest.h>

#include <random>

namespace kvorum::script {
namespace {

TEST(Image, GivesBackItsBytesAndHoldsOnlyWhatDiffers) {
  std::mt19937 random(1);
  std::string shared(50'000, '\0');
  for (char& byte : shared) byte = static_cast<char>(random());
  const Image similar(shared);
  for (const size_t size : {0U, 1U, 49'999U, 50'000U, 50'001U, 60'000U}) {
    std::string bytes = shared;
    bytes.resize(size, 'n');
    for (int changes = 0; size > 0 && changes < 10; ++changes) ++bytes[random() % size];
    const Image image(bytes, similar);
    std::string heap(size + 1, 'h');
    image.copy_to(heap.data());
    EXPECT_EQ(image.size(), size);
    EXPECT_TRUE(heap == bytes + 'h') << size;
    EXPECT_LT(image.unshared_bytes(), std::max(size, shared.size()) - shared.size() + 1000);
  }
}

}  // namespace
}  // namespace kvorum::script

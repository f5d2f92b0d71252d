#include "net/temporary_file.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include "tests/base/temp_folder.h"

namespace kvorum::net {
namespace {

TEST(TemporaryFile, HasNoNameAndReturnsOnlyWhatWasWritten) {
  const kvorum::TempFolder temp;
  const std::string& folder = temp.path();
  const auto file = TemporaryFile::create(folder);
  ASSERT_TRUE(file);
  ASSERT_TRUE(file->write(0, "abcdef"));
  ASSERT_TRUE(file->write(2, "XY"));
  ASSERT_TRUE(file->write_out());
  std::string bytes(5, '\0');
  ASSERT_TRUE(file->read(1, bytes));
  EXPECT_EQ(bytes, "bXYef");
  EXPECT_FALSE(file->read(2, bytes));

  ASSERT_EQ(::rmdir(folder.c_str()), 0);
  const auto missing = TemporaryFile::create(folder);
  ASSERT_FALSE(missing);
  EXPECT_EQ(missing.error().message, errno_text(ENOENT));
}

}  // namespace
}  // namespace kvorum::net

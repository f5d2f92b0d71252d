#include "node/folder/data_folder.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>

#include "base/check.h"
#include "base/crc32c.h"

namespace kvorum::server {
namespace {

class DataFolderFixture : public testing::Test {
 protected:
  DataFolderFixture() {
    std::string pattern = testing::TempDir() + "kvorum-folder-XXXXXX";
    path = mkdtemp(pattern.data());
  }
  ~DataFolderFixture() override { std::filesystem::remove_all(path); }

  std::string error() {
    auto folder = DataFolder::open(path);
    return folder ? "opened" : folder.error().message;
  }
  void write(const std::string& name, const std::string& text) {
    std::ofstream(path + "/" + name) << text;
  }
  std::string read(const std::string& name) {
    std::ifstream file(path + "/" + name);
    return {std::istreambuf_iterator<char>(file), {}};
  }

  std::string path;
};

TEST_F(DataFolderFixture, KeepsItsIdentity) {
  raft::NodeId node;
  std::string cluster;
  {
    auto folder = DataFolder::open(path);
    ASSERT_TRUE(folder.has_value());
    node = folder->node();
    cluster = folder->cluster();
  }
  auto again = DataFolder::open(path);
  ASSERT_TRUE(again.has_value());
  EXPECT_EQ(again->node(), node);
  EXPECT_EQ(again->cluster(), cluster);
}

TEST_F(DataFolderFixture, SaysWhoHoldsIt) {
  auto folder = DataFolder::open(path);
  ASSERT_TRUE(folder.has_value());
  EXPECT_NE(error().find("in use by process " + std::to_string(getpid())), std::string::npos);
}

TEST_F(DataFolderFixture, RefusesADamagedIdentity) {
  { ASSERT_TRUE(DataFolder::open(path).has_value()); }
  std::string text = read("identity");
  text[text.find("node ") + 5] ^= 1;
  write("identity", text);
  EXPECT_NE(error().find("checksum"), std::string::npos);
}

TEST_F(DataFolderFixture, RefusesANewerFormat) {
  { ASSERT_TRUE(DataFolder::open(path).has_value()); }
  write("identity", "format 2\n");
  EXPECT_NE(error().find("format '2'"), std::string::npos);
}

TEST_F(DataFolderFixture, HasTheFormatOfVersion1OnlyBelowFeatureLevel11) {
  const auto is_old_after = [this](FeatureLevel level) {
    auto folder = DataFolder::open(path);
    CHECK(folder && folder->note_level(level) && folder->save_identity(folder->identity()));
    return read("identity").starts_with("format 1\n");
  };
  EXPECT_TRUE(is_old_after(FeatureLevel(10)));
  EXPECT_FALSE(is_old_after(FeatureLevel(11)));
  EXPECT_FALSE(is_old_after(FeatureLevel()));
}

TEST_F(DataFolderFixture, EveryRunHasAHigherNumber) {
  uint64_t last = 0;
  for (int start = 0; start < 3; ++start) {
    auto folder = DataFolder::open(path);
    ASSERT_TRUE(folder.has_value());
    auto incarnation = folder->begin_incarnation(0);
    ASSERT_TRUE(incarnation.has_value());
    EXPECT_EQ(incarnation->previous, last);
    EXPECT_GT(incarnation->number, last);
    last = incarnation->number;
  }
  auto folder = DataFolder::open(path);
  auto incarnation = folder->begin_incarnation(last + 40);
  ASSERT_TRUE(incarnation.has_value());
  EXPECT_EQ(incarnation->previous, last + 40);
  EXPECT_GT(incarnation->number, last + 40);
}

TEST_F(DataFolderFixture, CopiesOfAFolderBeginDifferentIncarnations) {
  auto folder = DataFolder::open(path);
  ASSERT_TRUE(folder->begin_incarnation(0).has_value());
  const std::string run_text = read("run");
  const std::string session_text = read("session");
  const auto first = folder->begin_incarnation(0);
  write("run", run_text);
  write("session", session_text);
  const auto second = folder->begin_incarnation(0);
  ASSERT_TRUE(first && second);
  EXPECT_EQ(first->previous, second->previous);
  EXPECT_NE(first->number, second->number);
}

// The older version counts by one, in the file that it knows.
TEST_F(DataFolderFixture, GoesOnBehindAnOlderVersion) {
  auto folder = DataFolder::open(path);
  write("session", "8 " + fmt::format("{:08x}\n", crc32c("8")));
  auto incarnation = folder->begin_incarnation(0);
  ASSERT_TRUE(incarnation.has_value());
  EXPECT_EQ(incarnation->previous, 8U);
  const std::string later = std::to_string(incarnation->number + 1);
  write("session", later + " " + fmt::format("{:08x}\n", crc32c(later)));
  EXPECT_EQ(folder->begin_incarnation(0)->previous, incarnation->number + 1);
}

TEST_F(DataFolderFixture, KnowsTheRunOfAnOlderVersionAfterAnInterruptedStart) {
  auto folder = DataFolder::open(path);
  const uint64_t complete = folder->begin_incarnation(0)->number;
  ASSERT_TRUE(folder->begin_incarnation(complete).has_value());
  const std::string older = std::to_string(complete + 1);
  write("session", older + " " + fmt::format("{:08x}\n", crc32c(older)));
  const replica::KnownIncarnations known(folder->node(), *folder->begin_incarnation(complete));
  EXPECT_FALSE(known.forgotten(complete + 1));
}

TEST_F(DataFolderFixture, RefusesADamagedRun) {
  auto folder = DataFolder::open(path);
  ASSERT_TRUE(folder->begin_incarnation(8).has_value());
  for (const std::string name : {"run", "session"}) {
    const std::string whole = read(name);
    for (const std::string& text : {"1" + whole, std::string()}) {
      write(name, text);
      auto incarnation = folder->begin_incarnation(0);
      ASSERT_FALSE(incarnation.has_value());
      EXPECT_NE(incarnation.error().message.find(name + " is damaged"), std::string::npos);
    }
    write(name, whole);
  }
}

TEST_F(DataFolderFixture, RemembersWhatWasPromised) {
  {
    auto folder = DataFolder::open(path);
    ASSERT_TRUE(folder.has_value());
    EXPECT_EQ(folder->promised_ms(), 0u);
    ASSERT_TRUE(folder->note_promise(8000).has_value());
  }
  auto folder = DataFolder::open(path);
  ASSERT_TRUE(folder.has_value());
  EXPECT_EQ(folder->promised_ms(), 8000u);
  write("promise", "ms 300\n");
  EXPECT_FALSE(folder->promised_ms().has_value());
}

TEST_F(DataFolderFixture, NoNodeStartsWhileItGetsANewCluster) {
  std::string former;
  const std::string cluster(32, 'a');
  {
    auto folder = DataFolder::open(path);
    ASSERT_TRUE(folder.has_value());
    former = folder->cluster();
    identity::Identity leaving = folder->identity();
    leaving.lineage = leaving.lineage.descendant(cluster, 7);
    leaving.unfinished = true;
    ASSERT_TRUE(folder->save_identity(leaving).has_value());
  }
  EXPECT_NE(error().find("run it again"), std::string::npos);
  {
    auto folder = DataFolder::open_existing(path);
    ASSERT_TRUE(folder.has_value());
    identity::Identity found = folder->identity();
    EXPECT_EQ(found.lineage.text(), "cluster " + cluster + ";former " + former + ";decided 7;");
    found.unfinished = false;
    ASSERT_TRUE(folder->save_identity(found).has_value());
  }
  EXPECT_EQ(error(), "opened");
}

TEST_F(DataFolderFixture, NamesADamagedPlanOrIdentity) {
  ASSERT_EQ(error(), "opened");
  write("takeover", "leader 1\n");
  const Result<DataFolder> inspected = DataFolder::inspect(path);
  ASSERT_FALSE(inspected.has_value());
  EXPECT_NE(inspected.error().message.find("takeover is damaged"), std::string::npos);
  for (const char* text : {"", "format 1\r\n"}) {
    write("identity", text);
    EXPECT_NE(error().find("identity is damaged"), std::string::npos);
  }
}

TEST_F(DataFolderFixture, RefusesAFolderThatLostItsIdentity) {
  std::filesystem::create_directory(path + "/wal");
  EXPECT_NE(error().find("not a whole kvorum folder"), std::string::npos);
}

}  // namespace
}  // namespace kvorum::server

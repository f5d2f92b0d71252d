// What RAFT BACKUP writes, and nodes restored from it.
#include "replica/backup.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "node/recovery/restore.h"
#include "tests/server/node_harness.h"

namespace kvorum::server {
namespace {

namespace fs = std::filesystem;
using ::testing::HasSubstr;

class BackupTest : public testing::Test {
 protected:
  BackupTest() : client(node) {
    client.run("SET", "k", "v");
    EXPECT_EQ(client.text("RAFT", "BACKUP", folder), "OK");
  }

  // The report of a restore, or its error.
  std::string restore(const std::string& name = "restored") {
    Config config = node.config();
    config.node.data_dir = node.folder() + "/" + name;
    const auto report = restore_backup(folder, config);
    return report ? *report : report.error().message;
  }
  void change(const std::string& name, const std::function<void(std::string&)>& edit) {
    const std::string path = folder + "/" + name;
    std::ifstream input(path, std::ios::binary);
    std::string bytes{std::istreambuf_iterator<char>(input), {}};
    edit(bytes);
    std::ofstream(path, std::ios::binary) << bytes;
  }

  NodeHarness node;
  TestClient client;
  const std::string folder = node.folder() + "/backup";
};

std::string cluster_of(TestClient& client) {
  const resp::Value status = client.run("RAFT", "STATUS");
  for (size_t i = 0; i + 1 < status.elements.size(); i += 2) {
    if (status.elements[i].text == "cluster") return status.elements[i + 1].text;
  }
  ADD_FAILURE() << "RAFT STATUS names no cluster";
  return {};
}

TEST_F(BackupTest, BeginsANewClusterBehindAllOldIds) {
  EXPECT_THAT(restore(), HasSubstr("restored 1 keys"));
  const std::string old_cluster = cluster_of(client);
  client.run("SET", "k", "newer");
  node.stop();
  node.config().node.data_dir = node.folder() + "/restored";
  node.start();
  TestClient again(node);
  EXPECT_NE(cluster_of(again), old_cluster);
  EXPECT_EQ(again.text("GET", "k"), "\"v\"");
  EXPECT_THAT(again.text("XREAD", "STREAMS", "__watch__:k", "2-0"), HasSubstr("COMPACTED"));
  EXPECT_EQ(again.text("SET", "k", "w"), "OK");
  EXPECT_THAT(again.text("XREAD", "STREAMS", "__watch__:*", "0"), HasSubstr("\"w\""));
  EXPECT_THAT(again.text("RAFT", "MEMBERS"), HasSubstr("voter"));
  node.restart();
  EXPECT_EQ(TestClient(node).text("GET", "k"), "\"w\"");
}

TEST_F(BackupTest, NeverTouchesAFolderWithSomethingInIt) {
  fs::create_directories(node.folder() + "/full/of");
  EXPECT_THAT(restore("full"), HasSubstr("is not empty"));
  EXPECT_TRUE(fs::exists(node.folder() + "/full/of"));
  EXPECT_THAT(client.text("RAFT", "BACKUP", folder), HasSubstr("is not empty"));
}

TEST_F(BackupTest, IsWrittenToItsOwnFolderAlone) {
  for (const std::string name : {"", ".", "..", "../x", "a/b", "data/store/x", "/tmp/x"}) {
    EXPECT_THAT(client.text("RAFT", "BACKUP", name), HasSubstr("backups are folders in")) << name;
  }
  EXPECT_EQ(client.text("RAFT", "BACKUP", "second"), "OK");
  EXPECT_TRUE(fs::exists(node.folder() + "/second/manifest"));
  EXPECT_EQ(fs::status(node.folder() + "/second").permissions(), fs::perms::owner_all);
  node.restart();
  EXPECT_EQ(TestClient(node).text("GET", "k"), "\"v\"");
}

TEST_F(BackupTest, NamesWhatIsDamagedOrMissing) {
  change("store/keys.wt", [](std::string& bytes) { bytes[bytes.size() / 2] ^= 1; });
  EXPECT_THAT(restore(), HasSubstr("store/keys.wt is not what was backed up"));
  change("store/keys.wt", [](std::string& bytes) { bytes.resize(bytes.size() / 2); });
  EXPECT_THAT(restore(), HasSubstr("store/keys.wt has "));
  fs::remove(folder + "/store/keys.wt");
  EXPECT_THAT(restore(), HasSubstr("can't read " + folder + "/store/keys.wt"));
  change("manifest", [](std::string& text) { text[text.find("keys ") + 5] ^= 1; });
  EXPECT_THAT(restore(), HasSubstr("manifest is damaged"));
  fs::remove(folder + "/manifest");
  EXPECT_THAT(restore(), HasSubstr("is incomplete"));
  fs::create_directory(folder + "/manifest");
  EXPECT_THAT(restore(), HasSubstr("is incomplete"));
  fs::remove_all(folder);
  fs::create_symlink("backup", folder);  // to itself
  EXPECT_THAT(restore(), HasSubstr("can't read " + folder));
  // What the failed restore had created is gone.
  EXPECT_FALSE(fs::exists(node.folder() + "/restored/store"));
}

TEST_F(BackupTest, AnInterruptedRestoreIsNotStarted) {
  ASSERT_THAT(restore(), HasSubstr("restored"));
  fs::remove(node.folder() + "/restored/identity");  // written last
  EXPECT_FALSE(DataFolder::open(node.folder() + "/restored"));
}

TEST_F(BackupTest, OfAnOlderVersionHasNoManifest) {
  fs::remove(folder + "/manifest");
  for (const auto& file : fs::directory_iterator(folder + "/store")) {
    fs::rename(file.path(), fs::path(folder) / file.path().filename());
  }
  fs::remove(folder + "/store");
  EXPECT_THAT(restore(), HasSubstr("restored 1 keys"));
}

}  // namespace
}  // namespace kvorum::server

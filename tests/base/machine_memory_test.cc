#include "base/machine_memory.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <limits>

#include "base/machine_cores.h"
#include "temp_folder.h"

namespace kvorum {
namespace {

constexpr uint64_t kNoLimit = std::numeric_limits<uint64_t>::max();

class ControlGroups : public ::testing::Test {
 protected:
  void limit(const std::string& group, const std::string& file, const std::string& text) {
    std::filesystem::create_directories(root_.path(group));
    root_.write(group + "/" + file, text);
  }
  uint64_t limit_of(const std::string& membership) {
    return control_group_limit(membership, root_.path());
  }

  TempFolder root_;
};

TEST_F(ControlGroups, LimitTheCoresInBothVersions) {
  limit("a", "cpu.max", "250000 100000\n");
  limit("a/b", "cpu.max", "max 100000\n");
  limit("cpu", "cpu.cfs_quota_us", "-1\n");
  limit("cpu", "cpu.cfs_period_us", "100000\n");
  limit("cpu/c", "cpu.cfs_quota_us", "50000\n");
  limit("cpu/c", "cpu.cfs_period_us", "100000\n");
  EXPECT_EQ(control_group_cores("0::/a/b\n", root_.path()), 3U);
  EXPECT_EQ(control_group_cores("4:cpu,cpuacct:/c\n", root_.path()), 1U);
  EXPECT_EQ(control_group_cores("4:cpu,cpuacct:/\n3:cpuset:/c\n", root_.path()), UINT32_MAX);
}

TEST_F(ControlGroups, OfVersion2BoundTheirChildren) {
  limit("a", "memory.max", "1000\n");
  limit("a/b", "memory.max", "max\n");
  limit("a/c", "memory.max", "300\n");
  EXPECT_EQ(limit_of("0::/a/b\n"), 1000U);
  EXPECT_EQ(limit_of("0::/a/c\n"), 300U);
  EXPECT_EQ(limit_of("0::/\n"), kNoLimit);
}

TEST_F(ControlGroups, OfVersion2AreAlsoBoundByTheirThrottlingLimit) {
  limit("a", "memory.max", "1000\n");
  limit("a", "memory.high", "800\n");
  limit("a/b", "memory.high", "max\n");
  limit("a/c", "memory.high", "300\n");
  limit("a/d", "memory.high", "300\n");
  limit("a/d", "memory.max", "200\n");
  EXPECT_EQ(limit_of("0::/a/b\n"), 800U);
  EXPECT_EQ(limit_of("0::/a/c\n"), 300U);
  EXPECT_EQ(limit_of("0::/a/d\n"), 200U);
}

TEST_F(ControlGroups, OfAContainerMayBeMountedAsTheRoot) {
  limit(".", "memory.max", "500\n");
  EXPECT_EQ(limit_of("0::/somewhere/on/the/host\n"), 500U);
  EXPECT_EQ(limit_of("0::/\n"), 500U);
}

TEST_F(ControlGroups, OfVersion1AreFoundByTheirController) {
  limit("memory/x", "memory.limit_in_bytes", "700\n");
  EXPECT_EQ(limit_of("5:cpu,cpuacct:/x\n4:memory:/x\n0::/\n"), 700U);
  EXPECT_EQ(limit_of("5:cpu:/x\n"), kNoLimit);
}

TEST_F(ControlGroups, ThatMakeNoSenseAreNoLimit) {
  EXPECT_EQ(limit_of(""), kNoLimit);
  EXPECT_EQ(limit_of("nonsense\n:\n"), kNoLimit);
  EXPECT_EQ(limit_of("4:memory:/absent\n"), kNoLimit);
}

TEST(MachineMemory, HasACommitLimitOnlyUnderStrictOvercommit) {
  TempFolder proc;
  std::filesystem::create_directories(proc.path("sys/vm"));
  proc.write("meminfo", "MemTotal:  9000 kB\nCommitLimit:    4500 kB\nCommitted_AS: 1 kB\n");
  proc.write("sys/vm/overcommit_memory", "0\n");
  EXPECT_EQ(commit_limit(proc.path()), kNoLimit);
  proc.write("sys/vm/overcommit_memory", "2\n");
  EXPECT_EQ(commit_limit(proc.path()), 4500U * 1024);
}

TEST(MachineMemory, IsWhatThisTestRunsIn) {
  EXPECT_GT(machine_memory_bytes(), uint64_t{64} << 20);
}

}  // namespace
}  // namespace kvorum

// What would end a server ends only the node, and leaves a reason.

#include <fcntl.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>

#include <array>
#include <fstream>
#include <vector>

#include "child_process.h"

namespace kvorum::test {
namespace {

using namespace std::chrono_literals;

// Accepts writes, but cannot be synced, and has nothing to read.
constexpr const char* kBrokenDevice = "/dev/null";

// The open files below `part` of the data folder.
std::vector<int> open_files(const Folder& folder, const std::string& part) {
  const std::string prefix = std::filesystem::canonical(folder.path()) / "data" / part / "";
  std::vector<int> files;
  for (const auto& entry : std::filesystem::directory_iterator("/proc/self/fd")) {
    std::error_code closed;
    if (!std::filesystem::read_symlink(entry, closed).string().starts_with(prefix)) continue;
    files.push_back(std::stoi(entry.path().filename()));
  }
  return files;
}

void swap_disk(const Folder& folder, const std::string& part, const char* device) {
  const int replacement = open(device, O_RDWR | O_CLOEXEC);
  // ThreadSanitizer would take dup2() for a race.
  for (const int file : open_files(folder, part)) syscall(SYS_dup3, replacement, file, O_CLOEXEC);
}

// From now on, pwrite() finds no space on any thread. As on a real disk, the log's segment has its
// space already: the node may log a space budget at any time.
void fill_disk(const Folder& folder) {
  std::vector<sock_filter> steps{BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(seccomp_data, nr)),
                                 BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_pwrite64, 1, 0),
                                 BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
                                 BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(seccomp_data, args))};
  for (const int file : open_files(folder, "wal")) {
    steps.push_back(BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, static_cast<uint32_t>(file), 0, 1));
    steps.push_back(BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW));
  }
  steps.push_back(BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | ENOSPC));
  const sock_fprog program{static_cast<uint16_t>(steps.size()), steps.data()};
  ASSERT_EQ(prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0), 0);
  ASSERT_EQ(syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, SECCOMP_FILTER_FLAG_TSYNC, &program), 0);
}

void set_soft_limit(int resource, rlim_t value) {
  rlimit limit{};
  ASSERT_EQ(getrlimit(resource, &limit), 0);
  limit.rlim_cur = value;
  ASSERT_EQ(setrlimit(resource, &limit), 0);
}

void expect_failure(const Node& node, std::string_view words) {
  ASSERT_TRUE(eventually([&] { return node.status().state == Status::State::kFailed; }));
  EXPECT_NE(node.status().reason.find(words), std::string::npos) << node.status().reason;
  EXPECT_FALSE(node.leading_term());
  EXPECT_EQ(code_of(node.get("a", Consistency::kEventual)), Code::kClosed);
  EXPECT_EQ(code_of(node.put("a", "b")), Code::kClosed);
  EXPECT_EQ(code_of(node.watch("a")), Code::kClosed);
}

bool process_rests() {
  const std::clock_t before = std::clock();
  std::this_thread::sleep_for(100ms);
  return std::clock() - before < CLOCKS_PER_SEC / 100;
}

// -1 if the connection is refused.
int dial(const Port& port) {
  const int client = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const sockaddr_in address{AF_INET, htons(port.number()), {htonl(INADDR_LOOPBACK)}, {}};
  if (client < 0) throw std::runtime_error("cannot create a socket");
  if (connect(client, reinterpret_cast<const sockaddr*>(&address), sizeof(address)) == 0)
    return client;
  close(client);
  return -1;
}

struct ThreeMembers {
  ThreeMembers() {
    for (size_t i = 0; i < nodes.size(); ++i) {
      Options options{{"raft.peer_port", peer_ports[i].text()}, {"server.port", ports[i].text()}};
      if (i > 0) options["raft.join"] = "127.0.0.1:" + peer_ports[0].text();
      nodes[i] = std::make_unique<TestNode>(options);
    }
    // Only voters can lead.
    for (size_t i = 1; i < nodes.size(); ++i) EXPECT_TRUE(make_leader(*nodes[i]));
  }

  static bool make_leader(const Node& node) {
    return eventually([&] {
      (void)node.execute({"RAFT", "TRANSFER", std::to_string(node.status().node)}).wait();
      return node.status().leads();
    });
  }

  std::array<Port, 3> ports;
  std::array<Port, 3> peer_ports;
  std::array<std::unique_ptr<TestNode>, 3> nodes;
};

TEST(Failure, AFailedSyncOfTheLogEndsEverythingThatWaits) {
  in_child_process([] {
    const TestNode node;
    const Watch watch = node.watch("*").value();
    const auto blocked = node.execute({"BLPOP", "jobs", "0"});
    swap_disk(node, "wal", kBrokenDevice);
    EXPECT_FALSE(node.put("a", "1").wait().ok());
    expect_failure(node, "sync");
    EXPECT_EQ(code_of(blocked), Code::kUncertain);
    EXPECT_EQ(code_of(watch.poll(kPatience)), Code::kClosed);
    EXPECT_TRUE(eventually(process_rests));
    EXPECT_EQ(code_of(Node::open(options_in(node))), Code::kRefused);
  });
}

TEST(Failure, TheLimitOnFileSizesRaisesNoSignal) {
  in_child_process([] {
    const TestNode node;
    set_soft_limit(RLIMIT_FSIZE, 1 << 16);
    EXPECT_FALSE(node.put("a", std::string(1 << 18, 'x')).wait().ok());
    expect_failure(node, "too large");
  });
}

TEST(Failure, AFailedCheckpointDoesNotHoldUpClosing) {
  in_child_process([] {
    const TestNode node;
    node.put("a", "1").value();
    swap_disk(node, "store", kBrokenDevice);
    node.close();
    expect_failure(node, "storage engine");
    EXPECT_TRUE(eventually(process_rests));
  });
}

TEST(Failure, AFullDiskDoesNotHoldUpClosing) {
  in_child_process([] {
    const TestNode node;
    node.put("a", "1").value();
    fill_disk(node);
    node.close();
    expect_failure(node, "disk was full");
    EXPECT_TRUE(eventually(process_rests));
  });
}

TEST(Failure, AThreadOfTheHostThatReadsADamagedPageReturns) {
  in_child_process([] {
    TestNode node;
    for (int i = 0; i < 500; ++i) (void)node.put(std::to_string(i), std::string(1000, 'x'));
    node.reopen();
    swap_disk(node, "store", "/dev/zero");
    EXPECT_EQ(code_of(node.execute({"MGET", "2", "3", "4"}, Consistency::kEventual)),
              Code::kClosed);
    expect_failure(node, "storage engine");
    EXPECT_TRUE(eventually(process_rests));
  });
}

TEST(Failure, ADamagedStoreIsNotOpenedAndLeavesNoPortOpen) {
  in_child_process([] {
    const TestNode node;
    node.put("a", "1").value();
    node.close();
    for (const auto& file : std::filesystem::directory_iterator(node.path() + "/data/store")) {
      if (file.path().filename().string().starts_with("WiredTiger")) continue;
      std::fstream(file.path()).seekp(4096) << std::string(file.file_size(), 'x');
    }
    const Port port;
    EXPECT_EQ(code_of(Node::open(options_in(node, {{"server.port", port.text()}}))),
              Code::kRefused);
    EXPECT_EQ(dial(port), -1);
  });
}

// The sanitizers need descriptors themselves.
#ifndef KVORUM_SANITIZE
TEST(Failure, OpeningSucceedsOnceThereAreEnoughDescriptors) {
  in_child_process([] {
    const Folder folder;
    set_soft_limit(RLIMIT_NOFILE, 256);
    std::vector<int> taken;
    for (int fd = dup(STDERR_FILENO); fd >= 0; fd = dup(STDERR_FILENO)) taken.push_back(fd);
    while (!Node::open(options_in(folder)).ok()) {
      ASSERT_FALSE(taken.empty());
      close(taken.back());
      taken.pop_back();
    }
  });
}

TEST(Failure, RunningOutOfDescriptorsHalfwayLeavesNoPortOpen) {
  in_child_process([] {
    // An event loop takes four descriptors, and each round leaves one more.
    rlim_t limit = 100;
    for (rlim_t round = 0; round < 4; ++round) {
      const Folder folder;
      const Port port;
      set_soft_limit(RLIMIT_NOFILE, limit);
      const Options options{{"server.io_threads", "32"}, {"server.port", port.text()}};
      EXPECT_EQ(code_of(Node::open(options_in(folder, options))), Code::kRefused);
      limit += 100 + round;
      set_soft_limit(RLIMIT_NOFILE, limit);
      EXPECT_TRUE(eventually([&] { return dial(port) < 0; }));
    }
  });
}
#endif

TEST(Failure, TheOthersTakeOverFromAFailedLeader) {
  in_child_process([] {
    const ThreeMembers cluster;
    const TestNode& leader = *cluster.nodes[2];
    const int client = dial(cluster.ports[2]);
    std::array<char, 7> pong{};
    ASSERT_EQ(send(client, "PING\r\n", 6, 0), 6);
    ASSERT_EQ(recv(client, pong.data(), pong.size(), MSG_WAITALL), 7);
    leader.put("before", "1").value();
    swap_disk(leader, "wal", kBrokenDevice);
    (void)leader.put("a", "1").wait();
    expect_failure(leader, "sync");
    EXPECT_LE(recv(client, pong.data(), pong.size(), 0), 0);
    EXPECT_TRUE(eventually([&] { return dial(cluster.ports[2]) < 0; }));
    EXPECT_TRUE(eventually([&] { return cluster.nodes[0]->put("after", "2").wait().ok(); }));
    EXPECT_EQ(cluster.nodes[1]->get("before").value(), "1");
  });
}

TEST(Failure, ARemovedMemberSaysSo) {
  const ThreeMembers cluster;
  const std::string id = std::to_string(cluster.nodes[0]->status().node);
  EXPECT_TRUE(eventually([&] {
    (void)cluster.nodes[2]->execute({"RAFT", "REMOVE", id}).wait();
    return cluster.nodes[0]->status().state != Status::State::kRunning;
  }));
  expect_failure(*cluster.nodes[0], "no longer a member");
}

TEST(Failure, ShutdownStopsOnlyTheNode) {
  TestNode node;
  node.put("a", "1").value();
  (void)node.execute({"SHUTDOWN"}).wait();
  ASSERT_TRUE(eventually([&] { return node.status().state == Status::State::kStopped; }));
  EXPECT_EQ(code_of(node.get("a")), Code::kClosed);
  node.reopen();
  EXPECT_EQ(node.get("a").value(), "1");
}

#ifdef KVORUM_DAMAGE_STORE
TEST(Failure, AMemberWhoseDataDifferIsRebuiltAndKeepsItsWatches) {
  const ThreeMembers cluster;
  TestNode& node = *cluster.nodes[1];
  node.put("a", "right").value();
  node.close();
  ASSERT_EQ(std::system((KVORUM_DAMAGE_STORE " " + node.path() + "/data/store a").c_str()), 0);
  node.reopen();
  std::optional<Result<Watch>> watch;
  ASSERT_TRUE(eventually([&] { return watch.emplace(node.watch("b")).ok(); }));
  EXPECT_TRUE(eventually([&] {
    const auto read = node.get("a", Consistency::kEventual).wait();
    if (read.ok() && read.value() == "right") return true;
    if (read.ok()) (void)cluster.nodes[2]->execute({"RAFT", "CHECK"}).wait();
    return false;
  }));
  node.put("b", "1").value();
  EXPECT_EQ(next_event(watch->value()).value, "1");
}
#endif

}  // namespace
}  // namespace kvorum::test

#include "node_harness.h"

#include <arpa/inet.h>
#include <fmt/format.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <utility>

#include "base/logger.h"
#include "tests/base/sanitized.h"
#include "tests/base/scratch.h"

namespace kvorum::server {

namespace {

sockaddr_in loopback(uint16_t port) {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  address.sin_port = htons(port);
  return address;
}

sockaddr_in own_address(int fd) {
  sockaddr_in address{};
  socklen_t size = sizeof(address);
  EXPECT_EQ(getsockname(fd, reinterpret_cast<sockaddr*>(&address), &size), 0);
  return address;
}

// The port was free a moment ago. Another process may take it first, so the caller tries again.
uint16_t free_port() {
  net::Fd fd(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
  sockaddr_in address = loopback(0);
  EXPECT_EQ(bind(fd.get(), reinterpret_cast<sockaddr*>(&address), sizeof(address)), 0);
  return ntohs(own_address(fd.get()).sin_port);
}

}  // namespace

std::vector<uint32_t> loop_counts() {
  if (kSanitized && !full_size()) return {3};
  return {1, 3};
}

NodeHarness::NodeHarness(uint32_t io_threads, const std::function<void(Config&)>& change)
    : folder_(new_scratch_folder()) {
  std::ofstream(config_file()).flush();
  set_log_level(LogLevel::kError);
  config_.node.data_dir = folder_ + "/data";
  config_.node.backup_dir = folder_;
  config_.server.bind = {"127.0.0.1"};
  config_.server.enable_debug_command = DebugCommand::kYes;
  config_.server.io_threads = io_threads;
  // Requests can be slow on a busy machine. One that hangs fails its test before it times out.
  config_.server.request_timeout_ms = std::chrono::milliseconds(2 * kPatience).count();
  config_.storage.wal_segment_bytes = 4 << 20;
  config_.storage.min_free_bytes = 0;
  config_.log.level = LogLevel::kError;
  if (change) change(config_);
  chooses_peer_port_ = config_.raft.peer_port == 0;
  start();
}

NodeHarness::~NodeHarness() {
  stop();
  std::error_code ignored;
  std::filesystem::remove_all(folder_, ignored);
}

void NodeHarness::start() {
  constexpr int kTriesMax = 20;
  for (int tries = 1; node_ == nullptr; ++tries) {
    config_.server.port = free_port();
    // If its default peer port is taken, a node starts without one.
    if (chooses_peer_port_) config_.raft.peer_port = free_port();
    Result<std::unique_ptr<Node>> opened = Node::open(config_, config_file());
    if (opened) {
      node_ = std::move(*opened);
    } else if (tries == kTriesMax) {
      ADD_FAILURE() << opened.error().message;
      std::abort();
    }
  }
  thread_ = std::thread([this] {
    Status ended = node_->run(false);
    EXPECT_TRUE(ended) << ended.error().message;
  });
}

void NodeHarness::stop(ShutdownMode mode) {
  if (node_ == nullptr) return;
  node_->stop(mode);
  thread_.join();
  node_.reset();
}

void NodeHarness::restart() {
  stop();
  start();
}

TestClient::TestClient(uint16_t port) : fd_(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
  sockaddr_in address = loopback(port);
  EXPECT_EQ(connect(fd_.get(), reinterpret_cast<sockaddr*>(&address), sizeof(address)), 0);
  int on = 1;
  setsockopt(fd_.get(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
}

void TestClient::send_args(Args args) {
  std::string request = fmt::format("*{}\r\n", args.size());
  for (std::string_view arg : args) request += fmt::format("${}\r\n{}\r\n", arg.size(), arg);
  send_bytes(request);
}

void TestClient::send_bytes(std::string_view bytes) {
  while (!bytes.empty()) {
    ssize_t sent = ::send(fd_.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (sent < 0 && errno == EINTR) continue;
    if (sent < 0) return;  // the server has closed the connection, which receiving will show
    bytes.remove_prefix(static_cast<size_t>(sent));
  }
}

// Waits for bytes. False if the connection has ended.
bool TestClient::fill() {
  pollfd readable{fd_.get(), POLLIN, 0};
  int ready = poll(&readable, 1, static_cast<int>(std::chrono::milliseconds(kPatience).count()));
  if (ready == 0) {
    ADD_FAILURE() << "the server sends nothing";
    return false;
  }
  std::array<char, 65536> buffer;
  ssize_t got = recv(fd_.get(), buffer.data(), buffer.size(), 0);
  if (got <= 0) return false;
  parser_.feed(std::string_view(buffer.data(), static_cast<size_t>(got)));
  return true;
}

resp::Value TestClient::receive() {
  while (true) {
    Result<std::optional<resp::Value>> reply = parser_.next();
    if (!reply) {
      ADD_FAILURE() << reply.error().message;
      return {};
    }
    if (*reply) return std::move(**reply);
    if (fill()) continue;
    resp::Value end;
    end.type = resp::Value::Type::kError;
    end.text = "connection closed";
    return end;
  }
}

std::string TestClient::receive_bytes(std::string_view end) {
  std::string bytes;
  char byte = 0;
  while (!bytes.ends_with(end)) {
    pollfd readable{fd_.get(), POLLIN, 0};
    const auto patience = static_cast<int>(std::chrono::milliseconds(kPatience).count());
    if (poll(&readable, 1, patience) != 1 || recv(fd_.get(), &byte, 1, 0) != 1) {
      ADD_FAILURE() << "the server sends no more than " << bytes;
      break;
    }
    bytes.push_back(byte);
  }
  return bytes;
}

bool TestClient::closed_by_server() {
  if (parser_.buffered() > 0) return false;
  pollfd readable{fd_.get(), POLLIN, 0};
  int ready = poll(&readable, 1, static_cast<int>(std::chrono::milliseconds(kPatience).count()));
  char byte = 0;
  return ready == 1 && recv(fd_.get(), &byte, 1, 0) <= 0;
}

void TestClient::end_output() {
  ::shutdown(fd_.get(), SHUT_WR);
}

std::string TestClient::address() const {
  return fmt::format("127.0.0.1:{}", ntohs(own_address(fd_.get()).sin_port));
}

}  // namespace kvorum::server

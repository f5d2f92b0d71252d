// What the tests of libkvorum share. They use only its public header.
#pragma once

#include <gtest/gtest.h>
#include <kvorum/kvorum.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <functional>
#include <mutex>
#include <thread>

#include "tests/base/eventually.h"
#include "tests/base/scratch.h"

namespace kvorum::test {

inline constexpr std::chrono::seconds kPatience{60};

// Runs `work(0)`, `work(1)`, ... at the same time, and waits for them.
inline void in_threads(size_t count, const std::function<void(size_t)>& work) {
  std::vector<std::thread> threads(count);
  for (size_t i = 0; i < count; ++i)
    threads[i] = std::thread([&work, i] { EXPECT_NO_THROW(work(i)); });
  for (std::thread& thread : threads) thread.join();
}

// nullopt if there is no error.
template <class T>
std::optional<Code> code_of(const Result<T>& result) {
  return result.ok() ? std::nullopt : std::optional(result.error().code());
}
template <class T>
std::optional<Code> code_of(const Future<T>& future) {
  return code_of(future.wait());
}

class Folder {
 public:
  Folder() : path_(new_scratch_folder()) {}
  ~Folder() {
    std::error_code ignored;
    std::filesystem::remove_all(path_, ignored);
  }
  Folder(const Folder&) = delete;
  Folder& operator=(const Folder&) = delete;
  const std::string& path() const { return path_; }

 private:
  std::string path_;
};

// A port that a node can listen on. It stays bound, so the system gives it to nobody else.
class Port {
 public:
  Port() : socket_(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    const int on = 1;
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof(address);
    auto* generic = reinterpret_cast<sockaddr*>(&address);
    if (socket_ < 0 || setsockopt(socket_, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) != 0 ||
        bind(socket_, generic, size) != 0 || getsockname(socket_, generic, &size) != 0)
      throw std::runtime_error("cannot reserve a port");
    number_ = ntohs(address.sin_port);
  }
  ~Port() { close(socket_); }
  Port(const Port&) = delete;
  Port& operator=(const Port&) = delete;
  uint16_t number() const { return number_; }
  std::string text() const { return std::to_string(number_); }

 private:
  int socket_;
  uint16_t number_ = 0;
};

// Adds the tests' defaults to `options`.
inline Options options_in(const Folder& folder, Options options = {}) {
  options.insert({{"node.data_dir", folder.path() + "/data"},
                  {"server.bind", "127.0.0.1"},
                  {"server.request_timeout_ms", "60000"},
                  {"storage.wal_segment_bytes", "4MiB"},
                  {"storage.min_free_bytes", "1MiB"},
                  {"log.level", "error"}});
  return options;
}

// A node in a folder of its own.
class TestNode : public Folder, public Node {
 public:
  explicit TestNode(Options options = {})
      : Node(Node::open(options_in(*this, options)).value()), options_(std::move(options)) {}

  void reopen() {
    close();
    Node::operator=(Node::open(options_in(*this, options_)).value());
  }

 private:
  Options options_;
};

// What callbacks have reported. Declare it before the node.
template <class T>
class Collected {
 public:
  void add(T item) {
    const std::lock_guard lock(mutex_);
    items_.push_back(std::move(item));
  }
  std::vector<T> all() const {
    const std::lock_guard lock(mutex_);
    return items_;
  }
  bool reaches(size_t count) const {
    return eventually([&] { return all().size() >= count; });
  }

 private:
  mutable std::mutex mutex_;
  std::vector<T> items_;
};

// Throws if the watch reports an error, or nothing.
inline Event next_event(const Watch& watch) {
  std::optional<Event> event = watch.poll(kPatience).value();
  if (!event) throw std::runtime_error("the watch is silent");
  return std::move(*event);
}

}  // namespace kvorum::test

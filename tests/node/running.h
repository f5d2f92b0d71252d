// Running: a node, and the connection that sets its options.
#pragma once

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <string>
#include <string_view>

#include "tests/server/tracking_client.h"

namespace kvorum::server {

struct Running {
  NodeHarness harness{1, [](Config& config) {
                        config.storage.max_value_bytes = 256 << 10;
                        config.watch.watcher_buffer_size = 50;
                        config.watch.progress_interval_ms = 3'600'000;
                      }};
  TestClient client{harness};

  void set(std::string_view name, std::string_view value) {
    EXPECT_EQ(client.text("CONFIG", "SET", name, value), "OK") << name << " " << value;
  }
  std::string info(std::string_view field) {
    const std::string text = client.run("INFO", "everything").text;
    const size_t at = text.find(fmt::format("\n{}:", field));
    if (at == std::string::npos) return "no field";
    const size_t begin = text.find(':', at) + 1;
    return text.substr(begin, text.find('\r', begin) - begin);
  }
  uint64_t number(std::string_view field) { return std::stoull(info(field)); }
  // The reply that a new connection gets.
  template <class... Words>
  std::string ask_anew(const Words&... words) {
    return TestClient(harness).text(words...);
  }
};

}  // namespace kvorum::server

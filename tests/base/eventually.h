// Waits for a condition that another thread or process makes true.
#pragma once

#include <gtest/gtest.h>

#include <chrono>
#include <functional>
#include <thread>

namespace kvorum {

// Calls `done` until it returns true. If this takes too long, fails the test and returns false.
inline bool eventually(const std::function<bool()>& done,
                       std::chrono::seconds patience = std::chrono::seconds(60)) {
  const auto deadline = std::chrono::steady_clock::now() + patience;
  while (!done()) {
    if (std::chrono::steady_clock::now() > deadline) {
      ADD_FAILURE() << "the condition is still false after " << patience.count() << " s";
      return false;
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
  return true;
}

}  // namespace kvorum

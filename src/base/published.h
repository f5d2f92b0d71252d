// Published: an immutable value that any thread may read or replace. A reader keeps the one it got.
#pragma once

#include <memory>
#include <utility>

namespace kvorum {

// In GCC 12, std::atomic<std::shared_ptr> draws false reports from ThreadSanitizer. Later versions
// deprecate the functions that it replaces.
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wdeprecated-declarations"

template <typename T>
class Published {
 public:
  Published() = default;  // null until the first store()
  explicit Published(std::shared_ptr<const T> value) : value_(std::move(value)) {}

  std::shared_ptr<const T> load() const { return std::atomic_load(&value_); }
  void store(std::shared_ptr<const T> value) { std::atomic_store(&value_, std::move(value)); }

 private:
  std::shared_ptr<const T> value_;
};

#pragma GCC diagnostic pop

}  // namespace kvorum

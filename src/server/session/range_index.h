// RangeIndex: finds the subscriptions whose range contains a key. It is an interval tree (Cormen et
// al., 14.3) on libstdc++'s red-black tree. A key costs a logarithm for each match, however many
// other ranges there are. Used by one thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string_view>

namespace kvorum {
struct KeyBounds;
}

namespace kvorum::server {

struct Subscription;

class RangeIndex {
 public:
  using Visit = std::function<void(Subscription& subscription)>;

  RangeIndex();
  RangeIndex(RangeIndex&&) noexcept;
  RangeIndex& operator=(RangeIndex&&) noexcept;
  ~RangeIndex();

  // The subscription must not move until it is removed with the same range.
  void add(uint32_t database, const KeyBounds& bounds, Subscription& subscription);
  void remove(uint32_t database, const KeyBounds& bounds, Subscription& subscription);
  bool empty() const { return tree_ == nullptr; }
  // Returns the number of ranges that it has looked at.
  size_t for_each_match(uint32_t database, std::string_view key, const Visit& visit) const;

 private:
  struct Tree;

  std::unique_ptr<Tree> tree_;  // null while there are no ranges
};

}  // namespace kvorum::server

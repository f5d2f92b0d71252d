// RangeIndex: finds the values whose range contains a key. It is an interval tree (Cormen et al.,
// 14.3) on libstdc++'s red-black tree. A key costs a logarithm for each match, however many other
// ranges there are. Used by one thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>

#include "base/function_ref.h"

namespace kvorum {

struct KeyBounds;

// Without types, so that the tree is compiled only once.
class PointerRanges {
 public:
  PointerRanges();
  PointerRanges(PointerRanges&&) noexcept;
  PointerRanges& operator=(PointerRanges&&) noexcept;
  ~PointerRanges();

  void add(uint32_t database, const KeyBounds& bounds, void* value);
  void remove(uint32_t database, const KeyBounds& bounds, void* value);
  bool empty() const { return tree_ == nullptr; }
  size_t for_each_match(uint32_t database, std::string_view key,
                        FunctionRef<void(void*)> visit) const;

 private:
  struct Tree;

  std::unique_ptr<Tree> tree_;  // null while there are no ranges
};

template <class Value>
class RangeIndex {
 public:
  // The value must not move until it is removed with the same range.
  void add(uint32_t database, const KeyBounds& bounds, Value& value) {
    ranges_.add(database, bounds, &value);
  }
  void remove(uint32_t database, const KeyBounds& bounds, Value& value) {
    ranges_.remove(database, bounds, &value);
  }
  bool empty() const { return ranges_.empty(); }
  // Returns the number of ranges that it has looked at.
  size_t for_each_match(uint32_t database, std::string_view key,
                        FunctionRef<void(Value&)> visit) const {
    return ranges_.for_each_match(database, key,
                                  [visit](void* value) { visit(*static_cast<Value*>(value)); });
  }

 private:
  PointerRanges ranges_;
};

}  // namespace kvorum

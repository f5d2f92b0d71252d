// SharedValue<T>: an immutable value that its copies share, for large values that are copied often
// and replaced rarely. Never empty. Compares by value.
#pragma once

#include <memory>
#include <utility>

namespace kvorum {

template <class T>
class SharedValue {
 public:
  SharedValue() : value_(std::shared_ptr<const T>(), &initial()) {}
  explicit SharedValue(T value) : value_(std::make_shared<const T>(std::move(value))) {}

  const T& operator*() const { return *value_; }
  const T* operator->() const { return value_.get(); }
  bool operator==(const SharedValue& other) const {
    return value_ == other.value_ || *value_ == *other.value_;
  }

 private:
  // Never destroyed: an embedded node may outlive the static objects of its program.
  static const T& initial() {
    static const T& kValue = *new T();
    return kValue;
  }

  std::shared_ptr<const T> value_;
};

}  // namespace kvorum

// FunctionRef: refers to a callable without owning it, so unlike std::function it never allocates.
// For parameters: the callable must outlive it.
#pragma once

#include <type_traits>
#include <utility>

namespace kvorum {

template <class Signature>
class FunctionRef;

template <class Result, class... Parameters>
class FunctionRef<Result(Parameters...)> {
 public:
  template <class Callable>
  requires std::is_invocable_r_v<Result, const Callable&, Parameters...> FunctionRef(
      const Callable& callable)  // NOLINT(google-explicit-constructor)
      : callable_(&callable), call_([](const void* called, Parameters... parameters) -> Result {
          return (*static_cast<const Callable*>(called))(std::forward<Parameters>(parameters)...);
        }) {}

  Result operator()(Parameters... parameters) const {
    return call_(callable_, std::forward<Parameters>(parameters)...);
  }

 private:
  const void* callable_;
  Result (*call_)(const void*, Parameters...);
};

}  // namespace kvorum

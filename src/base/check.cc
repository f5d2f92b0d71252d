#include "base/check.h"

#include <cstdio>
#include <cstdlib>

#include "base/compartment.h"

namespace kvorum {

void check_failed(const char* file, int line, const char* condition, std::string_view detail) {
  const std::string message = fmt::format("CHECK failed at {}:{}: {}{}{}", file, line, condition,
                                          detail.empty() ? "" : ": ", detail);
  if (Compartment* compartment = Compartment::current()) compartment->fail(message);
  fmt::print(stderr, "kvorum: {}\n", message);
  std::fflush(stderr);
  std::abort();
}

void die(std::string_view message) {
  if (Compartment* compartment = Compartment::current()) compartment->fail(message);
  fmt::print(stderr, "kvorum: fatal: {}\n", message);
  std::fflush(stderr);
  std::_Exit(1);
}

}  // namespace kvorum

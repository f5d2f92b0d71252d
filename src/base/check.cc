#include "base/check.h"

#include <cstdio>
#include <cstdlib>

#include "base/compartment.h"
#include "base/last_words.h"

namespace kvorum {

void check_failed(const char* file, int line, const char* condition, std::string_view detail) {
  const std::string message = fmt::format("CHECK failed at {}:{}: {}{}{}", file, line, condition,
                                          detail.empty() ? "" : ": ", detail);
  if (Compartment* compartment = Compartment::current()) compartment->fail(message);
  begin_last_words(FatalEnd::kAbort, message);
  std::fprintf(stderr, "kvorum: %s\n", message.c_str());
  std::fflush(stderr);
  std::abort();
}

void die(std::string_view message) {
  if (Compartment* compartment = Compartment::current()) compartment->fail(message);
  begin_last_words(FatalEnd::kStatusOne, message);
  // fmt::print() would throw if standard error is a closed pipe.
  std::fprintf(stderr, "kvorum: fatal: %.*s\n", static_cast<int>(message.size()), message.data());
  std::fflush(stderr);
  std::_Exit(1);
}

}  // namespace kvorum

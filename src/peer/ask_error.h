// AskError: why a question at a peer port has no answer.
#pragma once

#include <cstdint>
#include <utility>

#include "base/result.h"

namespace kvorum::peer {

struct AskError : Error {
  enum class Kind : uint8_t {
    kOther,    // something at the address has responded, or this machine could not ask
    kSilence,  // not a byte has arrived
    kLate,     // the node has responded, but has not answered in time
  };

  AskError(Error error, Kind how = Kind::kOther) : Error(std::move(error)), kind(how) {}

  Kind kind;
};

}  // namespace kvorum::peer

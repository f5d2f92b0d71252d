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

// The refusal of a member that does not know yet whether clients must log in.
inline constexpr std::string_view kHasDataButNoLeader =
    "this node has data, but no leader, and needs the peer secret until it has one";

}  // namespace kvorum::peer

// Claim: what a node says about its cluster to a node of another one. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "identity/lineage.h"
#include "replica/members/first_write.h"

namespace kvorum::identity {

struct Claim {
  enum class State : uint8_t {
    kForming,      // its takeover may yet come to nothing
    kEstablished,  // but the node hears no leader, or cannot go on
    kServing,
  };
  State state = State::kForming;
  Lineage lineage;
  replica::WriteMark writes = {};  // as committed
  std::string address = {};        // the node's peer address; earlier versions name none

  bool serves() const { return state == State::kServing; }
  bool has_yielded() const { return writes.state == replica::WriteMark::State::kYielded; }

  //   text = ("serving " | "established " | "forming ") Lineage::text() ["at " address ";"] [mark]
  std::string text() const;
  static std::optional<Claim> parse(std::string_view text);
};

// Whether the cluster of `own` has to stop for its rival. However old the claims are, the clusters
// that really yield never form a cycle.
bool yields_to(const Claim& own, const Claim& rival);

}  // namespace kvorum::identity

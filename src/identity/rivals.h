// Rivals: the part of identity::Core for two clusters that have a common ancestor, while neither
// descends from the other. README.md has the rules.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "identity/claim.h"
#include "identity/context.h"

namespace kvorum::identity {

class Rivals {
 public:
  explicit Rivals(Context& context) : context_(context) {}

  // This node has met `other`, which is established. Has this cluster yield, or raises the alert.
  void met(const Claim& other);
  // Raises the alert if both clusters serve.
  void stand_beside(const Claim& other);
  // Whether this node has begun a takeover that has lost its voters to a later one.
  bool has_lost_voters_to(const Lineage& other) const;
  // Forgets the rivals that have not been met for a while.
  void look();
  // The clusters that serve beside this one until an operator decides, with a peer address of each.
  std::map<std::string, std::string> standing() const;

 private:
  struct Sighting {
    std::string address;
    Monotonic seen{0};
    std::optional<Monotonic> logged;
  };

  Context& context_;
  std::map<std::string, Sighting> sightings_;  // by cluster
  bool asks_to_yield_ = false;
};

}  // namespace kvorum::identity

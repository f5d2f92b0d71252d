// Basic types of the consensus core, shared with storage: ids, entries, hard state, configuration.
// Entries are immutable and shared; everything here is plain data.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/clock.h"
#include "base/feature_level.h"
#include "base/strong.h"

namespace kvorum::raft {

using Term = Strong<struct TermTag>;
using Index = Strong<struct IndexTag>;
// 0 means no node. Chosen at random when a data folder is created, and never reused for another.
using NodeId = Strong<struct NodeIdTag>;

inline constexpr NodeId kNoNode{};

struct EntryId {
  Term term;
  Index index;
  constexpr auto operator<=>(const EntryId&) const = default;
};

enum class EntryKind : uint8_t {
  kNoop = 0,           // the first entry of a leader's term; carries nothing
  kCommands = 1,       // `data` is a batch of commands, opaque to the core
  kConfiguration = 2,  // `data` is an encoded Configuration
};

struct Entry {
  EntryId id;
  EntryKind kind = EntryKind::kNoop;
  // The leader's time. Never less than that of the previous entry, even across leaders.
  UnixMillis stamp = 0;
  std::string data;

  // What the entry contributes to every limit in bytes.
  size_t bytes() const { return data.size() + sizeof(Entry); }
};

using EntryPtr = std::shared_ptr<const Entry>;

struct HardState {
  Term term;
  NodeId vote;
  // A hint: up to where the log is known to be committed. May lag, but is never ahead.
  Index commit;
  bool operator==(const HardState&) const = default;
};

struct Member {
  NodeId id;
  std::string peer_address;    // host:port for other members; empty on a node with no peer port
  std::string client_address;  // host:port announced to clients; may be empty
  std::string site = {};       // where it runs; may be empty
  bool replica = false;        // a learner that stays one until an operator decides otherwise

  // Whether it uses what came with the feature level of sites.
  bool has_place() const { return replica || !site.empty(); }
  auto operator<=>(const Member&) const = default;
};

// While `outgoing` is not empty the configuration is joint: a majority of `voters` and a majority
// of `outgoing` must agree (dissertation, 4.3).
struct Configuration {
  std::vector<NodeId> voters;
  std::vector<NodeId> outgoing;
  std::vector<NodeId> learners;
  std::vector<Member> members;  // addresses of everyone above, sorted by id
  // Former members, which can never join again, so that a delayed request does not bring them back:
  // the last kRemovedRemembered, oldest first. Maintained by the core.
  std::vector<NodeId> removed;
  // The feature level of the cluster (base/feature_level.h). It never falls.
  FeatureLevel level{};
  // The clusters that this one descends from (identity/lineage.h). The core does not read it.
  std::string lineage = {};
  // Their lost members, with id and peer address, until the address is a member's again.
  std::vector<Member> given_up = {};
  bool has_ancestry() const { return !lineage.empty() || !given_up.empty(); }
  bool operator==(const Configuration&) const = default;
};
inline constexpr size_t kRemovedRemembered = 1000;

// The format of a kConfiguration entry's data, and of the configuration kept with a snapshot.
std::string encode(const Configuration& configuration);
// False if `bytes` do not encode a configuration.
[[nodiscard]] bool decode(std::string_view bytes, Configuration& configuration);
// The feature level of an encoded configuration. Also works for newer versions that can't be
// decoded here.
FeatureLevel encoded_level(std::string_view bytes);

// Describes what a state machine's snapshot contains.
struct SnapshotMeta {
  EntryId last;  // the last entry it contains
  UnixMillis stamp = 0;
  Configuration configuration;
  bool operator==(const SnapshotMeta&) const = default;
};

}  // namespace kvorum::raft

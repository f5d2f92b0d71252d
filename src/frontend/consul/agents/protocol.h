// What `kvorum agent` asks of a member, beyond Consul's API. All are PUT, with a token. Any thread.
//   rights    [path...] -> [0 | kMayRead | kMayWrite | both...]
//   heartbeat {Node, ID, Address, FormerAddress, Insists, IsKnown, Meta, TaggedAddresses, Checks,
//              States, Unproven, Digest, Defers} -> {Node, Datacenter, Member, Members, IsWhole,
//              FormerNodes?, IsDeferred?, Instances?: [{Service, ID, Fingerprint}...]}
//   publish   {Node, Service, ID, Value?, States, Unproven, KeepsTags} -> true | {Tags}
//   dns?options=&bytes=[&tcp]  the bytes of a query -> those of its reply
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/sip_hash.h"
#include "client/registry/registry.h"
#include "frontend/consul/json.h"

namespace kvorum::consul::agents {

// A path is a key without services.prefix.
inline constexpr std::string_view kRightsPath = "/v1/kvorum/agent/rights";
// Instances are only listed if the digest is not theirs. Without IsWhole, the node was only
// renewed. With Defers, a node that has failed stays failed if its instances differ. Member is the
// client address of the one that answers, and Members are those of the live ones at its site.
// Unless IsKnown, FormerNodes are the other nodes with the ID.
inline constexpr std::string_view kHeartbeatPath = "/v1/kvorum/agent/heartbeat";
// An agent publishes each check as one that it reports, so no member runs it. The checks whose
// ids are in Unproven keep their states, unless their node has failed. With KeepsTags, an instance
// that exists keeps its tags, and the reply has them.
inline constexpr std::string_view kPublishPath = "/v1/kvorum/agent/publish";
inline constexpr std::string_view kDnsPath = "/v1/kvorum/agent/dns";

// These begin the refusal of a heartbeat whose node is alive at another address.
inline constexpr std::string_view kTwinWords = "An agent with the same id";

inline constexpr unsigned kMayRead = 1;
inline constexpr unsigned kMayWrite = 2;

// Both sides must write them alike, or their fingerprints would differ.
inline void set_tags(Json::object_t& value, const Json& tags) {
  tags.empty() ? void(value.erase("tags")) : void(value["tags"] = tags);
}

// Of an instance's value, and the states of its checks by their ids. A digest is their sum.
inline uint64_t fingerprint_of(std::string_view value, const client::ByName<std::string>& states) {
  uint64_t hash = sip_hash({}, value);
  for (const auto& [id, state] : states) hash = sip_hash({hash, sip_hash({}, id)}, state);
  return hash;
}

}  // namespace kvorum::consul::agents

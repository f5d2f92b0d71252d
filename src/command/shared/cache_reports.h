// How the members' options and CONFIG SET become the CacheRules below
// FeatureLevel::has_settings(). The state also has what each member was started with:
//
// - A member's first report only sets what nobody has set, and nothing if the member is joining.
// - A later one sets what the operator has edited since, and unsets what was taken out.
// - While eviction is held back, a start sets the policy only under kvorum's own name for it.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "raft/types.h"
#include "state/cache/cache_rules.h"
#include "storage/store/store.h"

namespace kvorum::command {

//   start = options confirmed:u8 count:varint prefix:bytes*
struct CacheStart {
  CacheOptions options;
  bool confirmed = false;  // the policy was given as cache.policy
  std::vector<std::string> registry_prefixes;

  bool operator==(const CacheStart&) const = default;
};

//   report = node:varint joins:u8 start wanted:options
struct CacheReport {
  uint64_t node = 0;
  bool joins = false;  // this is the member's first start
  CacheStart start;
  CacheOptions wanted = {};  // by CONFIG SET

  std::string encode() const;
  static std::optional<CacheReport> decode(std::string_view bytes);
};

//   kAfterBodies "Es" -> (node:varint start)*
class ReportedCaches {
 public:
  static ReportedCaches read(storage::View& view);
  static std::string row();
  std::string encode_starts() const;

  const CacheRules& rules() const { return rules_; }
  bool knows(uint64_t node) const { return starts_.contains(node); }
  // Whether the member has to report this start. In a cluster that has never heard of caches,
  // members that name no policy stay silent.
  bool awaits(const CacheReport& report) const;
  void hear(const CacheReport& report, const raft::Configuration& cluster);

 private:
  void note_start(const CacheReport& report);

  bool exists_ = false;
  CacheRules rules_;
  std::map<uint64_t, CacheStart> starts_;  // by member
};

}  // namespace kvorum::command

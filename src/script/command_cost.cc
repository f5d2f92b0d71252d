#include "script/command_cost.h"

#include <algorithm>
#include <initializer_list>
#include <limits>
#include <unordered_map>
#include <variant>

#include "command/handled_value.h"
#include "script/callable.h"

namespace kvorum::script {

// In steps. Those for bytes are for 64 of them.
struct CommandCost::Prices {
  uint64_t argument = 0;
  uint64_t lookup = 12;
  uint64_t walked_row = 2;
  uint64_t row_bytes = 3;
  uint64_t packed_bytes = 8;
  uint64_t handled_bytes = 0;  // see Write::handles
  // Keyspace::spend expects rows on disk, so only a share of it counts.
  uint64_t spent_share = 8;
};

namespace {

using Prices = CommandCost::Prices;
using PriceList = std::unordered_map<const command::CommandSpec*, Prices>;

constexpr Prices kOrdinaryPrices;

// The commands that do much more with what they read than to find a place in it or to return it.
PriceList special_prices() {
  PriceList list;
  const auto add = [&list](const Prices& prices, std::initializer_list<std::string_view> names) {
    for (std::string_view name : names) {
      if (const auto* spec = callable_commands().find_name(name)) list.emplace(spec, prices);
    }
  };
  add({.lookup = 24, .walked_row = 20, .row_bytes = 16, .packed_bytes = 512, .spent_share = 2},
      {"sdiff", "sdiffstore", "sinter", "sintercard", "sinterstore", "sunion", "sunionstore",
       "zdiff", "zdiffstore", "zinter", "zintercard", "zinterstore", "zunion", "zunionstore"});
  add({.row_bytes = 32, .packed_bytes = 32, .spent_share = 1},
      {"sort", "sort_ro", "geosearch", "geosearchstore", "georadius", "georadius_ro",
       "georadiusbymember", "georadiusbymember_ro", "hscan", "sscan", "zscan", "dump"});
  add({.row_bytes = 32, .packed_bytes = 32}, {"linsert", "lpos", "lrem"});
  add({.spent_share = 1}, {"bitcount", "bitpos", "digest", "lcs"});
  add({.spent_share = 1}, {"publish", "pubsub|channels", "pubsub|shardchannels", "pubsub|numpat"});
  add({.handled_bytes = 8}, {"bitop"});
  add({.argument = 150, .handled_bytes = 8}, {"incrbyfloat", "hincrbyfloat"});
  add({.argument = 100, .handled_bytes = 8}, {"increx"});
  add({.argument = 100}, {"geoadd", "geodist", "geohash", "geopos"});
  add({.argument = 60}, {"pfadd"});
  add({.argument = 1000, .spent_share = 1}, {"pfcount"});
  add({.argument = 4000}, {"pfmerge"});
  return list;
}

const Prices& prices_of(const command::CommandSpec& spec) {
  // Never destroyed, because an embedded node may still run during exit().
  static const auto& kList = *new PriceList(special_prices());
  const auto found = kList.find(&spec);
  return found == kList.end() ? kOrdinaryPrices : found->second;
}

// Small rows stay in the processor's cache, and one that changes often is written back once.
uint64_t steps_for_writes(uint64_t weight, uint64_t changes) {
  constexpr uint64_t kCheapBytesMax = 16 << 10;
  constexpr uint64_t kStepsPerChange = 12;
  const uint64_t cheap = std::min(weight, kCheapBytesMax);
  return cheap / 32 + (weight - cheap) / 8 + changes * kStepsPerChange;
}

}  // namespace

CommandCost::CommandCost(command::Keyspace& keys, const command::CommandSpec& spec,
                         command::Args args, uint64_t steps_left)
    : keys_(keys), prices_(prices_of(spec)) {
  declared_steps_ = prices_.argument * args.size();
  const auto* write = std::get_if<command::Write>(&spec.handler);
  if (write != nullptr && prices_.handled_bytes > 0) {
    declared_steps_ += command::handled_bytes(*write, keys, args) * prices_.handled_bytes / 64;
  }
  constexpr uint64_t kStepsMax = std::numeric_limits<uint64_t>::max() / kOrdinaryPrices.spent_share;
  allowed_ = std::min(steps_left, kStepsMax) * prices_.spent_share;
  keys.allow(allowed_);
  keys.script().reads = {};
  weight_before_ = keys.weight();
  changes_before_ = keys.changes();
}

uint64_t CommandCost::steps() const {
  const command::RowReads& reads = keys_.script().reads;
  return declared_steps_ + (allowed_ - keys_.steps_left()) / prices_.spent_share +
         reads.lookups * prices_.lookup + reads.walked * prices_.walked_row +
         (reads.row_bytes * prices_.row_bytes + reads.packed_bytes * prices_.packed_bytes) / 64 +
         steps_for_writes(keys_.weight() - weight_before_, keys_.changes() - changes_before_);
}

}  // namespace kvorum::script

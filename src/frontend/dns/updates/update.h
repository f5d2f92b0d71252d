// Update: a dynamic update (RFC 2136) that is well formed and permitted, and its effect on records.
// Nothing here knows how records are stored. Any thread.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "frontend/dns/message.h"
#include "frontend/dns/settings.h"

namespace kvorum::dns {

struct Refusal {
  uint16_t code = 0;
  std::string why;  // for the logger
};

// The data of each record, with a TTL if the update has added the record. Never empty.
using UpdatedSet = std::map<std::string, std::optional<uint32_t>>;
using UpdatedName = std::map<uint16_t, UpdatedSet>;
using UpdatedNames = std::map<std::string, UpdatedName>;

struct Update {
  struct Line {
    std::string owner;
    uint16_t type = 0;
    uint16_t record_class = 0;  // selects the kind of prerequisite or change
    uint32_t ttl = 0;
    std::string data;
  };

  // The caller checks the signature.
  static tl::expected<Update, Refusal> parse(const Query& message, const Settings& settings);

  // `records` are those of `names`. Changes them if the prerequisites hold, and returns the
  // response code.
  uint16_t apply(const Settings& settings, UpdatedNames& records) const;

  std::string zone;
  std::vector<Line> prerequisites;
  std::vector<Line> changes;
  std::set<std::string> names;  // the owners of both
  std::string signature;
  uint16_t fudge_s = 0;  // the signature is valid for this long before and after its time
};

}  // namespace kvorum::dns

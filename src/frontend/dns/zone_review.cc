#include "frontend/dns/zone_review.h"

#include <algorithm>

#include "frontend/dns/knot.h"
#include "frontend/dns/records.h"

namespace kvorum::dns {

void ZoneReview::note(const ZoneRecord& record) {
  if (!record.problem.empty()) return;
  if (record.is_soa()) zones_.insert(record.owner);
  if (record.type == KNOT_RRTYPE_CNAME) {
    aliases_.emplace(record.owner, words_of_entry(record.value).front());
  }
  is_signed_ |= record.type == KNOT_RRTYPE_RRSIG;
}

bool ZoneReview::is_outside(const ZoneRecord& record) const {
  for (std::string_view name = record.owner; !name.empty(); name = parent_of(name)) {
    if (zones_.contains(name)) return false;
  }
  return !zones_.empty();
}

std::string ZoneReview::objection_to(const ZoneRecord& record) const {
  const auto alias = aliases_.find(record.owner);
  if (!record.problem.empty() || alias == aliases_.end()) return record.problem;
  const bool is_top = zones_.contains(record.owner);
  if (record.type != KNOT_RRTYPE_CNAME) {
    if (is_top || may_accompany_alias(record.type)) return {};
    return "the CNAME of its name would hide it; remove one of them";
  }
  if (is_top) return "the top of a zone cannot be a CNAME; write A and AAAA records instead";
  if (alias->second == words_of_entry(record.value).front()) return {};
  return "a name can have only one CNAME, so the first is kept";
}

bool ZoneReview::claim(const ZoneRecord& record) {
  for (std::string_view name = record.owner; name.size() > 1 && !zones_.contains(name);) {
    name = parent_of(name);
    if (!ancestors_.emplace(name).second) break;
  }
  return claimed_[record.owner].insert(record.type).second;
}

std::string ZoneReview::conflict_of(std::string_view path) const {
  const size_t slash = path.rfind('/');
  const std::optional<uint16_t> type = type_named(path.substr(slash + 1));
  if (slash == std::string_view::npos || !type) return {};
  const std::string owner = wire_name(path.substr(0, slash));
  const auto found = claimed_.find(owner);
  const std::set<uint16_t> types = found == claimed_.end() ? std::set<uint16_t>() : found->second;
  if (types.contains(*type)) {
    return path == record_key("", owner, *type) ? "" : "it adds to the file's records of that name";
  }
  if (types.contains(KNOT_RRTYPE_CNAME) && !may_accompany_alias(*type)) {
    return "the file has a CNAME at that name, and only one of them is served";
  }
  const bool is_top = zones_.contains(owner);
  if (*type == KNOT_RRTYPE_CNAME && !is_top && !std::ranges::all_of(types, may_accompany_alias)) {
    return "this CNAME hides the file's records of that name";
  }
  // Without an SOA record in the file, NS records may as well be the top of its zone.
  const bool delegates = *type == KNOT_RRTYPE_NS && !is_top && !zones_.empty();
  const bool hides_below = (delegates || *type == KNOT_RRTYPE_DNAME) && ancestors_.contains(owner);
  if (hides_below || (delegates && !types.empty())) {
    return "it sends queries for names of the file elsewhere";
  }
  return {};
}

}  // namespace kvorum::dns

#include "frontend/dns/updates/update.h"

#include <algorithm>

#include "frontend/dns/knot.h"
#include "frontend/dns/records.h"

namespace kvorum::dns {

namespace {

std::vector<Update::Line> update_lines(const knot_pkt_t* packet, knot_section_t which) {
  const knot_pktsection_t* section = knot_pkt_section(packet, which);
  std::vector<Update::Line> lines;
  for (uint16_t i = 0; i < section->count; ++i) {
    const knot_rrset_t* record = knot_pkt_rr(section, i);
    lines.push_back({std::string(view_of(record->owner, knot_dname_size(record->owner))),
                     record->type, record->rclass, record->ttl,
                     std::string(view_of(record->rrs.rdata->data, record->rrs.rdata->len))});
  }
  return lines;
}

// RFC 2136 3.2 and 3.4.1
bool normalise_update_line(Update::Line& line, bool is_change) {
  const bool is_in = line.record_class == KNOT_CLASS_IN;
  const bool is_none = line.record_class == KNOT_CLASS_NONE;
  if (!is_in && !is_none && line.record_class != KNOT_CLASS_ANY) return false;
  if (line.ttl != 0 && !(is_change && is_in)) return false;
  const bool can_be_stored = !name_of_type(line.type).empty();
  if (is_in || (is_change && is_none)) return can_be_stored && make_canonical(line.type, line.data);
  return line.data.empty() && (can_be_stored || line.type == KNOT_RRTYPE_ANY);
}

std::optional<Refusal> check_update_line(const Settings& settings, std::string_view zone,
                                         Update::Line& line, bool is_change) {
  const auto refuse = [&](uint16_t code, std::string_view why) {
    const std::string type = line.type == KNOT_RRTYPE_ANY ? "ANY" : name_of_type(line.type);
    return Refusal{code, fmt::format("{} {} {}", name_text(line.owner), type, why)};
  };
  if (!is_at_or_below(line.owner, zone)) return refuse(KNOT_RCODE_NOTZONE, "is outside its zone");
  if (!normalise_update_line(line, is_change)) return refuse(KNOT_RCODE_FORMERR, "is malformed");
  if (is_change && !settings.may_update(line.owner, line.type)) {
    return refuse(KNOT_RCODE_REFUSED, "is not in dns.update_names");
  }
  if (!is_change && line.type == KNOT_RRTYPE_SOA && line.record_class == KNOT_CLASS_IN) {
    return refuse(
        KNOT_RCODE_REFUSED,
        "cannot be compared, because each node generates its serial; compare other records");
  }
  return std::nullopt;
}

// RFC 2136 3.2.5
uint16_t check_prerequisites(const Update& update, const Settings& settings, UpdatedNames records) {
  // A zone without these records is served with generated ones.
  records[update.zone].try_emplace(KNOT_RRTYPE_SOA,
                                   UpdatedSet{{settings.default_soa, std::nullopt}});
  records[update.zone].try_emplace(KNOT_RRTYPE_NS, UpdatedSet{{settings.nameserver, std::nullopt}});
  UpdatedNames expected;
  for (const Update::Line& line : update.prerequisites) {
    const UpdatedName& sets = records[line.owner];
    const bool any = line.type == KNOT_RRTYPE_ANY;
    const bool exists = any ? !sets.empty() : sets.contains(line.type);
    if (line.record_class == KNOT_CLASS_IN) {
      expected[line.owner][line.type].try_emplace(line.data);
    } else if (line.record_class == KNOT_CLASS_ANY && !exists) {
      return any ? KNOT_RCODE_NXDOMAIN : KNOT_RCODE_NXRRSET;
    } else if (line.record_class == KNOT_CLASS_NONE && exists) {
      return any ? KNOT_RCODE_YXDOMAIN : KNOT_RCODE_YXRRSET;
    }
  }
  for (const auto& [owner, sets] : expected) {
    for (const auto& [type, set] : sets) {
      if (records[owner][type] != set) return KNOT_RCODE_NXRRSET;
    }
  }
  return KNOT_RCODE_NOERROR;
}

// RFC 2136 3.4.2.2: what would make the zone invalid is ignored.
void add_update_line(const Update::Line& line, bool at_apex, UpdatedName& sets) {
  const auto excludes_alias = [](uint16_t type) {
    return type != KNOT_RRTYPE_CNAME && !may_accompany_alias(type);
  };
  const bool is_alias = line.type == KNOT_RRTYPE_CNAME;
  const bool is_soa = line.type == KNOT_RRTYPE_SOA;
  const bool has_alias = !at_apex && sets.contains(KNOT_RRTYPE_CNAME);
  if (has_alias && excludes_alias(line.type)) return;
  if (is_alias && !has_alias &&
      (at_apex || std::ranges::any_of(sets, excludes_alias, &UpdatedName::value_type::first))) {
    return;
  }
  if (is_soa && !at_apex) return;  // any serial will do, because the node replaces it
  UpdatedSet& set = sets[line.type];
  if (is_alias || is_soa || line.type == KNOT_RRTYPE_DNAME) set.clear();
  set[line.data] = line.ttl;
}

// RFC 2136 3.4.2.3 and 3.4.2.4: a zone keeps its SOA record and its last NS record.
void delete_update_line(const Update::Line& line, bool at_apex, UpdatedName& sets) {
  const auto is_needed = [at_apex](uint16_t type) {
    return type == KNOT_RRTYPE_SOA || (at_apex && type == KNOT_RRTYPE_NS);
  };
  if (line.type == KNOT_RRTYPE_ANY) {
    std::erase_if(sets, [&](const auto& row) { return !is_needed(row.first); });
    return;
  }
  const auto found = sets.find(line.type);
  if (found == sets.end()) return;
  UpdatedSet& set = found->second;
  if (line.record_class == KNOT_CLASS_NONE && (set.size() > 1 || !set.contains(line.data))) {
    set.erase(line.data);
  } else if (!is_needed(line.type)) {
    sets.erase(found);
  }
}

}  // namespace

tl::expected<Update, Refusal> Update::parse(const Query& message, const Settings& settings) {
  const knot_pkt_t* packet = message.packet();
  if (message.type() != KNOT_RRTYPE_SOA) {
    return tl::unexpected(Refusal{KNOT_RCODE_FORMERR, "its zone must have the type SOA"});
  }
  Update update;
  update.zone = message.name();
  update.prerequisites = update_lines(packet, KNOT_ANSWER);
  update.changes = update_lines(packet, KNOT_AUTHORITY);
  for (const bool is_change : {false, true}) {
    for (Line& line : is_change ? update.changes : update.prerequisites) {
      const auto refusal = check_update_line(settings, update.zone, line, is_change);
      if (refusal) return tl::unexpected(*refusal);
      update.names.insert(line.owner);
    }
  }
  if (const knot_rrset_t* tsig = packet->tsig_rr) {
    update.signature = view_of(knot_tsig_rdata_mac(tsig), knot_tsig_rdata_mac_length(tsig));
    update.fudge_s = knot_tsig_rdata_fudge(tsig);
  }
  return update;
}

uint16_t Update::apply(const Settings& settings, UpdatedNames& records) const {
  if (const uint16_t code = check_prerequisites(*this, settings, records)) return code;
  for (const Line& line : changes) {
    const auto change = line.record_class == KNOT_CLASS_IN ? add_update_line : delete_update_line;
    change(line, line.owner == zone, records[line.owner]);
  }
  return KNOT_RCODE_NOERROR;
}

}  // namespace kvorum::dns

#include "frontend/dns/consul/joint_lookup.h"

#include "frontend/dns/knot.h"

namespace kvorum::dns {

JointLookup::JointLookup(const Settings& settings, Message& message)
    : settings_(settings), message_(message), lookup_(settings, message) {
  if (!settings.consul_datacenter) return;
  options_.datacenter = *settings.consul_datacenter;
  domains_ = ConsulDomains(options_);
  lookup_.follow_elsewhere = [this](std::string_view target) { return follow_into_domain(target); };
}

Lookup::Outcome JointLookup::answer(const View& view, const Query& query, bool tcp,
                                    Monotonic arrived, Monotonic now) {
  view_ = view;
  query_ = &query;
  tcp_ = tcp;
  alias_.clear();
  lookup_.begin(view.catalog, arrived, now);
  if (is_consuls(query.name())) return lookup_.finish(find_in_domain());
  const bool is_reverse = settings_.consul_datacenter && is_reverse_name(query.name());
  if (is_reverse && view.registry != nullptr) return lookup_.finish(find_reverse());
  return lookup_.finish(view.is_stale ? uint16_t{KNOT_RCODE_SERVFAIL} : ask_catalog());
}

uint16_t JointLookup::find_in_domain() {
  using enum ConsulLookup::Found;
  if (prefers_catalog()) return view_.is_stale ? uint16_t{KNOT_RCODE_SERVFAIL} : ask_catalog();
  if (view_.registry == nullptr) return find_while_loading();
  const ConsulLookup::Found found = ask_consul(query_->name());
  if (found == kRecords) return write_consuls_answer();
  if (view_.catalog == nullptr) {
    // Programs ask for both types of address, and give up if one of the queries fails.
    const uint16_t type = query_->type();
    const bool lacks_family =
        found == kNoData && (type == KNOT_RRTYPE_A || type == KNOT_RRTYPE_AAAA);
    if (settings_.is_in_consuls_domain && !lacks_family) return KNOT_RCODE_SERVFAIL;
    return consul_.write(message_);
  }
  // A registry of its own lacks what the catalog lacks.
  const std::string service = plain_name(consul_.service(), settings_.domain);
  if (found == kNoName && !service.empty() && view_.catalog->is_left_out(service)) {
    return KNOT_RCODE_SERVFAIL;
  }
  // While no instance with a tag is healthy, one whose id is that tag must not take their place.
  if (consul_.names_tag()) lookup_.hide_instances();
  const uint16_t code = ask_catalog();
  const bool has_records = message_.answers() > 0 || message_.full() || lookup_.refers();
  if (code == KNOT_RCODE_SERVFAIL || has_records) return code;
  message_.begin_again(*query_);
  const uint16_t consuls_code = consul_.write(message_);
  const bool exists = code == KNOT_RCODE_NOERROR && found == kNoName && !consul_.names_tag();
  return exists ? code : consuls_code;
}

// The old catalog has the same addresses, unless a tag and an id compete for the name.
uint16_t JointLookup::find_while_loading() {
  const NameNode* node = view_.catalog ? view_.catalog->tree().find(query_->name()) : nullptr;
  const bool has_records = node != nullptr && !node->sets.empty() && !node->outranked;
  return has_records ? ask_catalog() : uint16_t{KNOT_RCODE_SERVFAIL};
}

// Stored records and zones come first, and so do the names of instances in other domains.
uint16_t JointLookup::find_reverse() {
  const std::string_view name = query_->name();
  const NameNode* closest = view_.catalog ? &view_.catalog->tree().closest(name) : nullptr;
  const bool is_stored = closest != nullptr && (closest->apex() != nullptr ||
                                                (closest->name == name && !closest->sets.empty()));
  if (view_.is_stale) {
    const bool is_known = !is_stored && ask_consul(name) == ConsulLookup::Found::kRecords;
    return is_known ? consul_.write(message_) : uint16_t{KNOT_RCODE_SERVFAIL};
  }
  if (view_.catalog == nullptr) return KNOT_RCODE_SERVFAIL;
  if (is_stored || !settings_.is_in_consuls_domain) {
    if (const uint16_t code = ask_catalog(); code != KNOT_RCODE_REFUSED) return code;
  }
  const bool is_known = ask_consul(name) == ConsulLookup::Found::kRecords;
  return is_known ? consul_.write(message_) : ask_catalog();
}

// Secondaries need the serial, and the senders of updates search for the zone.
bool JointLookup::prefers_catalog() const {
  const uint16_t type = query_->type();
  if (type != KNOT_RRTYPE_SOA && type != KNOT_RRTYPE_NS) return false;
  const bool needs_zones = !settings_.secondaries.empty() || settings_.update_key;
  if (view_.catalog == nullptr) return needs_zones;
  const NameNode& closest = view_.catalog->tree().closest(query_->name());
  if (closest.name == query_->name() && closest.find(type) != nullptr) return true;
  return needs_zones && closest.apex() != nullptr;
}

// The event of an expiry may be late. An instance that a Redis client keeps alive is hidden at its
// deadline, as in the other domains.
ConsulLookup::Found JointLookup::ask_consul(std::string_view name) {
  const auto is_alive = [this](const client::Record& record) {
    if (record.is_registered || view_.catalog == nullptr) return true;
    const Source* source = view_.catalog->source_of(record);
    return source == nullptr || lookup_.is_alive(*source);
  };
  const bool details = settings_.options.instance_details;
  return consul_.find({*view_.registry, options_, domains_, is_alive, tcp_, details}, *query_, name,
                      message_);
}

uint16_t JointLookup::ask_catalog() {
  if (view_.catalog == nullptr) return KNOT_RCODE_SERVFAIL;
  return lookup_.follow(query_->name(), query_->type());
}

uint16_t JointLookup::write_consuls_answer() {
  const uint16_t code = consul_.write(message_);
  if (consul_.open_alias().empty() || view_.catalog == nullptr) return code;
  alias_ = consul_.open_alias();
  return lookup_.follow_alias(query_->name(), alias_, query_->type());
}

bool JointLookup::follow_into_domain(std::string_view target) {
  const uint16_t type = query_->type();
  if (!is_consuls(target)) return view_.is_stale;
  if (view_.registry == nullptr || message_.full()) return false;
  if (type == KNOT_RRTYPE_SOA || type == KNOT_RRTYPE_NS) return false;
  if (ask_consul(target) == ConsulLookup::Found::kRecords) {
    consul_.write(message_);
    return true;
  }
  if (consul_.names_tag()) lookup_.hide_instances();
  return false;
}

}  // namespace kvorum::dns

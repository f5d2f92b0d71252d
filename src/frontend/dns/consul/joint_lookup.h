// JointLookup: answers a query at a node's DNS port. Consul's names come from the registry. The
// catalog has all other names, and those in Consul's domain for which Consul has no records.
#pragma once

#include <optional>

#include "frontend/dns/consul/consul_lookup.h"
#include "frontend/dns/lookup.h"
#include "frontend/dns/view.h"

namespace kvorum::dns {

class JointLookup {
 public:
  JointLookup(const Settings& settings, Message& message);

  void set_own_host(std::string host) { options_.own_host = std::move(host); }
  bool is_consuls(std::string_view name) const { return !domains_.of(name).empty(); }
  // The message has just begun.
  Lookup::Outcome answer(const View& view, const Query& query, bool tcp, Monotonic arrived,
                         Monotonic now);
  // Call this if the answer is sent.
  void rotate() { lookup_.rotate(); }

 private:
  uint16_t find_in_domain();
  uint16_t find_reverse();
  uint16_t find_while_loading();
  // Whether the catalog has the zone, for a query for its SOA or NS records.
  bool prefers_catalog() const;
  ConsulLookup::Found ask_consul(std::string_view name);
  uint16_t ask_catalog();
  uint16_t write_consuls_answer();
  // Returns whether the answer is complete: it has added the records of a CNAME's target, or the
  // target is in a zone that is too stale.
  bool follow_into_domain(std::string_view target);

  const Settings& settings_;
  Message& message_;
  ConsulDnsOptions options_;
  ConsulDomains domains_;  // empty without the Consul port
  Lookup lookup_;
  ConsulLookup consul_;
  // The rest belongs to one call of answer().
  View view_;
  const Query* query_ = nullptr;
  bool tcp_ = false;
  std::string alias_;
};

}  // namespace kvorum::dns

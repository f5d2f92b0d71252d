#include "frontend/dns/lookup.h"

#include <algorithm>

#include "frontend/dns/knot.h"

namespace kvorum::dns {

namespace {

constexpr size_t kRecordHeaderBytes = 12;
constexpr std::chrono::seconds kCheckAgeMax{1};

// Names in the data of the oldest types may be compressed (RFC 3597 4).
size_t record_bytes_min(uint16_t type, std::string_view data) {
  const bool compressed = type >= KNOT_RRTYPE_NS && type <= KNOT_RRTYPE_MX;
  return kRecordHeaderBytes + (compressed ? 0 : data.size());
}

}  // namespace

void Lookup::begin(Catalog* catalog, Monotonic arrived, Monotonic now) {
  catalog_ = catalog;
  hides_instances_ = false;
  arrived_ = arrived;
  now_ = now;
  uncertain_ = false;
  refers_ = false;
  answered_ = nullptr;
  targets_.clear();
  aliases_.clear();
}

Lookup::Outcome Lookup::finish(uint16_t code) {
  const bool truncated = message_.full();
  add_addresses();
  // RFC 9471 3.1: a referral needs all its glue.
  return {code, truncated || (refers_ && message_.full()), uncertain_};
}

void Lookup::rotate() {
  if (answered_ != nullptr) answered_->first = answered_->after(answered_->first);
}

Lookup::Place Lookup::locate(std::string_view name) const {
  const NameTree& tree = catalog_->tree();
  const NameNode& closest = tree.closest(name);
  Place place{&closest, closest.apex()};
  if (closest.name.size() != name.size())
    place.node = tree.find(std::string("\1*").append(closest.name));
  // The highest delegation or DNAME decides. Outside the zones, a name stands alone.
  for (const NameNode* node = &closest;; node = node->parent) {
    const bool is_top = node == place.apex || place.apex == nullptr;
    if (node->diverts && !is_top && node->sets.contains(KNOT_RRTYPE_NS)) {
      place.delegation = node;
      place.redirection = nullptr;
    } else if (node->diverts && node->name.size() < name.size() &&
               node->sets.contains(KNOT_RRTYPE_DNAME)) {
      place.redirection = node;
    }
    if (is_top) return place;
  }
}

uint16_t Lookup::follow(std::string_view name, uint16_t type) {
  if (catalog_->is_left_out(name)) return KNOT_RCODE_SERVFAIL;
  const auto [node, apex, delegation, redirection] = locate(name);
  if (redirection != nullptr && add_set(redirection->name, *redirection, KNOT_RRTYPE_DNAME)) {
    return redirect(name, *redirection, type);
  }
  if (apex == nullptr && (node == nullptr || node->sets.empty())) {
    return add_reverse(name, type) || !aliases_.empty() ? KNOT_RCODE_NOERROR : KNOT_RCODE_REFUSED;
  }
  // RFC 4035 3.1.4.1: the parent answers for DS.
  if (delegation != nullptr && (type != KNOT_RRTYPE_DS || delegation->name != name)) {
    message_.begin_authority();
    refers_ = add_set(delegation->name, *delegation, KNOT_RRTYPE_NS);
    return KNOT_RCODE_NOERROR;
  }
  message_.set_authoritative();
  if (node == nullptr) {
    add_negative(apex->name, *apex);
    return KNOT_RCODE_NXDOMAIN;
  }
  if (add_alias(name, *node, type)) return follow_alias(name, live_.front(), type);
  if (add_answer(name, *node, type)) return KNOT_RCODE_NOERROR;
  const NameNode* zone =
      type == KNOT_RRTYPE_DS && node->parent != nullptr ? node->parent->apex() : nullptr;
  if (zone == nullptr) zone = apex;
  zone != nullptr ? add_negative(zone->name, *zone) : add_negative(name, *node);
  return KNOT_RCODE_NOERROR;
}

uint16_t Lookup::follow_alias(std::string_view name, std::string_view target, uint16_t type) {
  aliases_.push_back(name);
  if (type == KNOT_RRTYPE_CNAME || type == KNOT_RRTYPE_ANY || aliases_.size() == kAliasesMax ||
      std::ranges::count(aliases_, target) > 0) {
    return KNOT_RCODE_NOERROR;
  }
  if (follow_elsewhere && follow_elsewhere(target)) return KNOT_RCODE_NOERROR;
  return follow(target, type);
}

// RFC 6672 3.2
uint16_t Lookup::redirect(std::string_view name, const NameNode& owner, uint16_t type) {
  message_.set_authoritative();
  std::string& target = redirected_[aliases_.size()];
  target.assign(name.substr(0, name.size() - owner.name.size())).append(live_.front());
  if (target.size() > KNOT_DNAME_MAXLEN) return KNOT_RCODE_YXDOMAIN;
  message_.add(name, KNOT_RRTYPE_CNAME, live_ttl_, target);
  if (is_at_or_below(live_.front(), owner.name)) return KNOT_RCODE_NOERROR;  // a loop
  return follow_alias(name, target, type);
}

bool Lookup::add_reverse(std::string_view name, uint16_t type) {
  const NameTree& tree = catalog_->tree();
  std::set<std::string_view> targets;
  uint32_t ttl = kTtlMax;
  tree.reverse().find(name, [&](const Source& source, std::string_view target) {
    if (const std::optional<uint32_t> left = ttl_of(source, source.ttl)) {
      ttl = std::min(ttl, *left);
      targets.insert(target);
    }
    return targets.size() * kRecordHeaderBytes <= message_.room();
  });
  if (targets.empty()) return false;
  message_.set_authoritative();
  if (type == KNOT_RRTYPE_PTR || type == KNOT_RRTYPE_ANY) {
    for (const std::string_view target : targets) message_.add(name, KNOT_RRTYPE_PTR, ttl, target);
  } else {
    add_negative(name, tree.closest(name));
  }
  return true;
}

bool Lookup::add_alias(std::string_view name, const NameNode& node, uint16_t asked) {
  const uint16_t type = node.alias_type();
  if (type == 0 || (may_accompany_alias(asked) && node.sets.contains(asked))) return false;
  if (type == kHostAlias) answered_ = node.find(type);
  return add_set(name, node, type);
}

bool Lookup::add_answer(std::string_view name, const NameNode& node, uint16_t type) {
  if (type == KNOT_RRTYPE_ANY) {  // RFC 8482 4.1
    type = node.sets.empty() ? uint16_t{KNOT_RRTYPE_SOA} : node.sets.begin()->first;
  }
  const uint32_t ttl = settings_.options.ttl_s;
  if (type == kHostAlias) return false;
  const RecordSet* const set = node.find(type);
  if (answered_ == nullptr) answered_ = set;
  if (type == KNOT_RRTYPE_SOA && node.is_apex()) {
    const NameTree& tree = catalog_->tree();
    const auto left = set != nullptr ? ttl_of(set->members.begin()->second, set->ttl()) : ttl;
    message_.add(name, type, left.value_or(0), tree.soa(node, tree.serial()));
    return true;
  }
  if (add_set(name, node, type)) return true;
  if (type != KNOT_RRTYPE_NS || !node.is_apex()) return false;
  message_.add(name, type, ttl, settings_.nameserver);
  return true;
}

// RFC 2181 5.2: all records of a set have the same TTL.
bool Lookup::add_set(std::string_view owner, const NameNode& node, uint16_t type) {
  const RecordSet* set = node.find(type);
  if (set == nullptr) return false;
  if (type == kHostAlias) type = KNOT_RRTYPE_CNAME;
  live_.clear();
  uint32_t ttl = set->ttl();
  size_t bytes = 0;
  auto member = set->first;
  for (size_t left = set->members.size(); left > 0 && bytes <= message_.room(); --left) {
    if (const std::optional<uint32_t> remaining = ttl_of(member->second, set->ttl())) {
      ttl = std::min(ttl, *remaining);
      live_.emplace_back(member->first);
      bytes += record_bytes_min(type, member->first);
      if (type == KNOT_RRTYPE_CNAME || type == KNOT_RRTYPE_DNAME) break;
    }
    member = set->after(member);
  }
  for (std::string_view data : live_) {
    message_.add(owner, type, ttl, data);
    if (const auto target = target_of(type, data); !target.empty()) targets_.push_back(target);
  }
  live_ttl_ = ttl;
  return !live_.empty();
}

// RFC 2308 3: the last number of the SOA limits how long the answer is cached.
void Lookup::add_negative(std::string_view zone, const NameNode& apex) {
  const NameTree& tree = catalog_->tree();
  const std::string soa = tree.soa(apex, tree.serial());
  const uint32_t minimum = knot_wire_read_u32(octets_of(soa) + soa.size() - sizeof(uint32_t));
  message_.begin_authority();
  message_.add(zone, KNOT_RRTYPE_SOA, std::min(minimum, tree.soa_ttl(apex)), soa);
}

void Lookup::add_addresses() {
  message_.begin_additional();
  std::ranges::sort(targets_);
  targets_.erase(std::unique(targets_.begin(), targets_.end()), targets_.end());
  for (std::string_view target : targets_) {
    if (message_.full()) return;
    const NameNode* node = catalog_->tree().find(target);
    if (node == nullptr || node->sets.contains(KNOT_RRTYPE_CNAME)) continue;
    add_set(target, *node, KNOT_RRTYPE_A);
    add_set(target, *node, KNOT_RRTYPE_AAAA);
  }
}

std::optional<uint32_t> Lookup::ttl_of(const Sources& sources, uint32_t longest) {
  std::optional<uint32_t> ttl;
  sources.any_of([&](const Source* source) {
    ttl = std::max(ttl, ttl_of(*source, longest));
    return ttl > 0U || ttl == longest;
  });
  return ttl;
}

std::optional<uint32_t> Lookup::ttl_of(const Source& source, uint32_t longest) {
  if (hides_instances_ && source.is_instance()) return std::nullopt;
  std::optional<uint32_t> ttl = longest;
  for (const Lifetime* lifetime : source.lifetimes) ttl = std::min(ttl, ttl_of(*lifetime, longest));
  return ttl;
}

std::optional<uint32_t> Lookup::ttl_of(const Lifetime& lifetime, uint32_t longest) {
  if (lifetime.deadline > now_) {
    const auto left = std::chrono::floor<std::chrono::seconds>(lifetime.deadline - now_).count();
    if (left >= longest) return longest;
    if (now_ - lifetime.checked_at > kCheckAgeMax) catalog_->lifetimes().request_check(lifetime);
    return static_cast<uint32_t>(left);
  }
  if (lifetime.checked_at < arrived_) {
    catalog_->lifetimes().request_check(lifetime);
    uncertain_ = true;
  }
  return lifetime.missing ? std::nullopt : std::optional(0U);
}

}  // namespace kvorum::dns

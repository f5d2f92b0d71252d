#include "frontend/dns/lookup.h"

#include <algorithm>

#include "frontend/dns/knot.h"

namespace kvorum::dns {

namespace {

constexpr size_t kAliasesMax = 8;
constexpr size_t kRecordHeaderBytes = 12;
constexpr std::chrono::seconds kCheckAgeMax{1};

// Names in the data of other types may be compressed.
size_t record_bytes_min(uint16_t type, std::string_view data) {
  const bool compressed =
      type == KNOT_RRTYPE_MX || type == KNOT_RRTYPE_NS || type == KNOT_RRTYPE_PTR;
  return kRecordHeaderBytes + (compressed ? 0 : data.size());
}

}  // namespace

Lookup::Outcome Lookup::answer(Catalog& catalog, const Query& query, Monotonic arrived,
                               Monotonic now) {
  catalog_ = &catalog;
  arrived_ = arrived;
  now_ = now;
  uncertain_ = false;
  refers_ = false;
  answered_ = nullptr;
  targets_.clear();
  aliases_.clear();
  const uint16_t code = follow(query.name(), query.type());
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
  if (place.apex == nullptr) return place;
  for (const NameNode* node = &closest; node != place.apex; node = node->parent) {
    if (node->sets.contains(KNOT_RRTYPE_NS)) place.delegation = node;
  }
  return place;
}

uint16_t Lookup::follow(std::string_view name, uint16_t type) {
  while (aliases_.size() < kAliasesMax && std::ranges::count(aliases_, name) == 0) {
    if (catalog_->is_left_out(name)) return KNOT_RCODE_SERVFAIL;
    const auto [node, apex, delegation] = locate(name);
    if (apex == nullptr && (node == nullptr || node->sets.empty())) {
      return aliases_.empty() ? KNOT_RCODE_REFUSED : KNOT_RCODE_NOERROR;
    }
    // RFC 4035 3.1.4.1: the parent answers for DS.
    if (delegation != nullptr && (type != KNOT_RRTYPE_DS || delegation->name != name)) {
      message_.begin_authority();
      refers_ = add_set(delegation->name, *delegation, KNOT_RRTYPE_NS);
      break;
    }
    message_.set_authoritative();
    if (node == nullptr) {
      add_negative(apex->name, *apex);
      return KNOT_RCODE_NXDOMAIN;
    }
    if (!add_alias(name, *node)) {
      if (add_answer(name, *node, type)) break;
      apex != nullptr ? add_negative(apex->name, *apex) : add_negative(name, *node);
      break;
    }
    if (type == KNOT_RRTYPE_CNAME || type == KNOT_RRTYPE_ANY) break;
    aliases_.push_back(std::exchange(name, live_.front()));
  }
  return KNOT_RCODE_NOERROR;
}

bool Lookup::add_alias(std::string_view name, const NameNode& node) {
  const uint16_t type = node.alias_type();
  if (type == kHostAlias) answered_ = node.find(type);
  return type != 0 && add_set(name, node, type);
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
    const auto left = set != nullptr ? ttl_of(set->members.begin()->second) : ttl;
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
  uint32_t ttl = settings_.options.ttl_s;
  size_t bytes = 0;
  auto member = set->first;
  for (size_t left = set->members.size(); left > 0 && bytes <= message_.room(); --left) {
    if (const std::optional<uint32_t> remaining = ttl_of(member->second)) {
      ttl = std::min(ttl, *remaining);
      live_.emplace_back(member->first);
      bytes += record_bytes_min(type, member->first);
      if (type == KNOT_RRTYPE_CNAME) break;
    }
    member = set->after(member);
  }
  for (std::string_view data : live_) {
    message_.add(owner, type, ttl, data);
    if (const auto target = target_of(type, data); !target.empty()) targets_.push_back(target);
  }
  return !live_.empty();
}

// RFC 2308 3: the last number of the SOA limits how long the answer is cached.
void Lookup::add_negative(std::string_view zone, const NameNode& apex) {
  const NameTree& tree = catalog_->tree();
  const std::string soa = tree.soa(apex, tree.serial());
  const uint32_t minimum = knot_wire_read_u32(octets_of(soa) + soa.size() - sizeof(uint32_t));
  message_.begin_authority();
  message_.add(zone, KNOT_RRTYPE_SOA, std::min(minimum, settings_.options.ttl_s), soa);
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

std::optional<uint32_t> Lookup::ttl_of(const std::set<const Source*>& sources) {
  std::optional<uint32_t> ttl;
  for (const Source* source : sources) {
    ttl = std::max(ttl, std::min(ttl_of(*source->of_key), ttl_of(source->own)));
    if (ttl > 0U) break;
  }
  return ttl;
}

std::optional<uint32_t> Lookup::ttl_of(const Lifetime& lifetime) {
  const uint32_t longest = settings_.options.ttl_s;
  if (lifetime.deadline > now_) {
    const auto left = std::chrono::floor<std::chrono::seconds>(lifetime.deadline - now_).count();
    if (left >= longest) return longest;
    if (now_ - lifetime.checked_at > kCheckAgeMax) catalog_->request_check(lifetime);
    return static_cast<uint32_t>(left);
  }
  if (lifetime.checked_at < arrived_) {
    catalog_->request_check(lifetime);
    uncertain_ = true;
  }
  return lifetime.missing ? std::nullopt : std::optional(0U);
}

}  // namespace kvorum::dns

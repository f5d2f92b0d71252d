#include "frontend/dns/name_tree.h"

#include <algorithm>

#include "frontend/dns/knot.h"

namespace kvorum::dns {

namespace {

constexpr size_t kNameOverheadBytes = 280;
constexpr size_t kRecordOverheadBytes = 64;
constexpr size_t kJournalBytesMax = 4 << 20;
constexpr size_t kSoaNumbersBytes = 20;

// Those of lower ranks share their data with another record.
size_t bytes_of(const Record& record) {
  return kRecordOverheadBytes + (record.rank == Rank::kOwn ? record.data.size() : 0);
}

size_t bytes_of(const JournalEntry& entry) {
  return sizeof entry + entry.record.owner.size() + entry.record.data.size();
}

// Whether a change of this type can also hide, reveal or move other records.
bool affects_others(const NameNode& node, uint16_t type) {
  if (type == KNOT_RRTYPE_SOA || type == KNOT_RRTYPE_NS) return true;
  if (type == KNOT_RRTYPE_DNAME || node.is_redirected()) return true;
  if (node.sets.contains(kHostAlias) || (type == KNOT_RRTYPE_DS && node.is_apex())) return true;
  const RecordSet* alias = node.find(KNOT_RRTYPE_CNAME);
  return alias != nullptr && (node.is_apex() || node.sets.size() > 1 || alias->members.size() > 1);
}

// The zone above `apex` has its NS and DS records, and the addresses that they point to.
bool concerns_parent(const NameNode& apex, const NameNode& node, uint16_t type) {
  if (type == KNOT_RRTYPE_SOA || type == KNOT_RRTYPE_NS || type == KNOT_RRTYPE_DS) {
    return &node == &apex;
  }
  const RecordSet* servers = apex.find(KNOT_RRTYPE_NS);
  return (type == KNOT_RRTYPE_A || type == KNOT_RRTYPE_AAAA) && servers != nullptr &&
         servers->members.contains(node.name);
}

// Served or not.
RecordSet* set_of_rank(NameNode& node, uint16_t type, Rank rank) {
  const auto served = node.sets.find(type);
  if (served != node.sets.end() && served->second.rank == rank) return &served->second;
  if (!node.outranked) return nullptr;
  for (auto& [its_type, set] : *node.outranked) {
    if (its_type == type && set.rank == rank) return &set;
  }
  return nullptr;
}

// SRV records wait for an address, because they would displace the CNAME for a host name.
bool deserves_serving(NameNode& node, uint16_t type, Rank rank) {
  const auto has = [&](uint16_t wanted, Rank of) {
    return set_of_rank(node, wanted, of) != nullptr;
  };
  const auto has_address = [&](Rank of) {
    return has(KNOT_RRTYPE_A, of) || has(KNOT_RRTYPE_AAAA, of);
  };
  const auto is_own = [](const auto& row) { return row.second.rank == Rank::kOwn; };
  if (rank == Rank::kOwn) return true;
  if (rank == Rank::kBesideAddresses) return has_address(Rank::kOwn) && !has(type, Rank::kOwn);
  if (std::ranges::any_of(node.sets, is_own) ||
      (node.outranked && std::ranges::any_of(*node.outranked, is_own))) {
    return false;
  }
  return type != KNOT_RRTYPE_SRV || has_address(rank) || !has(kHostAlias, rank);
}

std::multimap<uint16_t, RecordSet>& outranked_sets(NameNode& node) {
  if (!node.outranked) node.outranked = std::make_unique<std::multimap<uint16_t, RecordSet>>();
  return *node.outranked;
}

}  // namespace

const RecordSet* NameNode::find(uint16_t type) const {
  const auto found = sets.find(type);
  return found == sets.end() ? nullptr : &found->second;
}

bool NameNode::is_apex() const {
  return configured || sets.contains(KNOT_RRTYPE_SOA);
}

uint16_t NameNode::alias_type() const {
  if (sets.empty() || is_apex()) return 0;
  if (sets.contains(KNOT_RRTYPE_CNAME)) return KNOT_RRTYPE_CNAME;
  return sets.begin()->first == kHostAlias ? kHostAlias : 0;
}

const NameNode* NameNode::apex() const {
  const NameNode* node = this;
  while (node != nullptr && !node->is_apex()) node = node->parent;
  return node;
}

bool NameNode::is_redirected() const {
  for (const NameNode* node = this; node->parent != nullptr && !node->is_apex();) {
    node = node->parent;
    if (node->diverts && node->sets.contains(KNOT_RRTYPE_DNAME)) return true;
  }
  return false;
}

NameTree::NameTree(const Settings& settings)
    : settings_(settings), changed_zones_(settings.zones.begin(), settings.zones.end()) {
  for (const std::string& zone : settings.zones) create(zone).configured = true;
}

void NameTree::start_journal(uint64_t revision) {
  changed_ = std::max(changed_, revision);
  journal_floor_ = changed_;
  journal_.clear();
  journal_bytes_ = 0;
}

NameNode& NameTree::create(std::string_view name) {
  const auto [found, added] = nodes_.try_emplace(std::string(name));
  NameNode& node = found->second;
  if (!added) return node;
  node.name = found->first;
  bytes_ += kNameOverheadBytes + name.size();
  if (name.size() > 1) {
    node.parent = &create(parent_of(name));
    ++node.parent->children;
  }
  return node;
}

// The domain is always configured, so this never removes the root.
void NameTree::prune(NameNode* node) {
  while (node->sets.empty() && !node->outranked && node->children == 0 && !node->configured) {
    bytes_ -= kNameOverheadBytes + node->name.size();
    const auto unused = nodes_.find(node->name);
    node = node->parent;
    --node->children;
    nodes_.erase(unused);
  }
}

RecordSet& NameTree::create_set(NameNode& node, const Record& record) {
  if (RecordSet* known = set_of_rank(node, record.type, record.rank)) return *known;
  RecordSet& set = outranked_sets(node).emplace(record.type, RecordSet())->second;
  set.rank = record.rank;
  rank_sets(node);
  return set;
}

// A set keeps its address when it moves between the maps.
void NameTree::rank_sets(NameNode& node) {
  const auto move_sets = [&](auto& from, auto& to, bool deserving) {
    for (auto next = from.begin(); next != from.end();) {
      const auto row = next++;
      if (deserves_serving(node, row->first, row->second.rank) != deserving) continue;
      if (!row->second.members.empty()) note_change(node, row->first, std::nullopt);
      to.insert(from.extract(row));
    }
  };
  auto& outranked = outranked_sets(node);
  move_sets(node.sets, outranked, false);
  move_sets(outranked, node.sets, true);
  if (outranked.empty()) node.outranked.reset();
  node.diverts = node.sets.contains(KNOT_RRTYPE_NS) || node.sets.contains(KNOT_RRTYPE_DNAME);
}

void NameTree::add(const Record& record, const Source& source) {
  if (record.rank == Rank::kReverse)
    return reverse_.add(record.owner, source, nodes_.at(record.data).name);
  NameNode& node = create(record.owner);
  RecordSet& set = create_set(node, record);
  RecordBytes& data = last_data_[record.type == KNOT_RRTYPE_SRV ? 1 : 0];
  if (std::string_view(data) != record.data) data = RecordBytes(record.data);
  const auto [member, added] = set.members.try_emplace(data);
  if (member->second.contains(&source)) return;
  if (set.members.size() == 1) set.first = member;
  const uint32_t ttl_before = set.transferred_ttl();
  set.expiring -= all_expire(member->second) ? 1U : 0U;
  member->second.insert(&source);
  set.expiring += all_expire(member->second) ? 1U : 0U;
  set.ttls.insert(source.ttl);
  bytes_ += bytes_of(record);
  if (node.find(record.type) != &set) return;
  const uint32_t ttl = set.transferred_ttl();
  if (ttl != ttl_before && (!added || set.members.size() > 1)) {
    note_change(node, record.type, std::nullopt);
  } else if (added) {
    note_change(node, record.type, JournalEntry{revision_, record, true, ttl});
  }
}

bool NameTree::all_expire(const Sources& sources) const {
  return !settings_.secondaries.empty() && !sources.empty() &&
         !sources.any_of([](const Source* source) { return !source->expires; });
}

// The record is already gone if its source lists it twice.
void NameTree::remove(const Record& record, const Source& source) {
  if (record.rank == Rank::kReverse) return reverse_.remove(record.owner, source);
  const auto found = nodes_.find(record.owner);
  if (found == nodes_.end()) return;
  NameNode& node = found->second;
  RecordSet* const set = set_of_rank(node, record.type, record.rank);
  if (set == nullptr) return;
  const auto member = set->members.find(std::string_view(record.data));
  if (member == set->members.end() || !member->second.contains(&source)) return;
  const uint32_t ttl_before = set->transferred_ttl();
  set->expiring -= all_expire(member->second) ? 1U : 0U;
  member->second.erase(&source);
  set->expiring += all_expire(member->second) ? 1U : 0U;
  set->ttls.erase(source.ttl);
  bytes_ -= bytes_of(record);
  const bool gone = member->second.empty();
  const bool served = node.find(record.type) == set;
  if (served && set->transferred_ttl() != ttl_before && (!gone || set->members.size() > 1)) {
    note_change(node, record.type, std::nullopt);
  } else if (served && gone) {
    note_change(node, record.type, JournalEntry{revision_, record, false, ttl_before});
  }
  if (!gone) return;
  if (set->first == member) set->first = set->after(member);
  set->members.erase(member);
  if (!set->members.empty()) return;
  if (served) {
    node.sets.erase(record.type);
  } else {
    std::erase_if(*node.outranked, [](const auto& row) { return row.second.members.empty(); });
  }
  rank_sets(node);
  prune(&node);
}

void NameTree::note_change(const NameNode& node, uint16_t type, std::optional<JournalEntry> entry) {
  changed_ = std::max(changed_, revision_);
  const NameNode* apex = settings_.secondaries.empty() ? nullptr : node.apex();
  if (apex == nullptr) return;
  changed_zones_.emplace(apex->name);
  const NameNode* above = apex->parent != nullptr ? apex->parent->apex() : nullptr;
  if (above != nullptr && concerns_parent(*apex, node, type)) {
    changed_zones_.emplace(above->name);
    entry.reset();
  }
  if (!entry || revision_ <= journal_floor_ || affects_others(node, type)) {
    return start_journal(changed_);
  }
  journal_bytes_ += bytes_of(*entry);
  journal_.push_back(std::move(*entry));
  while (journal_bytes_ > kJournalBytesMax) {
    journal_floor_ = journal_.front().revision;
    journal_bytes_ -= bytes_of(journal_.front());
    journal_.pop_front();
  }
}

const NameNode* NameTree::find(std::string_view name) const {
  const auto found = nodes_.find(name);
  return found == nodes_.end() ? nullptr : &found->second;
}

const NameNode& NameTree::closest(std::string_view name) const {
  for (;; name = parent_of(name)) {
    if (const NameNode* node = find(name)) return *node;
  }
}

std::string NameTree::soa(const NameNode& apex, uint32_t serial) const {
  const RecordSet* own = apex.find(KNOT_RRTYPE_SOA);
  std::string data =
      own != nullptr ? std::string(own->members.begin()->first) : settings_.default_soa;
  knot_wire_write_u32(reinterpret_cast<uint8_t*>(&data[data.size() - kSoaNumbersBytes]), serial);
  return data;
}

uint32_t NameTree::soa_ttl(const NameNode& apex) const {
  const RecordSet* own = apex.find(KNOT_RRTYPE_SOA);
  return own != nullptr ? own->ttl() : settings_.options.ttl_s;
}

uint32_t NameTree::stored_serial(const NameNode& apex) {
  const RecordSet* own = apex.find(KNOT_RRTYPE_SOA);
  if (own == nullptr) return 0;
  const std::string_view data = own->members.begin()->first;
  return knot_wire_read_u32(octets_of(data) + data.size() - kSoaNumbersBytes);
}

}  // namespace kvorum::dns

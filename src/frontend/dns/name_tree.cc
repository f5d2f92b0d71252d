#include "frontend/dns/name_tree.h"

#include <algorithm>

#include "frontend/dns/knot.h"

namespace kvorum::dns {

namespace {

constexpr size_t kNameOverheadBytes = 240;
constexpr size_t kRecordOverheadBytes = 160;
constexpr size_t kJournalBytesMax = 4 << 20;
constexpr size_t kSoaNumbersBytes = 20;

size_t bytes_of(const JournalEntry& entry) {
  return sizeof entry + entry.record.owner.size() + entry.record.data.size();
}

// Whether a change of this type can also hide, reveal or move other records.
bool affects_others(const NameNode& node, uint16_t type) {
  if (type == KNOT_RRTYPE_SOA || type == KNOT_RRTYPE_NS) return true;
  if (node.sets.contains(kHostAlias)) return true;
  const RecordSet* alias = node.find(KNOT_RRTYPE_CNAME);
  return alias != nullptr && (node.is_apex() || node.sets.size() > 1 || alias->members.size() > 1);
}

// The zone above `apex` has its NS records, and the addresses that they point to.
bool concerns_parent(const NameNode& apex, const NameNode& node, uint16_t type) {
  if (type == KNOT_RRTYPE_SOA || type == KNOT_RRTYPE_NS) return &node == &apex;
  const RecordSet* servers = apex.find(KNOT_RRTYPE_NS);
  return (type == KNOT_RRTYPE_A || type == KNOT_RRTYPE_AAAA) && servers != nullptr &&
         servers->members.contains(std::string(node.name));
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
  while (node->sets.empty() && node->children == 0 && !node->configured) {
    bytes_ -= kNameOverheadBytes + node->name.size();
    const auto unused = nodes_.find(node->name);
    node = node->parent;
    --node->children;
    nodes_.erase(unused);
  }
}

void NameTree::add(const Record& record, const Source& source) {
  NameNode& node = create(record.owner);
  RecordSet& set = node.sets[record.type];
  const auto [member, added] = set.members.try_emplace(record.data);
  if (set.members.size() == 1) set.first = member;
  const bool expired_before = set.expiring > 0;
  set.expiring -= all_expire(member->second) ? 1U : 0U;
  if (member->second.insert(&source).second) bytes_ += kRecordOverheadBytes + record.data.size();
  set.expiring += all_expire(member->second) ? 1U : 0U;
  const bool expires = set.expiring > 0;
  if (expires != expired_before && (!added || set.members.size() > 1)) {
    note_change(node, record.type, std::nullopt);
  } else if (added) {
    note_change(node, record.type, JournalEntry{revision_, record, true, expires});
  }
}

bool NameTree::all_expire(const std::set<const Source*>& sources) const {
  return !settings_.secondaries.empty() && !sources.empty() &&
         std::ranges::all_of(sources, &Source::expires);
}

// The record is already gone if its source lists it twice.
void NameTree::remove(const Record& record, const Source& source) {
  const auto found = nodes_.find(record.owner);
  if (found == nodes_.end() || !found->second.sets.contains(record.type)) return;
  NameNode& node = found->second;
  RecordSet& set = node.sets[record.type];
  const auto member = set.members.find(record.data);
  if (member == set.members.end() || !member->second.contains(&source)) return;
  const bool expired_before = set.expiring > 0;
  set.expiring -= all_expire(member->second) ? 1U : 0U;
  member->second.erase(&source);
  set.expiring += all_expire(member->second) ? 1U : 0U;
  bytes_ -= kRecordOverheadBytes + record.data.size();
  const bool gone = member->second.empty();
  if ((set.expiring > 0) != expired_before && (!gone || set.members.size() > 1)) {
    note_change(node, record.type, std::nullopt);
  } else if (gone) {
    note_change(node, record.type, JournalEntry{revision_, record, false, expired_before});
  }
  if (!gone) return;
  if (set.first == member) set.first = set.after(member);
  set.members.erase(member);
  if (set.members.empty()) node.sets.erase(record.type);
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
  std::string data = own != nullptr ? own->members.begin()->first : settings_.default_soa;
  knot_wire_write_u32(reinterpret_cast<uint8_t*>(&data[data.size() - kSoaNumbersBytes]), serial);
  return data;
}

}  // namespace kvorum::dns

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
  const RecordSet* alias = node.find(KNOT_RRTYPE_CNAME);
  return alias != nullptr && (node.is_apex() || node.sets.size() > 1 || alias->members.size() > 1);
}

// Whether a record's TTL at the secondaries depends on having `source` besides the `others`.
bool decides_ttl(const Settings& settings, const Source& source,
                 const std::set<const Source*>& others) {
  return !settings.secondaries.empty() && !source.expires() && !others.empty() &&
         std::ranges::all_of(others, &Source::expires);
}

}  // namespace

const RecordSet* NameNode::find(uint16_t type) const {
  const auto found = sets.find(type);
  return found == sets.end() ? nullptr : &found->second;
}

bool NameNode::is_apex() const {
  return configured || sets.contains(KNOT_RRTYPE_SOA);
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
  if (decides_ttl(settings_, source, member->second)) {
    note_change(node, {revision_, record, false, true});
    note_change(node, {revision_, record, true, false});
  }
  if (member->second.insert(&source).second) bytes_ += kRecordOverheadBytes + record.data.size();
  if (added) note_change(node, {revision_, record, true, source.expires()});
}

// The record is already gone if its source lists it twice.
void NameTree::remove(const Record& record, const Source& source) {
  const auto found = nodes_.find(record.owner);
  if (found == nodes_.end() || !found->second.sets.contains(record.type)) return;
  NameNode& node = found->second;
  RecordSet& set = node.sets[record.type];
  const auto member = set.members.find(record.data);
  if (member == set.members.end() || member->second.erase(&source) == 0) return;
  bytes_ -= kRecordOverheadBytes + record.data.size();
  if (decides_ttl(settings_, source, member->second)) {
    note_change(node, {revision_, record, false, false});
    note_change(node, {revision_, record, true, true});
  }
  if (!member->second.empty()) return;
  note_change(node, {revision_, record, false, source.expires()});
  if (set.first == member) set.first = set.after(member);
  set.members.erase(member);
  if (set.members.empty()) node.sets.erase(record.type);
  prune(&node);
}

void NameTree::note_change(const NameNode& node, JournalEntry entry) {
  changed_ = std::max(changed_, revision_);
  const NameNode* apex = node.apex();
  if (apex == nullptr || settings_.secondaries.empty()) return;
  changed_zones_.emplace(apex->name);
  if (revision_ <= journal_floor_ || affects_others(node, entry.record.type))
    return start_journal(changed_);
  journal_bytes_ += bytes_of(entry);
  journal_.push_back(std::move(entry));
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

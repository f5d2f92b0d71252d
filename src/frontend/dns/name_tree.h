// NameTree: all records by name, and a journal of their recent changes. A name exists while it has
// records or descendants, or is a configured zone. Adding or removing a record takes logarithmic
// time.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <utility>

#include "frontend/dns/records.h"
#include "frontend/dns/source.h"

namespace kvorum::dns {

struct RecordSet {
  // The same data may come from several sources, such as two instances on one host.
  using Members = std::map<std::string, std::set<const Source*>>;

  Members members;                        // never empty
  mutable Members::const_iterator first;  // of the next answer
  // Members whose sources all expire. Only counted if there are secondaries.
  size_t expiring = 0;

  Members::const_iterator after(Members::const_iterator member) const {
    return ++member == members.end() ? members.begin() : member;
  }
};

struct NameNode {
  const RecordSet* find(uint16_t type) const;
  bool is_apex() const;
  // The type that is served as its CNAME, or 0.
  uint16_t alias_type() const;
  // Null outside the zones.
  const NameNode* apex() const;

  std::string_view name;
  NameNode* parent = nullptr;
  std::map<uint16_t, RecordSet> sets;
  uint32_t children = 0;
  bool configured = false;
};

// RFC 1982: serials wrap around.
inline bool is_newer(uint32_t serial, uint32_t than) {
  return static_cast<int32_t>(serial - than) > 0;
}

struct JournalEntry {
  uint64_t revision = 0;
  Record record;
  bool added = false;
  bool expires = false;  // a record of its set does, so all have the TTL 0 (RFC 2181 5.2)
};

class NameTree {
 public:
  struct NameHash : std::hash<std::string_view> {
    using is_transparent = void;
  };
  using Nodes = std::unordered_map<std::string, NameNode, NameHash, std::equal_to<>>;

  explicit NameTree(const Settings& settings);
  NameTree(const NameTree&) = delete;
  NameTree& operator=(const NameTree&) = delete;

  // The following changes belong to this revision.
  void set_revision(uint64_t revision) { revision_ = revision; }
  // Ends the initial load.
  void start_journal(uint64_t revision);
  void set_serial_offset(uint32_t offset) { serial_offset_ = offset; }
  void add(const Record& record, const Source& source);
  void remove(const Record& record, const Source& source);

  const NameNode* find(std::string_view name) const;
  // The name itself or its nearest ancestor that exists.
  const NameNode& closest(std::string_view name) const;
  const Nodes& nodes() const { return nodes_; }
  // The data of the zone's own or generated SOA record, with this serial.
  std::string soa(const NameNode& apex, uint32_t serial) const;

  // Of the newest change.
  uint64_t revision() const { return changed_; }
  uint32_t serial() const { return serial_of(changed_); }
  uint32_t serial_of(uint64_t revision) const {
    return static_cast<uint32_t>(revision) + serial_offset_;
  }
  // The journal has all changes after the revision journal_floor().
  const std::deque<JournalEntry>& journal() const { return journal_; }
  uint64_t journal_floor() const { return journal_floor_; }
  std::set<std::string> take_changed_zones() { return std::exchange(changed_zones_, {}); }
  // An estimate, without the journal.
  size_t bytes() const { return bytes_; }

 private:
  NameNode& create(std::string_view name);
  void prune(NameNode* node);
  // Without an entry, the change is more than the journal can tell.
  void note_change(const NameNode& node, uint16_t type, std::optional<JournalEntry> entry);
  bool all_expire(const std::set<const Source*>& sources) const;

  const Settings& settings_;
  Nodes nodes_;
  size_t bytes_ = 0;
  uint64_t revision_ = 0;
  uint64_t changed_ = 0;
  uint32_t serial_offset_ = 0;
  std::deque<JournalEntry> journal_;
  uint64_t journal_floor_ = 0;
  size_t journal_bytes_ = 0;
  std::set<std::string> changed_zones_;
};

}  // namespace kvorum::dns

// NameTree: all records by name, and a journal of their recent changes. A name exists while it has
// records or descendants, or is a configured zone. Adding or removing a record takes logarithmic
// time.
#pragma once

#include <array>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <utility>

#include "frontend/dns/record_set.h"
#include "frontend/dns/records.h"
#include "frontend/dns/reverse_index.h"

namespace kvorum::dns {

struct NameNode {
  const RecordSet* find(uint16_t type) const;
  bool is_apex() const;
  // The type that is served as its CNAME, or 0.
  uint16_t alias_type() const;
  // Null outside the zones.
  const NameNode* apex() const;
  // Whether a DNAME above it in its zone hides it.
  bool is_redirected() const;

  std::string_view name;
  NameNode* parent = nullptr;
  std::map<uint16_t, RecordSet> sets;                             // those that are served
  std::unique_ptr<std::multimap<uint16_t, RecordSet>> outranked;  // never empty
  uint32_t children = 0;
  bool configured = false;
  bool diverts = false;  // it has NS or DNAME records
};

// RFC 1982: serials wrap around.
inline bool is_newer(uint32_t serial, uint32_t than) {
  return static_cast<int32_t>(serial - than) > 0;
}

struct JournalEntry {
  uint64_t revision = 0;
  Record record;
  bool added = false;
  uint32_t ttl = 0;  // as it is transferred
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
  // Remove the records of a source in the reverse order.
  void add(const Record& record, const Source& source);
  void remove(const Record& record, const Source& source);

  const NameNode* find(std::string_view name) const;
  // The name itself or its nearest ancestor that exists.
  const NameNode& closest(std::string_view name) const;
  const Nodes& nodes() const { return nodes_; }
  const ReverseIndex& reverse() const { return reverse_; }
  // The data of the zone's own or generated SOA record, with this serial.
  std::string soa(const NameNode& apex, uint32_t serial) const;
  uint32_t soa_ttl(const NameNode& apex) const;
  // The serial in the value of the zone's SOA key, or 0.
  static uint32_t stored_serial(const NameNode& apex);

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
  size_t bytes() const { return bytes_ + reverse_.bytes(); }

 private:
  NameNode& create(std::string_view name);
  void prune(NameNode* node);
  RecordSet& create_set(NameNode& node, const Record& record);
  // Decides which sets are served, after one was created or emptied.
  void rank_sets(NameNode& node);
  // Without an entry, the change is more than the journal can tell.
  void note_change(const NameNode& node, uint16_t type, std::optional<JournalEntry> entry);
  bool all_expire(const Sources& sources) const;

  const Settings& settings_;
  Nodes nodes_;
  ReverseIndex reverse_;
  // An instance adds the same address, and the same SRV record, to several names.
  std::array<RecordBytes, 2> last_data_;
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

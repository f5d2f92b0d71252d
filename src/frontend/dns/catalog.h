// Catalog: the tree of records, for a copy of the keys under dns.record_prefix and for the
// instances of a client::Registry, which it observes. Only changes add and remove records. Checks
// of deadlines merely hide them, because a renewal may still be on its way to this node. When
// memory runs out, the largest group (records.h) is left out.
#pragma once

#include <map>
#include <set>
#include <string>
#include <unordered_map>

#include "client/registry/registry.h"
#include "frontend/dns/lifetimes.h"
#include "frontend/dns/name_tree.h"

namespace kvorum::dns {

class Catalog final : private client::Registry::Observer {
 public:
  // The registry must be empty, or be cleared before its next change. If nobody else uses it, the
  // catalog `feeds` it with the changes that it needs, which bounds its memory too.
  Catalog(const Settings& settings, client::Registry& registry, bool feeds);
  ~Catalog() override { freeze(); }
  Catalog(const Catalog&) = delete;
  Catalog& operator=(const Catalog&) = delete;

  // Call these before and after the registry gets a change from others.
  void prepare(const Change& change);
  // Returns why something in the value is skipped, or nothing.
  std::string apply(const Change& change);
  // It takes no further changes and does not use the registry any more, but can still answer.
  void freeze();

  NameTree& tree() { return tree_; }
  Lifetimes& lifetimes() { return lifetimes_; }
  // Null if the catalog does not have the instance.
  const Source* source_of(const client::Record& instance) const;

  // An estimate, which includes the registry.
  size_t bytes() const { return bytes_ + lifetimes_.bytes() + tree_.bytes(); }
  bool overflows() const { return bytes() > settings_.options.cache_bytes; }
  // Returns the name of the group. Nothing if none has a large share of the memory.
  std::optional<std::string> leave_out_largest();
  // Whether the records of this name are missing for that reason.
  bool is_left_out(std::string_view name) const;
  // Whether such a group has changed so that it may fit now.
  bool may_fit_again() const { return may_fit_again_; }

 private:
  struct Stored {
    std::string value;  // empty if it has no records
    Source source;
  };
  using Fields = std::map<std::string, Stored>;  // a string has one, with an empty name

  void added(const client::Record& record) override;
  void removed(const client::Record& record) override;
  void state_changed(const client::Record& record, client::Health own_health_before,
                     bool is_only_output) override;

  bool lacks(std::string_view key) const;
  void leave_out(const std::string& group);
  void leave_out_service(const std::string& group, std::string_view path);
  void publish(Source& source, const std::vector<Record>& records);
  void retract(const Source& source, const std::vector<Record>& records);
  // Secondaries need the records again if their TTL changes.
  void relink(Source& source, Source links, FunctionRef<std::vector<Record>()> records);

  std::string apply_stored(const Change& change);
  std::string set_stored(const Change& change);
  void erase_stored(const std::string& key, Fields& fields, Fields::iterator field);
  Source links_of(const std::string& key, const std::string& field) const;

  std::string apply_registry(const Change& change, size_t prefix_bytes);
  void feed(const Change& change);
  bool has_instance(const Change& change, size_t prefix_bytes) const;
  void relink_instances(const Item& item);
  Source links_of(const client::Record& instance) const;
  std::vector<Record> records_of(const client::Record& instance, client::Health health) const;
  void judge(const client::Record& instance);
  void judge_node(std::string_view name);

  const Settings& settings_;
  client::Registry* registry_;  // null once it is frozen
  const bool feeds_;
  RecordParser parser_;
  std::map<std::string, Fields, std::less<>> stored_;
  // Those of other kinds than instances only count for the memory.
  std::unordered_map<const client::Record*, Source> instances_;
  Lifetimes lifetimes_;
  NameTree tree_;
  size_t bytes_ = 0;
  std::string problem_;     // of the instance that the current change has added
  bool had_state_ = false;  // before the current change
  std::set<std::string, std::less<>> groups_left_out_;
  std::map<std::string, bool, std::less<>> names_left_out_;  // true: also those below it
  bool may_fit_again_ = false;
};

}  // namespace kvorum::dns

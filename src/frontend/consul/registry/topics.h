// Topics: what a query of the registry can wait for, and the revision at which each has changed.
// As in Consul, only a service has an index of its own. The queries of a node or of failing checks
// wait for their topic, but report the revision of all values or all checks.
// Used by the registry's thread.
#pragma once

#include <array>
#include <string>
#include <string_view>

#include "frontend/consul/registry/model.h"
#include "frontend/consul/waits.h"

namespace kvorum::consul::registry {

inline constexpr std::string_view kInstancesTopic = "registry instances";
inline constexpr std::string_view kValuesTopic = "registry values";  // of instances and nodes
inline constexpr std::string_view kNodesTopic = "registry nodes";
inline constexpr std::string_view kChecksTopic = "registry checks";
inline constexpr std::string_view kFailingTopic = "registry failing";
std::string service_topic(std::string_view service);
std::string node_topic(std::string_view node);

class Topics final : private client::Registry::Observer {
 public:
  Topics(client::Registry& registry, Waits& waits);
  ~Topics() override { registry_.end_observing(*this); }

  void clear();
  // Deletions before this revision have left no trace, so no topic is older.
  void set_loaded_at(uint64_t revision) { loaded_at_ = revision; }
  // Not for kFailingTopic or the topic of a node.
  uint64_t revision_of(std::string_view topic) const;

 private:
  void added(const Record& record) override;
  void removed(const Record& record) override;
  void state_changed(const Record& record, client::Health before, bool is_only_output) override;

  const Record* other_version_of(const Record& record) const;
  void touch_instance(const Record& record, bool is_added);
  void touch_node(const Record& record);
  void touch_checks(const Record& record);
  void touch_readers(const Record& record);
  void touch(std::string_view topic);
  void forget(const std::string& topic);

  client::Registry& registry_;
  Waits& waits_;
  uint64_t loaded_at_ = 0;
  ByName<uint64_t> revisions_;
  // Removed topics share these by hash. A revision that is too high only repeats a reply.
  std::array<uint64_t, 4096> forgotten_{};
};

}  // namespace kvorum::consul::registry

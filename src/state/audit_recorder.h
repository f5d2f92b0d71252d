// AuditRecorder: collects the audit records of the applier's transaction, and delivers them when it
// commits. Used by the applier only. It never affects the state.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "raft/types.h"
#include "state/audit_record.h"
#include "state/event.h"

namespace kvorum::command {

class AuditRecorder {
 public:
  // With these records, the audit log is complete up to the position.
  using Deliver = std::function<void(AuditRecords, AuditPosition)>;

  // An earlier run has recorded everything before `recorded`.
  AuditRecorder(std::vector<std::string> prefixes, uint64_t bytes_max, AuditPosition recorded,
                Deliver deliver);

  // `author` must stay valid during the item. `last` is the newest change before it.
  void begin_item(const raft::Entry& entry, uint64_t item, raft::NodeId node,
                  std::string_view author, EventId last);
  void begin_command(std::string_view name);

  void key_changed(EventId id, const EventKind& kind, std::string_view key);
  // `id` has the revision of the MVCC database.
  void etcd_key_changed(EventId id, const EventKind& kind, std::string_view key);
  void etcd_keys_cleared(uint64_t revision);
  // Stands for the events of all its keys, which begin at `first`.
  void database_changed(EventId first, std::string_view event, uint32_t database);
  void user_changed(std::string_view event, std::string_view name, std::string rules = {});
  void members_changed(const raft::Configuration& before, const raft::Configuration& now);

  void committed(AuditPosition position);
  void rolled_back() { records_.take(); }
  // The state is at this position without this node having executed the entries before it.
  void jumped(AuditPosition position, UnixMillis time, EventId last, std::string_view why);

 private:
  void add(AuditRecord record);
  // `name` is the key as clients know it.
  void add_change(AuditRecord::Type type, EventId id, const EventKind& kind,
                  std::string_view target, std::string_view name);

  std::vector<std::string> prefixes_;
  const Deliver deliver_;
  AuditPosition recorded_;
  AuditRecords records_;

  // The current item.
  bool is_replayed_ = false;
  AuditCause cause_;  // without its author
  std::string_view author_;
  EventId last_;
  std::shared_ptr<const AuditCause> shared_cause_;  // made for the first record of a command
};

}  // namespace kvorum::command

// AuditRecord: a line of the audit log before it is formatted. It never holds a value or a secret.
// docs/operations/audit.md describes the fields.
#pragma once

#include <compare>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/clock.h"
#include "base/event_id.h"

namespace kvorum::command {

// The client behind a change.
struct Author {
  std::string_view user;
  std::string_view address;
  std::string_view name;  // CLIENT SETNAME

  //   author = user:string address:string name:string
  std::string encode() const;
  // The result points into `bytes`. It is empty if they are empty or malformed.
  static Author decode(std::string_view bytes);
};

// How much of the raft log has been executed: whole entries, and items of the next one.
struct AuditPosition {
  uint64_t applied = 0;
  uint64_t items = 0;
  auto operator<=>(const AuditPosition&) const = default;
};

// What the records of one command share.
struct AuditCause {
  UnixMillis time = 0;
  uint64_t index = 0;             // of its log entry; 0 if it has none
  uint64_t node = 0;              // that has received the command; 0 if none has
  std::string author = {};        // encoded; empty if there is none, or it is unknown
  std::string_view command = {};  // a literal
};

struct AuditRecord {
  enum class Type : uint8_t { kKey, kDatabase, kUser, kOption, kMember, kLog, kEtcdKey };

  std::shared_ptr<const AuditCause> cause = {};
  Type type = Type::kKey;
  std::string_view event = {};  // a literal
  EventId id = {};
  std::string target = {};  // for kKey and kDatabase, a qualified key
  std::string detail = {};
};

// Records in their order, up to a size. A quarter as much again is reserved for those that are not
// about data, so that a flood of writes cannot hide a change of a user.
class AuditRecords {
 public:
  explicit AuditRecords(uint64_t bytes_max) : bytes_max_(bytes_max) {}

  void add(AuditRecord record);
  void add(AuditRecords more);
  // Leaves this one empty.
  AuditRecords take();

  const std::vector<AuditRecord>& kept() const { return kept_; }
  uint64_t dropped() const { return dropped_; }
  bool empty() const { return kept_.empty() && dropped_ == 0; }

 private:
  uint64_t bytes_max_;
  std::vector<AuditRecord> kept_;
  uint64_t bytes_ = 0;
  uint64_t dropped_ = 0;
};

}  // namespace kvorum::command

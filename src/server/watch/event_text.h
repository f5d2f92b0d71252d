// EventText: a change of a key as watchers receive it. The message on channel `__watch__:<key>` is
//
//   <event> <revision>-<change>            for a change that left no new value
//   <event> <revision>-<change> <value>    otherwise; the value ends with the message
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/notify_flags.h"
#include "command/spec.h"
#include "state/event.h"
#include "state/history.h"

namespace kvorum::server {

class EventText {
 public:
  // Does nothing if the event is the same as before.
  void set(const command::HistoryEvent& event);
  // For events that share their id.
  void replace(const command::HistoryEvent& event);
  // Frees the memory of a long payload. Only replace() may follow.
  void release_long();
  const std::string& channel() const { return channel_; }
  const std::string& payload() const { return payload_; }

 private:
  EventId id_;              // 0-0 before the first event
  bool has_value_ = false;  // the history may lack it
  std::string channel_;
  std::string payload_;
};

// The flag of notify-keyspace-events that enables a class. Not for kNone.
NotifyFlags::Bit notify_bit(command::NotifyClass notify);

// A command as MONITOR shows it: a simple string with time, database, address and quoted arguments.
std::string monitor_line(uint64_t wall_us, uint32_t database, std::string_view address,
                         command::Args args);

}  // namespace kvorum::server

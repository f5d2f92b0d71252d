// StreamQuestion: what a command asks about the history of changes. It takes the events that a scan
// finds, and writes the reply. Each entry of the stream is a change with its id. The entry's fields
// are the event, the key and, if there is one, the value.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/event_id.h"
#include "resp/reply_writer.h"
#include "server/watch/history_scan.h"
#include "server/watch/pubsub.h"
#include "state/versioned_keys.h"

namespace kvorum::server {

// The keys that a stream's name stands for, as far as the client may see them.
class NamedKeys {
 public:
  NamedKeys(Session& session, std::string_view target);
  NamedKeys(const NamedKeys&) = delete;
  NamedKeys& operator=(const NamedKeys&) = delete;
  bool have(std::string_view key) const;
  // What the client gets of a change, if anything.
  std::optional<command::HistoryEvent> shown(const command::HistoryEvent& event) const;

 private:
  Subscription name_;
  PubSub by_key_;
};

class StreamQuestion {
 public:
  virtual ~StreamQuestion() = default;
  // Takes the events of one HistoryScan::advance(). The reply never spans compacted events.
  HistoryScan::Stop take_slice(HistoryScan& scan, storage::View& view,
                               const storage::Reader& reader, size_t& budget);
  // Takes the next event of the scan. False if no more are needed.
  virtual bool take(const command::HistoryEvent& event) = 0;
  // Whether take() looks at the values of this key's events.
  virtual bool needs_value(std::string_view key) const = 0;
  // Writes the reply once the scan has ended. Some questions require a forward scan.
  virtual void answer(const HistoryScan& scan, resp::ReplyWriter& reply) const = 0;

 private:
  // Forgets the events taken so far, since a gap follows them. False: they are the reply instead.
  virtual bool start_over() = 0;
};

// The optional fields of an entry. They come before its value.
struct EntryExtras {
  bool time = false;  // in Unix milliseconds
  bool previous = false;
  command::VersionedKeys versioned = {.prefixes = {}};  // with `previous`
};

// XRANGE and XREVRANGE: up to `most` entries, in the order of the scan. If they take more than
// `bytes_max`, the reply is an error, because a client could not tell a truncated range from a
// complete one.
class RangeQuestion final : public StreamQuestion {
 public:
  RangeQuestion(Session& session, std::string_view target, uint64_t most, size_t bytes_max,
                EntryExtras extras = {})
      : keys_(session, target), most_(most), bytes_max_(bytes_max), extras_(std::move(extras)) {}
  bool take(const command::HistoryEvent& event) override;
  bool needs_value(std::string_view key) const override { return keys_.have(key); }
  void answer(const HistoryScan& scan, resp::ReplyWriter& reply) const override;

 private:
  bool start_over() override;

  NamedKeys keys_;
  uint64_t most_;
  size_t bytes_max_;
  EntryExtras extras_;
  size_t found_ = 0;
  bool too_large_ = false;
  std::string entries_;
};

// XLEN.
class LengthQuestion final : public StreamQuestion {
 public:
  LengthQuestion(Session& session, std::string_view target) : keys_(session, target) {}
  bool take(const command::HistoryEvent& event) override;
  bool needs_value(std::string_view) const override { return false; }
  void answer(const HistoryScan& scan, resp::ReplyWriter& reply) const override;

 private:
  bool start_over() override;

  NamedKeys keys_;
  int64_t found_ = 0;
};

// XINFO STREAM.
class InfoQuestion final : public StreamQuestion {
 public:
  InfoQuestion(Session& session, std::string_view target) : keys_(session, target) {}
  bool take(const command::HistoryEvent& event) override;
  bool needs_value(std::string_view key) const override { return keys_.have(key); }
  void answer(const HistoryScan& scan, resp::ReplyWriter& reply) const override;

 private:
  bool start_over() override;

  NamedKeys keys_;
  int64_t found_ = 0;
  EventId first_id_;
  std::string first_;
  std::string last_;
};

// One name of an XREAD: a watch of its keys, and the entries that were found for it.
struct ReadName : Subscription {
  size_t found = 0;
  std::string entries;
};

// XREAD: for each name, up to `most` entries. If they take more than `bytes_max`, the reply only
// has the oldest changes. A client that continues from there misses nothing.
class ReadQuestion final : public StreamQuestion {
 public:
  // Each name must have its `session`, `name`, `target` and `after`.
  ReadQuestion(std::vector<ReadName> names, uint64_t most, size_t bytes_max);
  ReadQuestion(const ReadQuestion&) = delete;
  ReadQuestion& operator=(const ReadQuestion&) = delete;

  bool take(const command::HistoryEvent& event) override;
  bool needs_value(std::string_view key) const override;
  void answer(const HistoryScan& scan, resp::ReplyWriter& reply) const override;

  // The same for one of the names that match.
  void take(ReadName& name, const command::HistoryEvent& event);
  bool found() const { return found_ > 0; }
  EventId newest_start() const;
  std::span<ReadName> names() { return names_; }

 private:
  // The client learns of the gap when it continues.
  bool start_over() override { return !found(); }

  std::vector<ReadName> names_;
  PubSub by_key_;
  uint64_t most_;
  size_t bytes_max_;
  size_t found_ = 0;
  size_t bytes_ = 0;
  size_t full_names_ = 0;
};

}  // namespace kvorum::server

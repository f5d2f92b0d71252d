#include "server/watch/state_transfer.h"

#include <algorithm>
#include <utility>

#include "base/glob.h"
#include "server/session/authentication.h"
#include "server/session/session.h"
#include "server/watch/shown_event.h"
#include "state/database.h"
#include "state/string_value.h"

namespace kvorum::server {

namespace {

constexpr size_t kStateSliceBytes = 64 << 10;
// The names of unread keys may take this much, or a share of what the scan has read. Beyond that,
// starting over costs little more than sending them.
constexpr size_t kUnreadBytesMin = 16 << 10;
constexpr size_t kUnreadBytesMax = 16 << 20;
constexpr size_t kScannedPerUnreadByte = 16;

// See PortPolicy::describes_keys. Its id is that of the key's creation.
constexpr command::EventKind kKeyCreated{"created"};
// Stands for all elements of a key that no mirror has a use for.
constexpr command::EventKind kElementsOmitted{"omitted"};

// What a change tells a client about its key.
enum class Tells : uint8_t {
  kAll,       // the key is gone, or is this string
  kPart,      // an element or a deadline has changed
  kReplaced,  // the key has other content, which is not in the event
  kNothing,   // the event lacks its value
};

Tells what_it_tells(const command::HistoryEvent& event) {
  namespace events = command::events;
  using enum command::NotifyClass;
  const command::EventKind& kind = events::first_of(*event.kind);
  const auto is = [&kind](const auto&... any) { return ((kind.number == any.number) || ...); };
  if (is(events::kDel, events::kFlushed, events::kExpired, events::kEvicted, events::kRenameFrom,
         events::kMoveFrom))
    return Tells::kAll;
  if (is(events::kExpire, events::kPersist, events::kXTrim) || kind.name.starts_with("xgroup"))
    return Tells::kPart;
  if (kind.notify == kString) return event.value ? Tells::kAll : Tells::kNothing;
  if (kind.notify == kGeneric) return event.value ? Tells::kAll : Tells::kReplaced;
  if (event.value) return Tells::kPart;
  const bool removes = kind.notify == kZset && !is(events::kZAdd, events::kZIncr);
  return removes || kind.notify == kNone || kind.name.ends_with("store") ? Tells::kReplaced
                                                                         : Tells::kNothing;
}

KeySelection selection_of(const Subscription& subscription) {
  const std::string_view target = command::shown_key(subscription.target);
  if (subscription.kind == SubscriptionKind::kPattern) return KeySelection::parse(target).value();
  return KeySelection::of_glob(literal_pattern(target));
}

}  // namespace

StateTransfer::StateTransfer(const Subscription& subscription)
    : subscription_(subscription),
      database_(command::split_key(subscription.target).database),
      selection_(selection_of(subscription)),
      describes_keys_(subscription.session->port->describes_keys),
      next_key_(selection_.bounds().from) {}

void StateTransfer::start_over() {
  begins_ = true;
  next_key_ = selection_.bounds().from;
  current_.reset();
  unread_.clear();
  unread_bytes_ = scanned_bytes_ = skipped_bytes_ = 0;
}

// Following

bool StateTransfer::follow(const command::HistoryEvent& event) {
  if (next_key_ && command::shown_key(event.key) >= *next_key_) return skip(event);
  Tells tells = what_it_tells(event);
  const bool is_moved = event.kind->notify == command::NotifyClass::kGeneric && event.value;
  if (is_moved && describes_keys_) tells = Tells::kReplaced;
  const bool interrupts = current_ && current_->key() == event.key;
  if (interrupts) {
    if (tells == Tells::kPart) return current_->follow(event) || skip(event);
    current_.reset();
  }
  const auto unread = unread_.find(event.key);
  if (tells == Tells::kPart) return unread == unread_.end();
  if (tells == Tells::kAll) {
    // A change that was held back may have created the key, which a mirror has to know.
    if (unread != unread_.end() && describes_keys_ && event.value) return false;
    if (unread != unread_.end()) take_unread(unread);
    return true;
  }
  if (unread == unread_.end()) read_again(event.key, interrupts);
  return tells == Tells::kReplaced && !begins_;
}

bool StateTransfer::skip(const command::HistoryEvent& event) {
  skipped_bytes_ +=
      event.key.size() + event.value.value_or("").size() + BuildingSlice::kOverheadBytes;
  return false;
}

void StateTransfer::read_again(std::string_view key, bool was_interrupted) {
  unread_.emplace(key, was_interrupted);
  unread_bytes_ += key.size() + BuildingSlice::kOverheadBytes;
  // The users of a mirror get errors while it starts over.
  const size_t bytes_min = describes_keys_ ? kUnreadBytesMax : kUnreadBytesMin;
  const size_t bytes_max =
      std::clamp(scanned_bytes_ / kScannedPerUnreadByte, bytes_min, kUnreadBytesMax);
  if (unread_.size() > 1 && unread_bytes_ > bytes_max) start_over();
}

void StateTransfer::take_unread(Unread::iterator key) {
  unread_bytes_ -= key->first.size() + BuildingSlice::kOverheadBytes;
  unread_.erase(key);
}

// Reading

size_t StateTransfer::slice_bytes() const {
  return kStateSliceBytes + 2 * skipped_bytes_;
}

void StateTransfer::advance(uint64_t string_bytes_max, BuildingSlice& slice) {
  begins_ = false;
  skipped_bytes_ = 0;
  // No mirror has a use for very long strings.
  string_bytes_max_ =
      std::min(string_bytes_max, describes_keys_ ? command::event_string_bytes_max(0) : UINT64_MAX);
  if (current_ && !continue_key(slice)) return;
  for (auto next = unread_.begin(); next != unread_.end();) {
    const auto unread = next++;
    if (unread->second && next_key_) continue;
    if (slice.budget == 0 || !resend_key(unread, slice)) return;
  }
  const size_t budget = slice.budget;
  if (next_key_ && budget > 0) scan(slice);
  scanned_bytes_ += budget - slice.budget;
}

bool StateTransfer::may_read(std::string_view key, const storage::Record& record) const {
  const storage::ValueType type = record.header.type;
  return may_read_as(*subscription_.session, key,
                     type == storage::kChunkedString ? storage::ValueType::kString : type);
}

// These three return whether the key is complete.

bool StateTransfer::send_key(const storage::Record& record, BuildingSlice& slice) {
  using enum storage::ValueType;
  const auto tell = [&](const command::EventKind& kind, EventId id) {
    return slice.tell({.id = id, .kind = &kind, .key = current_->key(), .value = {}});
  };
  if (describes_keys_) tell(kKeyCreated, record.header.created);
  const storage::ValueType type = record.header.type;
  const bool omits = describes_keys_ && (type == kList || type == kZset || type == kStream);
  const bool is_complete = omits ? tell(kElementsOmitted, record.header.modified)
                                 : current_->advance(record, string_bytes_max_, slice);
  if (is_complete) current_.reset();
  return is_complete;
}

bool StateTransfer::continue_key(BuildingSlice& slice) {
  const std::optional<storage::Record> record = slice.keys.keys().stored(current_->key());
  if (!slice.reader.consistent()) return false;
  if (record) return send_key(*record, slice);
  // The repair of a database removes keys without an event.
  start_over();
  return false;
}

// The events of a collection only add to what the client has, so `del` precedes them.
bool StateTransfer::resend_key(Unread::iterator unread, BuildingSlice& slice) {
  std::string key = unread->first;
  const EventId newest = slice.keys.newest_change();
  std::optional<storage::Record> record = slice.keys.keys().stored(key);
  if (record && !may_read(key, *record)) record.reset();
  const bool is_string = record && command::holds_string(*record);
  if (!slice.reader.consistent()) return false;
  if (!is_string) {
    slice.tell({.id = record ? record->header.modified : newest,
                .kind = &command::events::kDel,
                .key = key,
                .value = {}});
  }
  take_unread(unread);
  if (!record) return true;
  current_.emplace(std::move(key));
  return send_key(*record, slice);
}

void StateTransfer::scan(BuildingSlice& slice) {
  const KeyBounds& bounds = selection_.bounds();
  bool ended = true;
  const std::string start = *next_key_;
  const auto visit = [&](std::string_view key, const storage::Record& record) {
    if (bounds.ends_before(key) || !slice.reader.consistent()) return false;
    if (slice.budget == 0) return ended = false;
    next_key_->assign(key).push_back('\0');
    slice.spend(0);
    if (!selection_.matches(key)) return true;
    std::string qualified = command::qualify(database_, key);
    if (!may_see(*subscription_.session, qualified) || !may_read(qualified, record)) return true;
    current_.emplace(std::move(qualified));
    return ended = send_key(record, slice);
  };
  if (!bounds.ends_before(start)) slice.keys.keys().for_each_from(database_, start, visit);
  if (ended && slice.reader.consistent()) next_key_.reset();
}

}  // namespace kvorum::server

#include "storage/store/store_view.h"

#include <utility>

#include "base/check.h"
#include "base/damage.h"

namespace kvorum::storage {
namespace {

Record record_of(WT_CURSOR* cursor) {
  Record record;
  if (!decode_record(value_of(cursor), record)) [[unlikely]] {
    die("the store holds a value that is not one, so its files are damaged. {}", kDamageAdvice);
  }
  return record;
}

}  // namespace

// Every AppliedState begins with one shared configuration, a static that is created on first use.
// This creates it at load time, so it outlives the exit handlers of an embedding program.
[[maybe_unused]] static const AppliedState kStateAtLoad;

StoreReads::StoreReads(WtSession& session, ViewOwner& owner)
    : session_(session),
      owner_(owner),
      keys_(session.open_cursor(kKeysUri)),
      meta_(session.open_cursor(kMetaUri)) {}

bool StoreReads::retry(int code, std::string_view operation) {
  if (!wt_retryable(code)) wt_fatal(code, operation);
  return owner_.rolled_back();
}

bool StoreReads::find(std::string_view key, Record& record) {
  std::string_view escaped = escape_key(key, key_buffer_);
  int code = 0;
  do {
    set_key(keys_, escaped);
    code = keys_->search(keys_);
    if (code == 0) [[likely]] {
      record = record_of(keys_);
      return true;
    }
    if (code == WT_NOTFOUND) return false;
  } while (retry(code, "read a key"));
  return false;
}

int StoreReads::first(WT_CURSOR* cursor, Step step, std::string_view start) {
  if (start.empty()) return step == Step::kForward ? cursor->next(cursor) : cursor->prev(cursor);
  set_key(cursor, start);
  int order = 0;  // position of the found key relative to `start`
  int code = cursor->search_near(cursor, &order);
  if (code != 0) return code;
  if (step == Step::kForward) return order < 0 ? cursor->next(cursor) : 0;
  return order >= 0 ? cursor->prev(cursor) : 0;
}

template <class Each>
void StoreReads::walk(const char* uri, Step step, std::string_view start, const Each& each) {
  std::string from(start);
  bool met = false;
  do {
    const WtSpareCursors::Loan loan(spare_, session_, uri);
    WT_CURSOR* cursor = loan.get();
    int code = first(cursor, step, from);
    while (code == 0) {
      std::string_view key = key_of(cursor);
      from.assign(key);
      met = true;
      if (!each(key, cursor) || !owner_.usable()) return;
      code = step == Step::kForward ? cursor->next(cursor) : cursor->prev(cursor);
    }
    if (code == WT_NOTFOUND) return;
    if (!retry(code, "walk through a table")) return;
    // Continue after the last key visited. Backwards, the start is excluded anyway.
    if (step == Step::kForward && met) from.push_back('\0');
    met = false;
  } while (true);
}

void StoreReads::for_each(std::string_view prefix, const View::Visit& visit) {
  // An empty prefix also matches the empty key, so it is not escaped.
  std::string buffer;
  std::string_view start = prefix.empty() ? prefix : escape_key(prefix, buffer);
  walk(kKeysUri, Step::kForward, start, [&](std::string_view key, WT_CURSOR* cursor) {
    return key.starts_with(start) && visit(unescape_key(key), record_of(cursor));
  });
}

void StoreReads::for_each_from(std::string_view start, const View::Visit& visit) {
  std::string buffer;
  walk(kKeysUri, Step::kForward, escape_key(start, buffer),
       [&](std::string_view key, WT_CURSOR* cursor) {
         return visit(unescape_key(key), record_of(cursor));
       });
}

void StoreReads::for_each_created_before(std::optional<EventId> before,
                                         const View::VisitCreated& visit) {
  std::string start;
  if (before) make_created_key(*before, {}, start);
  walk(kCreatedUri, Step::kBackward, start, [&](std::string_view key, WT_CURSOR*) {
    CHECK(key.size() >= kCreatedPrefixBytes);
    return visit(event_of(key), key.substr(kCreatedPrefixBytes));
  });
}

void StoreReads::for_each_due(UnixMillis now, const View::VisitDue& visit) {
  walk(kDeadlinesUri, Step::kForward, {}, [&](std::string_view key, WT_CURSOR*) {
    CHECK(key.size() >= kDeadlinePrefixBytes);
    UnixMillis deadline = get_u64_be(key.data());
    return deadline <= now && visit(deadline, key.substr(kDeadlinePrefixBytes));
  });
}

UnixMillis StoreReads::first_deadline() {
  UnixMillis first = 0;
  walk(kDeadlinesUri, Step::kForward, {}, [&](std::string_view key, WT_CURSOR*) {
    first = get_u64_be(key.data());
    return false;
  });
  return first;
}

std::optional<std::string> StoreReads::random_key(uint64_t random) {
  // The engine selects a random page, then a random key on it. It finds nothing if that key was
  // removed. A few more steps compensate for pages that hold different numbers of keys.
  constexpr uint64_t kStepsMax = 16;
  std::string start;
  {
    WtWalk draw(session_, kKeysUri, "next_random=true");
    int code = draw.get()->next(draw.get());
    if (code == 0) {
      start = key_of(draw.get());
    } else if (code != WT_NOTFOUND && !retry(code, "draw a key")) {
      return std::nullopt;
    }
  }
  std::optional<std::string> chosen;
  uint64_t steps = 1 + random % kStepsMax;
  while (steps > 0 && owner_.usable()) {
    bool empty = true;
    walk(kKeysUri, Step::kForward, start, [&](std::string_view key, WT_CURSOR*) {
      empty = false;
      if (--steps == 0) chosen = unescape_key(key);
      return steps > 0;
    });
    if (empty && start.empty()) break;
    start.clear();  // wrap around
  }
  return chosen;
}

void StoreReads::for_each_history(EventId oldest, EventId after, const View::VisitHistory& visit) {
  if (oldest == EventId{}) return;
  std::string start;
  make_event_key(oldest, start);
  const EventId wanted = after.next();
  if (wanted > oldest) {
    std::string behind;
    make_event_key(wanted.next(), behind);
    walk(kHistoryUri, Step::kBackward, behind, [&start](std::string_view key, WT_CURSOR*) {
      start = key;
      return false;
    });
  }
  walk(kHistoryUri, Step::kForward, start, [&](std::string_view key, WT_CURSOR* cursor) {
    CHECK(key.size() == kHistoryKeyBytes);
    return visit(event_of(key), value_of(cursor));
  });
}

void StoreReads::for_each_history_back(EventId oldest, EventId before,
                                       const View::VisitHistory& visit) {
  if (oldest == EventId{} || before <= oldest) return;
  std::string start;
  make_event_key(before, start);
  walk(kHistoryUri, Step::kBackward, start, [&](std::string_view key, WT_CURSOR* cursor) {
    CHECK(key.size() == kHistoryKeyBytes);
    const EventId first = event_of(key);
    return visit(first, value_of(cursor)) && first > oldest;
  });
}

WT_CURSOR* StoreReads::elements_cursor() {
  if (elements_ == nullptr && session_.has_elements()) {
    elements_ = session_.open_cursor(kElementsUri);
  }
  return elements_;
}

std::optional<std::string_view> StoreReads::element(std::string_view key) {
  WT_CURSOR* elements = elements_cursor();
  if (elements == nullptr) return std::nullopt;
  int code = 0;
  do {
    set_key(elements, key);
    code = elements->search(elements);
    if (code == 0) return value_of(elements);
    if (code == WT_NOTFOUND) return std::nullopt;
  } while (retry(code, "read an element"));
  return std::nullopt;
}

void StoreReads::for_each_element(Step step, std::string_view bound,
                                  const View::VisitElement& visit) {
  if (elements_cursor() == nullptr) return;
  walk(kElementsUri, step, bound,
       [&](std::string_view key, WT_CURSOR* cursor) { return visit(key, value_of(cursor)); });
}

bool StoreReads::read_meta(std::string_view name, std::string_view& value) {
  int code = 0;
  do {
    set_key(meta_, name);
    code = meta_->search(meta_);
    if (code == 0) {
      value = value_of(meta_);
      return true;
    }
    if (code == WT_NOTFOUND && name == kMetaSerialOffset) {
      value = {};
      return true;
    }
    CHECK(code != WT_NOTFOUND, "the store has no record \"{}\"", name);
  } while (retry(code, "read the applied state"));
  return false;
}

const AppliedState& StoreReads::applied_state() {
  std::string_view bytes;
  AppliedState state;
  if (!read_meta(kMetaApplied, bytes)) return state_;
  CHECK(decode_applied(bytes, state));
  if (state.configuration_changes == state_.configuration_changes) {
    state.configuration = state_.configuration;
    state.serial_offset = state_.serial_offset;
  } else {
    raft::Configuration configuration;
    if (!read_meta(kMetaConfiguration, bytes)) return state_;
    CHECK(raft::decode(bytes, configuration));
    state.configuration = SharedValue(std::move(configuration));
    if (!read_meta(kMetaSerialOffset, bytes)) return state_;
    state.serial_offset = decode_serial_offset(bytes);
  }
  state_ = std::move(state);
  return state_;
}

}  // namespace kvorum::storage

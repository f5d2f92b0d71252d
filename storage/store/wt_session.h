// Thin owners of WiredTiger's connection, sessions and cursors, and the only place that decides
// which of its errors are fatal. A session and its cursors belong to one thread at a time.
#pragma once

#include <wiredtiger.h>

#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include "base/result.h"
#include "storage/store/store.h"
#include "storage/store/wt_cache.h"
#include "storage/store/wt_files.h"

namespace kvorum::storage {

inline constexpr const char* kKeysUri = "table:keys";
inline constexpr const char* kCreatedUri = "table:created";
inline constexpr const char* kDeadlinesUri = "table:deadlines";
inline constexpr const char* kHistoryUri = "table:history";
inline constexpr const char* kMetaUri = "table:meta";
inline constexpr const char* kElementsUri = "table:elements";

std::string wt_error(int code);

// True for errors that may not occur again if the transaction is retried. Any other unexpected
// error means that the engine can't be trusted any more: call wt_fatal.
inline bool wt_retryable(int code) {
  return code == WT_ROLLBACK || code == WT_CACHE_FULL;
}
[[noreturn]] void wt_fatal(int code, std::string_view operation);
inline void wt_check(int code, std::string_view operation) {
  if (code != 0) [[unlikely]]
    wt_fatal(code, operation);
}

inline WT_ITEM wt_item(std::string_view bytes) {
  WT_ITEM item{};
  item.data = bytes.data();
  item.size = bytes.size();
  return item;
}
inline std::string_view wt_view(const WT_ITEM& item) {
  return {static_cast<const char*>(item.data), item.size};
}

inline void set_key(WT_CURSOR* cursor, std::string_view key) {
  WT_ITEM item = wt_item(key);
  cursor->set_key(cursor, &item);
}
inline void set_value(WT_CURSOR* cursor, std::string_view value) {
  WT_ITEM item = wt_item(value);
  cursor->set_value(cursor, &item);
}
// The cursor must be positioned. The bytes are valid until it moves.
inline std::string_view key_of(WT_CURSOR* cursor) {
  WT_ITEM item;
  wt_check(cursor->get_key(cursor, &item), "read a key");
  return wt_view(item);
}
inline std::string_view value_of(WT_CURSOR* cursor) {
  WT_ITEM item;
  wt_check(cursor->get_value(cursor, &item), "read a value");
  return wt_view(item);
}

// `cursor` is one of statistics.
uint64_t statistic_of(WT_CURSOR* cursor, int which);

// The part of one of the engine's messages that shows no keys or values. It may be empty.
std::string_view without_user_data(std::string_view message);

// Receives the engine's own messages, from any of its threads. While the connection is being
// opened, the first error is kept instead, because it says more than the returned code.
class WtEvents : public WT_EVENT_HANDLER {
 public:
  WtEvents(StoreLog log, const EngineWatch& watch);
  std::string take_first_error() { return std::move(first_error_); }
  void become_opener() { opener_.store(std::this_thread::get_id()); }
  void opened() { opener_.store(std::thread::id()); }
  bool opening() const { return opener_.load() != std::thread::id(); }

 private:
  static int on_error(WT_EVENT_HANDLER* self, WT_SESSION*, int code, const char* text);
  static int on_message(WT_EVENT_HANDLER* self, WT_SESSION*, const char* text);

  const StoreLog log_;
  const EngineWatch& watch_;
  // The thread that is opening the connection. Only its errors are kept.
  std::atomic<std::thread::id> opener_;
  std::string first_error_;
};

// See Store::warm_up.
void warm_up_engine();

// Closing always takes a last checkpoint; the engine can't close without one. Must outlive its
// sessions.
class WtConnection {
 public:
  static Result<std::unique_ptr<WtConnection>> open(const std::string& folder,
                                                    const std::string& options, StoreLog log,
                                                    DiskFull disk_full = {}, EngineWatch watch = {},
                                                    FrozenFiles* frozen = nullptr);
  ~WtConnection();
  WtConnection(const WtConnection&) = delete;
  WtConnection& operator=(const WtConnection&) = delete;

  // Describes what went wrong since opening began.
  Error opening_failed(int code, const std::string& folder);
  // From now on errors are logged, and a failure of the engine ends the process.
  void opened() { events_.opened(); }
  // Call this before each transaction of a write-back. It waits while the disk is full.
  void begin_step() {
    wt_check(files_.flush(), "write to the store");
    files_.note_step();
  }
  void resize_cache(uint64_t bytes) { cache_->resize(bytes); }
  // Whether the table of element rows exists. Looking for a missing table is slow.
  bool has_elements() const { return has_elements_.load(std::memory_order_acquire); }
  void note_elements() { has_elements_.store(true, std::memory_order_release); }
  // Closing will also close the remaining sessions, so their owners must forget() them.
  void forget_sessions() { sessions_.store(0); }

 private:
  friend class WtSession;
  WtConnection(StoreLog log, DiskFull disk_full, EngineWatch watch)
      : watch_(std::move(watch)),
        events_(std::move(log), watch_),
        files_(std::move(disk_full), watch_) {}

  const EngineWatch watch_;
  WtEvents events_;
  WtFiles files_;
  WT_CONNECTION* connection_ = nullptr;
  std::optional<WtCache> cache_;
  std::atomic<int> sessions_{0};
  std::atomic<bool> has_elements_{false};
};

// Uses snapshot isolation. Closing a session closes its cursors and rolls back its transaction.
class WtSession {
 public:
  explicit WtSession(WtConnection& connection);
  ~WtSession();
  WtSession(const WtSession&) = delete;
  WtSession& operator=(const WtSession&) = delete;

  WT_SESSION* get() { return session_; }
  // Called when the connection is gone, and the session with it.
  void forget() { session_ = nullptr; }
  WT_CURSOR* open_cursor(const char* uri, const char* options = nullptr);
  bool has_elements() const { return connection_.has_elements(); }

  void begin() { wt_check(session_->begin_transaction(session_, nullptr), "begin a transaction"); }
  // Also releases what the cursors hold.
  void rollback() {
    wt_check(session_->rollback_transaction(session_, nullptr), "roll back a transaction");
  }

 private:
  WtConnection& connection_;  // invalid after forget()
  WT_SESSION* session_ = nullptr;
};

// A cursor that exists for one walk.
class WtWalk {
 public:
  WtWalk(WtSession& session, const char* uri, const char* options = nullptr)
      : cursor_(session.open_cursor(uri, options)) {}
  ~WtWalk() { cursor_->close(cursor_); }
  WtWalk(const WtWalk&) = delete;
  WtWalk& operator=(const WtWalk&) = delete;

  WT_CURSOR* get() { return cursor_; }

 private:
  WT_CURSOR* const cursor_;
};

// Cursors of one session that are used for one walk after the other. Opening a cursor takes longer
// than a short walk. The session closes them.
class WtSpareCursors {
 public:
  class Loan {
   public:
    Loan(WtSpareCursors& spare, WtSession& session, const char* uri);
    ~Loan();
    Loan(const Loan&) = delete;
    Loan& operator=(const Loan&) = delete;

    WT_CURSOR* get() const { return cursor_; }

   private:
    WtSpareCursors& spare_;
    const char* const uri_;
    WT_CURSOR* cursor_ = nullptr;
  };

 private:
  std::vector<std::pair<const char*, WT_CURSOR*>> cursors_;  // by one of the constants above
};

}  // namespace kvorum::storage

// The reading half of a store, which Views and Transactions share. Uses one WiredTiger session that
// is in a transaction. Owned by one thread. Cursors for single keys stay open. Each walk has a
// cursor of its own, so calls made by `visit` never move it.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "storage/store/store.h"
#include "storage/store/store_format.h"
#include "storage/store/wt_session.h"

namespace kvorum::storage {

// Decides what happens when the engine gives up the transaction during a read.
class ViewOwner {
 public:
  // True: there is a new view, and reading continues in it. False: stop.
  virtual bool rolled_back() = 0;
  // False: the transaction is over or given up, and walks must stop.
  virtual bool usable() = 0;

 protected:
  ~ViewOwner() = default;
};

class StoreReads {
 public:
  enum class Step : uint8_t { kForward, kBackward };

  StoreReads(WtSession& session, ViewOwner& owner);

  // If the key exists, the keys cursor stays on it.
  bool find(std::string_view key, Record& record);
  WT_CURSOR* keys_cursor() { return keys_; }
  WT_CURSOR* meta_cursor() { return meta_; }

  void for_each(std::string_view prefix, const View::Visit& visit);
  void for_each_from(std::string_view start, const View::Visit& visit);
  void for_each_created_before(std::optional<EventId> before, const View::VisitCreated& visit);
  void for_each_due(UnixMillis now, const View::VisitDue& visit);
  UnixMillis first_deadline();
  std::optional<std::string> random_key(uint64_t random);
  // `oldest` is the one in the applied state. Rows before it are never visited, because removed
  // rows there may still have to be skipped one by one.
  void for_each_history(EventId oldest, EventId after, const View::VisitHistory& visit);
  void for_each_history_back(EventId oldest, EventId before, const View::VisitHistory& visit);

  // The cursor on the table of element rows; nullptr while there is no such table.
  WT_CURSOR* elements_cursor();
  std::optional<std::string_view> element(std::string_view key);
  void for_each_element(Step step, std::string_view bound, const View::VisitElement& visit);

  const AppliedState& applied_state();

 private:
  // Calls `each(key, cursor)` for one key after the other until it returns false. kForward starts
  // at the first key at or after `start`. kBackward starts at the last key before `start`, or at
  // the last key of all if `start` is empty. If the view is lost, the walk continues after the last
  // key it visited.
  template <class Each>
  void walk(const char* uri, Step step, std::string_view start, const Each& each);
  int first(WT_CURSOR* cursor, Step step, std::string_view start);
  // Handles a code that is not success. Returns true if the operation should be retried.
  bool retry(int code, std::string_view operation);
  bool read_meta(std::string_view name, std::string_view& value);

  WtSession& session_;
  ViewOwner& owner_;
  WT_CURSOR* const keys_;
  WT_CURSOR* const meta_;
  WT_CURSOR* elements_ = nullptr;
  WtSpareCursors spare_;
  std::string key_buffer_;

  AppliedState state_;
};

}  // namespace kvorum::storage

// LocalReader: a client loop's access to the store. Commands of one turn share a view as long as
// nothing newer was applied. An older view could miss a write that another client already knows of.
#pragma once

#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include "base/clock.h"
#include "base/feature_level.h"
#include "command/executable.h"
#include "replica/node_state.h"
#include "state/databases.h"
#include "storage/store/store.h"

namespace kvorum::server {

// The error for a read whose look() has failed.
std::string_view why_view_is_lost(const replica::NodeState& state);

class LocalReader {
 public:
  LocalReader(storage::Store& store, const replica::NodeState& state)
      : LocalReader(store.new_reader(), state) {}
  LocalReader(std::unique_ptr<storage::Reader> reader, const replica::NodeState& state)
      : reader_(std::move(reader)), state_(state) {}

  // A view of everything applied so far, for the history and the applied state. Valid until the
  // next call of view(), look() or finish_turn(). Within look(), it is the view of that look.
  storage::View& view();
  // The way to read keys. Calls `look(const command::DataView&)` with a view of everything applied
  // so far, which nothing replaces during the call. If the engine runs short of cache and gives up
  // the view halfway (storage::Reader::consistent), `look` is called again with a new one. So the
  // last call has seen a single state of the data. False if this happened too often, or
  // if it needs data that a damaged store has lost.
  template <class Look>
  [[nodiscard]] bool look(const Look& look) {
    for (int tries = 0; tries < kLooksMax; ++tries) {
      const command::DataView& data = data_view();
      const Hold hold(looks_);
      look(data);
      if (reader_->consistent()) return true;
    }
    return false;
  }
  // Calls `read(storage::View&)` with whatever NodeState::shared_version counts.
  template <class Read>
  void look_at_shared(const Read& read) {
    do {
      finish_turn();  // the version is published before the applied index
    } while (!look([&read](const command::DataView& data) { read(data.rows()); }));
  }
  // Within look(). False if `read` had to step over very many removed rows, and was cut short.
  template <class Read>
  [[nodiscard]] bool briefly(const Read& read) {
    constexpr uint64_t kRemovedRowsMax = 4096;
    reader_->limit_removed_rows(kRemovedRowsMax);
    read();
    return reader_->limit_removed_rows(UINT64_MAX) > 0;
  }
  const storage::Reader& reader() const { return *reader_; }
  // Grows whenever somebody asks for a view.
  uint64_t uses() const { return uses_; }
  // The latest view contains everything up to this revision, and possibly more.
  uint64_t revision() const { return view_revision_; }
  // The time that decides which keys are due for a read at the moment `at`. It is never before what
  // writes have seen. On a leader with a valid lease it is the cluster time.
  UnixMillis now(Monotonic at) const;
  // Releases the view, so that the engine need not keep old versions while the loop sleeps.
  void finish_turn();
  // Any thread: ends the current look() and all later ones, which return false.
  void interrupt() { reader_->interrupt(); }

 private:
  static constexpr int kLooksMax = 5;

  struct Hold {
    explicit Hold(int& count) : looks(count) { ++looks; }
    ~Hold() { --looks; }
    Hold(const Hold&) = delete;
    Hold& operator=(const Hold&) = delete;
    int& looks;
  };

  const command::DataView& data_view();

  std::unique_ptr<storage::Reader> reader_;
  const replica::NodeState& state_;
  storage::View* view_ = nullptr;
  uint64_t uses_ = 0;
  uint64_t view_index_ = 0;
  uint64_t view_revision_ = 0;
  std::optional<command::DataView> data_;  // of view_; made by its first look
  int looks_ = 0;                          // in progress
};

}  // namespace kvorum::server

// Mirror: keeps its owner's copy of some keys current, as a client of its own node. One event loop.
// Invariant: while is_ready(), and outside of the calls to Copy, the copy is the state at
// revision(). After any error it loads everything again. Callbacks must not destroy it.
// It watches `@state`, on a port with PortPolicy::describes_keys. catch_up() and reach() also need
// PortPolicy::ping_syncs.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/event_id.h"
#include "client/change.h"
#include "client/login_link.h"
#include "net/timer.h"

namespace kvorum::client {

// The consistency levels, from the weakest.
enum class Freshness : uint8_t { kEventual, kLease, kLinearizable };

class Mirror final : private LocalLink::Owner {
 public:
  struct Source {
    std::string prefix;
    // Longer values are withheld. 0: nothing is loaded, and changes come without values.
    // The first source must load its keys.
    size_t value_bytes_max = 0;
    bool required = true;  // the user must be allowed to read it
  };

  class Copy {
   public:
    virtual ~Copy() = default;
    virtual void clear() = 0;
    // Only kSet and kRemove, unless wants_all_changes(). Without a field, both also remove all
    // fields and members of the key. After the load, their revisions never go down.
    virtual void apply(const Change& change) = 0;
    // The changes so far make a whole state. `loaded`: it is the first since clear().
    virtual void commit(bool loaded) = 0;
    // After so many changes, or fewer long ones, the loop does other work. The mirror is not ready
    // meanwhile.
    virtual size_t changes_per_turn() const { return SIZE_MAX; }
    // Also those of deadlines, and those of other data types.
    virtual bool wants_all_changes() const { return false; }
    // The copy gets no further changes, and clear() follows later. `why` is null if nothing is
    // wrong but that the keys must be loaded again. Open calls of ask() get no reply.
    virtual void abandoned(const Error* /*why*/) {}
  };

  using Warn = std::function<void(const Error&)>;
  using CaughtUp = std::function<void(const Expected<void>&)>;

  // `warn`, which may be empty, gets each new reason for which the keys cannot be loaded.
  Mirror(net::EventLoop& loop, LocalAccess access, std::vector<Source> sources, Copy& copy,
         Warn warn);

  // The error to give callers when a read as the mirror's user fails. They must not mistake that
  // user's missing permissions for their own.
  static Error error_for_callers(const Error& why);

  bool is_loaded() const { return loaded_; }
  bool is_ready() const { return loaded_ && !attempt_.batch; }
  uint64_t revision() const { return committed_.revision; }
  // At which the last load began. Its changes may be newer.
  uint64_t load_revision() const { return attempt_.load_revision; }
  // Calls `done` once the copy has all that a read at this level would see now.
  void catch_up(Freshness level, CaughtUp done);
  // Calls `done` once the copy has a revision that a read on this node has seen. Needs no leader.
  void reach(uint64_t revision, CaughtUp done);
  bool is_subscribed() const { return link_.is_open() && attempt_.is_subscribed; }
  // Sends an eventual read, on the connection of the changes. Only while is_subscribed().
  void ask(const Request& request, LocalLink::OnValue on_reply);
  // Drops some sources. Their changes come without values until the next load.
  void narrow(std::vector<Source> sources);
  // These two load everything again, and may be called by the copy. A `pause` adds to the usual
  // one.
  void reload();
  void abandon(const Error& why, std::chrono::milliseconds pause = {});

 private:
  void connect_link(net::Fd socket) override { access_.accept(std::move(socket)); }
  void on_link_lost(const Error& error) override { abandon(error); }
  void connect();
  void begin();
  void disconnect(const Error& why, std::chrono::milliseconds pause);
  void set_level(Freshness level);
  void on_message(const resp::Value& message);
  void take_change(const Event& event);
  void enqueue(Change change);
  bool apply_some();
  void advance();
  void answer_waiting();
  void start_round();
  void ask_for_sync();

  const LocalAccess access_;
  std::vector<Source> sources_;
  Copy& copy_;
  const Warn warn_;
  LocalLink link_;
  net::Timer retry_timer_;
  net::Timer sync_timer_;
  std::chrono::milliseconds retry_delay_{0};
  std::string last_failure_;

  // The changes that lead to the state at `end`, while they are being applied.
  struct Batch {
    EventId end;
    std::vector<Change> changes;
    size_t applied;
  };

  // What belongs to one connection.
  struct Attempt {
    std::optional<Freshness> level;
    bool is_subscribed = false;
    uint64_t load_revision = UINT64_MAX;
    size_t resets_due = 0;  // one for each source that loads its keys
    // The key whose content is arriving, and the revision that has created it. All of that content
    // has one id, which is empty before its first message.
    std::string described;
    uint64_t created = 0;
    std::string content_id;
    uint64_t newest_revision = 0;  // of the changes after the load
    std::optional<EventId> synced;
    // Those before `synced_changes` lead to the state at `synced`.
    std::vector<Change> pending;
    size_t synced_changes = 0;
    size_t pending_bytes = 0;
    std::optional<Batch> batch;
    bool awaits_pong = false;
  } attempt_;
  bool loaded_ = false;
  EventId committed_;

  // One read serves all who were waiting when it was sent.
  std::vector<CaughtUp> next_round_;
  Freshness next_level_ = Freshness::kEventual;
  std::vector<CaughtUp> round_;
  std::optional<EventId> round_needs_;
  std::multimap<uint64_t, CaughtUp> reaching_;
};

}  // namespace kvorum::client

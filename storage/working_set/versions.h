// Versions: the published states of the working set. Readers hold one without a lock, by announcing
// it in a slot (a hazard pointer: Michael, IEEE TPDS 2004). A retired piece is freed once no held
// version has it. Everything but the slots is for whoever has the working set's turn.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <list>
#include <mutex>
#include <string_view>
#include <vector>

#include "storage/store/store.h"
#include "storage/working_set/piece_heap.h"
#include "storage/working_set/tree_cursor.h"

namespace kvorum::storage {

// What memory knows of a table. For a key without an entry in `rows` whose gap is not known, the
// backing's row counts, unless it is erased.
struct TableVersion {
  struct Erasures {
    bool cover(std::string_view key) const {
      return (keys.rows > 0 && find_entry(keys, key).row != nullptr) ||
             (ranges.rows > 0 && in_range(key));
    }
    bool in_range(std::string_view key) const;

    TreeRoot keys;
    // They do not overlap. The key of a row is the last one of its range, and its value the first.
    TreeRoot ranges;
  };

  bool is_erased(std::string_view key) const { return erased.cover(key) || frozen.cover(key); }

  TreeRoot rows;
  Erasures erased;
  Erasures frozen;  // of the write-back that is running
};

// What one write-back has to write.
struct Unwritten {
  uint64_t bytes = 0;          // in memory, or spilled
  uint64_t erasure_bytes = 0;  // the part of it that adds nothing to the files
  uint64_t rows = 0;
  bool erased_all = false;

  uint64_t put_bytes() const { return bytes - erasure_bytes; }
};

struct Version {
  const TableVersion& table(Table which) const { return tables[static_cast<size_t>(which)]; }

  uint64_t number = 0;
  std::array<TableVersion, kTableCount> tables;
  Unwritten unwritten;  // since the last write-back began
  AppliedState state;
};

class Versions {
 public:
  // Lets one thread at a time hold one version.
  class alignas(kCacheLineBytes) Slot {
   public:
    explicit Slot(Versions& versions);
    ~Slot();
    Slot(const Slot&) = delete;
    Slot& operator=(const Slot&) = delete;

    // The newest version. It is valid until the next call. Waits while that is withdrawn.
    const Version& hold();
    // The same, but null instead of waiting.
    const Version* try_hold();
    void release() { held_.store(nullptr, std::memory_order_release); }

   private:
    friend class Versions;
    static void pause();

    Versions& versions_;
    std::atomic<const Version*> held_{nullptr};
  };

  explicit Versions(PieceHeap& heap) : heap_(heap) {}
  // Frees all garbage. The pieces of the newest version must have been retired.
  ~Versions();
  Versions(const Versions&) = delete;
  Versions& operator=(const Versions&) = delete;

  const Version& newest() const { return published_.back().version; }
  // Commits the heap's version. `fill` sets everything but the number.
  template <class Fill>
  void publish(const Fill& fill) {
    fill(prepare());
    publish_prepared();
  }

  // Takes the newest version away until the next publish(), unless somebody holds it. Meanwhile,
  // the heap takes over its pieces, and hold() waits.
  void withdraw_newest();

  // Frees what nobody can see: the garbage of the last commit, and about `more` other pieces.
  // Returns true if another call could free more.
  bool reclaim(size_t more);
  // Whether there is garbage, even if it is still held.
  bool has_garbage() const { return published_.size() > 1 || !loose_.empty(); }

  // While a write-back reads the changes that were born after `written` and up to `frozen`, they
  // are not freed.
  void keep_changes(uint64_t written, uint64_t frozen);
  void free_kept_changes();

 private:
  struct Published {
    Version version;
    Garbage garbage;  // what the versions after it no longer have
  };

  // Fills `held_`.
  void find_held();
  bool is_held(const Version& version) const;
  Version& prepare();
  void publish_prepared();
  // Moves to `older`, which may be null, what that version has.
  void sort_out(Garbage& garbage, Published* older, size_t& pieces_left);

  PieceHeap& heap_;
  std::list<Published> published_;  // oldest first
  std::list<Published> spare_;
  alignas(kCacheLineBytes) std::atomic<const Version*> newest_{nullptr};  // null: withdrawn
  alignas(kCacheLineBytes) std::mutex slots_mutex_;
  std::vector<const Slot*> slots_;
  std::vector<const Version*> held_;
  size_t pieces_due_ = 0;   // retired since the last reclaim()
  size_t pieces_owed_ = 0;  // what that left to the next one
  uint64_t kept_after_ = 0;
  uint64_t kept_until_ = 0;
  std::vector<const Piece*> kept_;
  Garbage loose_;  // no version has it
};

inline const Version* Versions::Slot::try_hold() {
  const Version* version = versions_.newest_.load();
  for (;;) {
    held_.store(version);
    const Version* const newest = versions_.newest_.load();
    if (newest == version) return version;
    version = newest;
  }
}

inline const Version& Versions::Slot::hold() {
  for (;;) {
    if (const Version* version = try_hold()) [[likely]] {
      return *version;
    }
    pause();
  }
}

}  // namespace kvorum::storage

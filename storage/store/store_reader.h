// The views of one reading thread, one after the other on one session.
#pragma once

#include <atomic>

#include "base/check.h"
#include "storage/store/row_cache.h"
#include "storage/store/row_copies.h"
#include "storage/store/store.h"
#include "storage/store/store_engine.h"
#include "storage/store/store_view.h"

namespace kvorum::storage {

class StoreReader final : public Reader, public View, public RowCopies, private ViewOwner {
 public:
  // `row_bytes`: how much memory it may use for copies of rows.
  explicit StoreReader(StoreEngine& engine, size_t row_bytes = 0)
      : engine_(engine), rows_(engine.changes(), row_bytes), handles_(engine) {}
  ~StoreReader() override {
    if (active_) end();
  }

  View& begin() override {
    CHECK(!active_, "end() comes before the next begin()");
    handles_.enter(*this);
    rows_.begin_view();
    handles_->session.begin();
    active_ = consistent_ = true;
    touched_ = false;
    return *this;
  }
  void end() override {
    CHECK(active_);
    handles_->session.rollback();
    active_ = false;
    handles_.leave();
  }
  bool consistent() const override { return consistent_; }
  void interrupt() override { interrupted_.store(true, std::memory_order_relaxed); }
  void expect(std::span<const std::string_view> keys) override { rows_.expect(keys); }
  size_t row_bytes() const override { return rows_.bytes(); }
  std::optional<Record> unchanged_copy(std::string_view key) override {
    Record record;
    return rows_.find(key, record) ? std::optional(record) : std::nullopt;
  }

  std::optional<Record> get(std::string_view key) override {
    Record record;
    const bool copied = rows_.find(key, record);
    const bool found = copied || handles_->reads.find(key, record);
    touched_ = true;
    if (copied) return record;
    if (!found) return std::nullopt;
    rows_.add(key, value_of(handles_->reads.keys_cursor()));
    return record;
  }
  std::optional<KeyHeader> header(std::string_view key) override {
    std::optional<Record> record = get(key);
    return record ? std::optional(record->header) : std::nullopt;
  }
  void for_each(std::string_view prefix, const Visit& visit) override {
    touched_ = true;
    handles_->reads.for_each(prefix, visit);
  }
  void for_each_from(std::string_view start, const Visit& visit) override {
    touched_ = true;
    handles_->reads.for_each_from(start, visit);
  }
  void for_each_created_before(std::optional<EventId> before, const VisitCreated& visit) override {
    touched_ = true;
    handles_->reads.for_each_created_before(before, visit);
  }
  void for_each_due(UnixMillis now, const VisitDue& visit) override {
    touched_ = true;
    handles_->reads.for_each_due(now, visit);
  }
  UnixMillis first_deadline() override {
    touched_ = true;
    return handles_->reads.first_deadline();
  }
  std::optional<std::string> random_key(uint64_t random) override {
    touched_ = true;
    return handles_->reads.random_key(random);
  }
  void for_each_history(EventId after, const VisitHistory& visit) override {
    handles_->reads.for_each_history(applied_state().history.oldest, after, visit);
  }
  void for_each_history_back(EventId before, const VisitHistory& visit) override {
    handles_->reads.for_each_history_back(applied_state().history.oldest, before, visit);
  }
  std::optional<std::string_view> element(std::string_view key) override {
    touched_ = true;
    return handles_->reads.element(key);
  }
  void for_each_element(std::string_view start, const VisitElement& visit) override {
    touched_ = true;
    handles_->reads.for_each_element(StoreReads::Step::kForward, start, visit);
  }
  void for_each_element_back(std::string_view end, const VisitElement& visit) override {
    touched_ = true;
    handles_->reads.for_each_element(StoreReads::Step::kBackward, end, visit);
  }
  const AppliedState& applied_state() override {
    touched_ = true;
    return handles_->reads.applied_state();
  }

 private:
  bool rolled_back() override {
    // If nothing was read from the old view, a new one is just as good.
    if (touched_) consistent_ = false;
    handles_->session.rollback();
    handles_->session.begin();
    return true;
  }
  // A replacement waits for this reader, and all others wait for the replacement.
  bool usable() override {
    const bool gives_up = interrupted_.load(std::memory_order_relaxed) || engine_.is_shut();
    if (gives_up) [[unlikely]]
      consistent_ = false;
    return !gives_up;
  }

  struct Handles {
    Handles(WtConnection& connection, ViewOwner& owner)
        : session(connection), reads(session, owner) {}
    WtSession session;
    StoreReads reads;
  };

  StoreEngine& engine_;
  RowCache rows_;
  EngineHandles<Handles> handles_;
  bool active_ = false;
  bool touched_ = false;
  bool consistent_ = true;
  std::atomic<bool> interrupted_{false};
};

}  // namespace kvorum::storage

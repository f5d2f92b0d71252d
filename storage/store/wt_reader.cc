#include <algorithm>
#include <array>
#include <cstdlib>
#include <string>

#include "storage/store/record_compression.h"
#include "storage/store/store_format.h"
#include "storage/store/store_tables.h"
#include "storage/store/wt_backing.h"

namespace kvorum::storage {
namespace {

// Tells whether the keys that are looked up in a table come in order, so that the next one is
// probably on the same page.
class LookupOrder {
 public:
  bool continues_with(std::string_view key) {
    constexpr int kRunMin = 4;
    const int order = key.compare(last_);
    last_ = key;
    if (order > 0) run_ = std::clamp(run_ + 1, 1, kRunMin);
    if (order < 0) run_ = std::clamp(run_ - 1, -kRunMin, -1);
    return order == 0 || std::abs(run_) == kRunMin;
  }

 private:
  std::string last_;
  int run_ = 0;  // negative: descending
};

class WtReader final : public BackingReader {
 public:
  explicit WtReader(StoreEngine& engine) : engine_(engine), handles_(engine) {}

  void begin() override {
    handles_.enter();
    handles_->session.begin();
    renewals_ = 0;
  }
  void end() override {
    handles_->session.rollback();
    handles_.leave();
  }
  bool renewed() const override { return renewals_ > 0; }
  bool in_the_way() const override { return engine_.is_shut(); }

  std::optional<std::string_view> find(Table table, std::string_view key) override;
  std::unique_ptr<BackingCursor> walk(Table table, Direction direction,
                                      std::string_view bound) override;
  std::optional<std::string> random_key() override;

 private:
  friend class WtCursor;

  struct Handles {
    explicit Handles(WtConnection& connection) : session(connection) {}
    WtSession session;
    WtSpareCursors spare;
    std::array<WT_CURSOR*, kTableCount> finders{};
    std::array<WT_CURSOR*, kTableCount> evicting_finders{};
  };

  WT_CURSOR* finder_for(Table table, std::string_view key);
  bool exists(Table table) { return table != Table::kElements || handles_->session.has_elements(); }
  // False if `code` is a result. Otherwise the engine ran short of cache and gave up the view. Then
  // this takes a new one, in which all cursors have lost their place.
  bool renews(int code, std::string_view operation) {
    if (code == 0 || code == WT_NOTFOUND) return false;
    if (!wt_retryable(code)) wt_fatal(code, operation);
    handles_->session.rollback();
    handles_->session.begin();
    ++renewals_;
    return true;
  }

  StoreEngine& engine_;
  EngineHandles<Handles> handles_;
  uint64_t renewals_ = 0;
  std::array<LookupOrder, kTableCount> orders_;
  std::string escaped_;
  std::string expanded_;  // of the key that was found last
};

class WtCursor final : public BackingCursor {
 public:
  WtCursor(WtReader& reader, Table table, Direction direction, std::string_view bound)
      : reader_(reader), table_(table), forward_(direction == Direction::kForward) {
    if (!reader.exists(table)) return;
    loan_.emplace(reader.handles_->spare, reader.handles_->session, uri_of(table));
    const bool escapes = table == Table::kKeys && !bound.empty();
    key_ = escapes ? escape_key(bound, reader.escaped_) : bound;
    seek();
  }

  bool valid() const override { return valid_; }
  std::string_view key() const override {
    return table_ == Table::kKeys ? unescape_key(key_) : std::string_view(key_);
  }
  // A call on the same reader may have renewed the view since this cursor moved.
  std::string_view value() const override {
    if (renewals_ != reader_.renewals_) return value_again();
    if (table_ != Table::kKeys) return value_of(loan_->get());
    if (!record_) record_ = expand_record(value_of(loan_->get()), expanded_);
    return *record_;
  }
  void advance() override {
    if (renewals_ == reader_.renewals_) {
      const int code = move();
      if (!reader_.renews(code, "read the rows of a table")) return arrive(code);
    }
    if (forward_) key_.push_back('\0');
    seek();
  }

 private:
  int move() const {
    WT_CURSOR* const cursor = loan_->get();
    return forward_ ? cursor->next(cursor) : cursor->prev(cursor);
  }
  int search() const {
    WT_CURSOR* const cursor = loan_->get();
    if (key_.empty()) return move();
    set_key(cursor, key_);
    int order = 0;  // of the row that was found, compared with the key
    const int code = cursor->search_near(cursor, &order);
    return code == 0 && forward_ == (order < 0) ? move() : code;
  }
  void seek() {
    int code = search();
    while (reader_.renews(code, "read the rows of a table")) code = search();
    arrive(code);
  }
  void arrive(int code) {
    renewals_ = reader_.renewals_;
    valid_ = code == 0;
    record_.reset();
    if (valid_) key_ = key_of(loan_->get());
  }
  // If the row is gone, so is the caller's view.
  std::string_view value_again() const { return reader_.find(table_, key()).value_or(""); }

  WtReader& reader_;
  const Table table_;
  const bool forward_;
  std::optional<WtSpareCursors::Loan> loan_;
  std::string key_;                                 // as it is stored
  mutable std::optional<std::string_view> record_;  // of that key, once it was asked for
  mutable std::string expanded_;
  bool valid_ = false;
  uint64_t renewals_ = 0;  // the reader's, when this cursor moved
};

// The engine's search for pages to evict takes as long as reading them. So a page that is unlikely
// to be used again while it is cached is evicted by the cursor that has read it.
WT_CURSOR* WtReader::finder_for(Table table, std::string_view key) {
  const auto number = static_cast<size_t>(table);
  const bool stays =
      table == Table::kElements && engine_.has_few_elements().load(std::memory_order_relaxed);
  const bool evicts = engine_.outgrows_cache().load(std::memory_order_relaxed) && !stays &&
                      !orders_[number].continues_with(key);
  WT_CURSOR*& cursor = (evicts ? handles_->evicting_finders : handles_->finders)[number];
  if (cursor == nullptr) {
    cursor = handles_->session.open_cursor(uri_of(table), evicts ? "read_once=true" : nullptr);
  }
  return cursor;
}

std::optional<std::string_view> WtReader::find(Table table, std::string_view key) {
  if (!exists(table) || (key.empty() && table != Table::kKeys)) return std::nullopt;
  WT_CURSOR* const cursor = finder_for(table, key);
  const std::string_view stored = table == Table::kKeys ? escape_key(key, escaped_) : key;
  int code = 0;
  do {
    set_key(cursor, stored);
    code = cursor->search(cursor);
  } while (renews(code, "read a row"));
  if (code != 0) return std::nullopt;
  return table == Table::kKeys ? expand_record(value_of(cursor), expanded_) : value_of(cursor);
}

std::unique_ptr<BackingCursor> WtReader::walk(Table table, Direction direction,
                                              std::string_view bound) {
  return std::make_unique<WtCursor>(*this, table, direction, bound);
}

std::optional<std::string> WtReader::random_key() {
  WtWalk draw(handles_->session, kKeysUri, "next_random=true");
  const int code = draw.get()->next(draw.get());
  if (renews(code, "draw a key") || code != 0) return std::nullopt;
  return std::string(unescape_key(key_of(draw.get())));
}

}  // namespace

std::unique_ptr<BackingReader> new_wt_reader(StoreEngine& engine) {
  return std::make_unique<WtReader>(engine);
}

}  // namespace kvorum::storage

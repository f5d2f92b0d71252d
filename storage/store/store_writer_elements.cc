// The part of StoreTransaction that reads and writes element rows.

#include "base/check.h"
#include "storage/store/store_tables.h"
#include "storage/store/store_writer.h"

namespace kvorum::storage {
namespace {

constexpr size_t kKnownBytesMax = 4 << 20;
// Where one row was removed, its neighbours are likely to follow.
constexpr size_t kRowsReadAhead = 32;
constexpr size_t kBytesReadAhead = 16 << 10;

}  // namespace

WT_CURSOR* StoreTransaction::elements_cursor() {
  if (WT_CURSOR* elements = handles_->reads.elements_cursor()) return elements;
  // A session can't create a table within its transaction.
  create_elements_table(handles_->connection);
  WT_CURSOR* elements = handles_->reads.elements_cursor();
  CHECK(elements != nullptr);
  return elements;
}

std::optional<std::string_view> StoreTransaction::element(std::string_view key) {
  if (failed_) return std::nullopt;
  if (const std::string* unsaved = known_.unsaved(key)) return *unsaved;
  if (key != element_key_) {
    element_key_ = key;
    element_ = handles_->reads.element(element_key_);
  }
  return element_;
}

// Returns whether the cursor is on this row. The caller is about to move it.
bool StoreTransaction::leave_element(std::string_view key) {
  const bool positioned = element_ && key == element_key_;
  element_key_.clear();
  return positioned;
}

void StoreTransaction::put_element(std::string_view key, std::string_view value) {
  if (failed_) return;
  if (!known_.put(key, value)) write_element(key, value);
  // A walk must find what its `visit` changes.
  if (element_walks_ > 0) save_elements();
  limit_known_rows();
}

void StoreTransaction::write_element(std::string_view key, std::string_view value) {
  if (failed_) return;
  WT_CURSOR* elements = elements_cursor();
  const bool positioned = leave_element(key);
  if (!positioned) set_key(elements, key);
  set_value(elements, value);
  done(positioned ? elements->update(elements) : elements->insert(elements), "write an element");
}

void StoreTransaction::erase_element(std::string_view key) {
  if (failed_) return;
  known_.erase(key);
  WT_CURSOR* elements = elements_cursor();
  if (!leave_element(key)) {
    set_key(elements, key);
    const int code = elements->search(elements);
    if (code == WT_NOTFOUND || !done(code, "find an element")) return;
  }
  note_removed(key.size() + value_of(elements).size());
  done(elements->remove(elements), "remove an element");
}

void StoreTransaction::save_elements() {
  known_.save([this](std::string_view key, std::string_view value) { write_element(key, value); });
}

void StoreTransaction::limit_known_rows() {
  if (known_.bytes() <= kKnownBytesMax) return;
  save_elements();
  known_.clear();
}

void StoreTransaction::for_each_element(std::string_view start, const VisitElement& visit) {
  walk_elements(Step::kForward, start, visit);
}

void StoreTransaction::for_each_element_back(std::string_view end, const VisitElement& visit) {
  CHECK(!end.empty());
  walk_elements(Step::kBackward, end, visit);
}

// Most walks only want one row, and they often find it among the known ones.
void StoreTransaction::walk_elements(Step step, std::string_view bound, const VisitElement& visit) {
  using enum KnownRows::Nearest::Kind;
  const bool forward = step == Step::kForward;
  const auto find = [&] { return forward ? known_.first(bound) : known_.last(bound); };
  KnownRows::Nearest nearest = find();
  if (nearest.kind == kRemoved) {
    read_ahead(step, nearest.key);
    nearest = find();
  }
  if (failed_ || nearest.kind == kNone) return;
  if (nearest.kind != kRow) return walk_table(step, nearest.key, 1, visit);
  if (!visit(nearest.key, nearest.value)) return;
  if (forward) nearest.key.push_back('\0');
  walk_table(step, nearest.key, 0, visit);
}

void StoreTransaction::read_ahead(Step step, const std::string& bound) {
  size_t rows = 0;
  size_t bytes = 0;
  walk_table(step, bound, kRowsReadAhead, [&](std::string_view key, std::string_view value) {
    bytes += key.size() + value.size();
    return ++rows < kRowsReadAhead && bytes < kBytesReadAhead;
  });
}

// The first `noted` rows become known. `visit` must not change anything before the last of them.
void StoreTransaction::walk_table(Step step, const std::string& bound, size_t noted,
                                  const VisitElement& visit) {
  save_elements();
  if (failed_) return;
  const bool forward = step == Step::kForward;
  std::string previous;
  if (noted > 0) previous = bound;
  // Corrected by note_row() if the walk begins with exactly this row.
  if (noted > 0 && forward) known_.note_absent(bound);
  const auto each = [&](std::string_view key, std::string_view value) {
    if (noted > 0) {
      --noted;
      known_.note_row(key, value);
      if (!forward) known_.note_gap(key, previous);
      if (forward && key != previous) known_.note_gap(previous, key);
      previous = key;
    }
    const bool more = visit(key, value);
    if (!more) noted = 0;
    return more;
  };
  ++element_walks_;
  handles_->reads.for_each_element(step, bound, std::cref(each));
  --element_walks_;
  // The table ends here. (Or the transaction has failed, and then everything is forgotten.)
  if (noted > 0) forward ? known_.note_gap(previous, std::nullopt) : known_.note_gap({}, previous);
  limit_known_rows();
}

}  // namespace kvorum::storage

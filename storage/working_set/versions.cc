#include "storage/working_set/versions.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <limits>
#include <thread>

#include "base/check.h"
#include "base/compartment.h"

namespace kvorum::storage {
namespace {

// A longer list of garbage gives its own memory back once it is empty.
constexpr size_t kGarbageCapacityKept = 4096;
constexpr size_t kSpareVersionsMax = 4;
constexpr size_t kPiecesAhead = 8;

void shrink(Garbage& garbage) {
  if (garbage.empty() && garbage.pieces.capacity() > kGarbageCapacityKept) garbage = Garbage();
}

}  // namespace

bool TableVersion::Erasures::in_range(std::string_view key) const {
  const Row* const range = first_entry_from(ranges, key);
  return range != nullptr && range->value() <= key;
}

Versions::Slot::Slot(Versions& versions) : versions_(versions) {
  const std::lock_guard lock(versions_.slots_mutex_);
  versions_.slots_.push_back(this);
}

Versions::Slot::~Slot() {
  const std::lock_guard lock(versions_.slots_mutex_);
  std::erase(versions_.slots_, this);
}

// In an embedded node that has failed, no version will come.
void Versions::Slot::pause() {
  halt_if_failed();
  std::this_thread::sleep_for(std::chrono::microseconds(20));
}

Versions::~Versions() {
  CHECK(slots_.empty(), "a store outlives its readers and its writer");
  free_kept_changes();
  size_t all = std::numeric_limits<size_t>::max();
  sort_out(loose_, nullptr, all);
  for (Published& published : published_) sort_out(published.garbage, nullptr, all);
}

Version& Versions::prepare() {
  if (spare_.empty()) spare_.emplace_back();
  return spare_.front().version;
}

void Versions::publish_prepared() {
  CHECK(published_.empty() || published_.back().version.number < heap_.version(),
        "two versions have one number");
  spare_.front().version.number = heap_.version();
  Garbage& garbage = published_.empty() ? loose_ : published_.back().garbage;
  heap_.commit(garbage);
  pieces_due_ += garbage.pieces.size();
  published_.splice(published_.end(), spare_, spare_.begin());
  newest_.store(&published_.back().version);
}

void Versions::sort_out(Garbage& garbage, Published* older, size_t& pieces_left) {
  std::vector<const Piece*>& pieces = garbage.pieces;
  for (; pieces_left > 0 && !garbage.empty(); --pieces_left) {
    if (pieces.empty()) heap_.take_apart(garbage);
    const Piece* const piece = pieces.back();
    pieces.pop_back();
    if (pieces.size() >= kPiecesAhead) prefetch_line(pieces[pieces.size() - kPiecesAhead]);
    const uint64_t born = piece->born();
    if (older != nullptr && born <= older->version.number) {
      older->garbage.pieces.push_back(piece);
    } else if (born <= kept_until_ && born > kept_after_ && piece->is(Piece::kChange)) {
      kept_.push_back(piece);
    } else {
      heap_.free_retired(piece);
    }
  }
  shrink(garbage);
}

// A slot may name a version that is gone, until its thread notices. So these are only compared.
void Versions::find_held() {
  held_.clear();
  const std::lock_guard lock(slots_mutex_);
  for (const Slot* slot : slots_) {
    if (const Version* version = slot->held_.load()) held_.push_back(version);
  }
}

bool Versions::is_held(const Version& version) const {
  return std::ranges::find(held_, &version) != held_.end();
}

// Either hold() sees that the version is gone, or this sees its slot.
void Versions::withdraw_newest() {
  newest_.store(nullptr);
  find_held();
  if (is_held(newest())) return newest_.store(&newest());
  uint64_t shared = kept_until_;
  for (const Published& published : published_) {
    if (is_held(published.version)) shared = std::max(shared, published.version.number);
  }
  heap_.take_over_after(shared);
}

bool Versions::reclaim(size_t more) {
  find_held();
  // Twice the share, to work off erasures and kept changes too. But a huge transaction should not
  // pay for all of its garbage before it is answered.
  constexpr size_t kPiecesDueMax = 1 << 12;
  constexpr size_t kPiecesOwedMax = 1 << 17;
  const size_t due = 2 * std::exchange(pieces_due_, 0);
  const size_t paid = std::min(due, kPiecesDueMax);
  size_t left = paid + std::exchange(pieces_owed_, std::min(due - paid, kPiecesOwedMax)) + more;
  Published* older = nullptr;  // the last held version so far
  for (auto at = published_.begin(); std::next(at) != published_.end();) {
    const auto published = at++;
    if (is_held(published->version)) {
      older = &*published;
      continue;
    }
    sort_out(published->garbage, older, left);
    if (!published->garbage.empty()) return true;
    spare_.splice(spare_.begin(), published_, published);
    if (spare_.size() > kSpareVersionsMax) spare_.pop_back();
  }
  sort_out(loose_, nullptr, left);
  return !loose_.empty();
}

void Versions::keep_changes(uint64_t written, uint64_t frozen) {
  CHECK(written < frozen && kept_.empty(), "the changes of the last write-back are still kept");
  kept_after_ = written;
  kept_until_ = frozen;
}

void Versions::free_kept_changes() {
  kept_after_ = kept_until_ = 0;
  if (loose_.pieces.empty()) loose_.pieces.swap(kept_);
  loose_.pieces.insert(loose_.pieces.end(), kept_.begin(), kept_.end());
  kept_ = std::vector<const Piece*>();
}

}  // namespace kvorum::storage

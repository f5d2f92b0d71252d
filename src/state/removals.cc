#include "state/removals.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#include <algorithm>
#include <optional>
#include <string>

#include "base/bytes.h"
#include "state/collection/due_work.h"

namespace kvorum::command {
namespace {

constexpr size_t kFieldBytes = sizeof(uint64_t);
constexpr size_t kRemovalBytes = 2 * kFieldBytes;

const std::string& newest_block_row() {
  static const std::string row = due_row(kNeverDue, DueWork::kRemovals);
  return row;
}

std::string full_block_row(uint64_t number) {
  std::string row = newest_block_row();
  ByteWriter(row).u32_be(static_cast<uint32_t>(number % Removals::kBlocks));
  return row;
}

size_t removals_in(std::string_view block) {
  return (block.size() - kFieldBytes) / kRemovalBytes;
}

// Visits the removals from the last to the first, and returns the block's `before`.
template <class Visit>
uint64_t read_block(std::string_view block, const Visit& visit) {
  for (size_t i = removals_in(block); i-- > 0;) {
    const char* at = block.data() + kFieldBytes + i * kRemovalBytes;
    visit(Removal{get_u64_le(at), get_u64_le(at + kFieldBytes)});
  }
  return get_u64_le(block.data());
}

// Visits the stored removals, newest first, until `is_enough` accepts the `before` of a block.
// Returns the `before` of the last block that it has read.
template <class Visit, class IsEnough>
uint64_t read_blocks(storage::View& view, const Visit& visit, const IsEnough& is_enough) {
  const std::optional<std::string_view> newest = view.element(newest_block_row());
  if (!newest) return 0;
  uint64_t number = get_u64_le(newest->data());
  const uint64_t oldest = number - std::min<uint64_t>(number, Removals::kBlocks);
  uint64_t before = read_block(newest->substr(kFieldBytes), visit);
  while (number > oldest && !is_enough(before)) {
    const std::optional<std::string_view> block = view.element(full_block_row(--number));
    if (!block) break;  // the view was lost
    before = read_block(*block, visit);
  }
  return before;
}

}  // namespace

uint64_t Removal::name_of(std::string_view key) {
  return XXH3_64bits(key.data(), key.size());
}

uint64_t Removal::name_of_all(uint32_t database) {
  return database;
}

uint64_t Removals::count(storage::View& view) {
  const std::optional<std::string_view> newest = view.element(newest_block_row());
  if (!newest) return 0;
  return get_u64_le(newest->data()) * kBlockSize + removals_in(newest->substr(kFieldBytes));
}

// What remains overwrites all stored blocks, so no reader passes over the gap.
void Removals::add(const Removal& removal) {
  constexpr size_t kRemaining = kCapacity + 2 * kBlockSize;
  added_.push_back(removal);
  if (added_.size() < 2 * kRemaining) return;
  const auto first_kept = added_.end() - kRemaining;
  for (auto each = added_.begin(); each != first_kept; ++each) {
    forgotten_ = std::max(forgotten_, each->written);
  }
  added_.erase(added_.begin(), first_kept);
}

void Removals::keep_newest(storage::View& view) {
  std::vector<Removal> stored;
  const uint64_t before = read_blocks(
      view, [&stored](const Removal& removal) { stored.push_back(removal); },
      [&stored](uint64_t) { return stored.size() >= kKeptByFlush; });
  forgotten_ = std::max(forgotten_, before);
  added_.insert(added_.begin(), stored.rbegin(), stored.rend());
}

void Removals::save(storage::Transaction& transaction) {
  if (added_.empty()) return;
  uint64_t number = 0;
  uint64_t highest = forgotten_;
  std::string row;
  row.reserve(2 * kFieldBytes + kBlockSize * kRemovalBytes);
  ByteWriter writer(row);
  const auto begin_block = [&] {
    row.clear();
    writer.u64_le(number);
    writer.u64_le(highest);
  };
  const auto block = [&row] { return std::string_view(row).substr(kFieldBytes); };
  const auto note = [&highest](const Removal& each) { highest = std::max(highest, each.written); };
  if (const std::optional<std::string_view> newest = transaction.element(newest_block_row())) {
    row = *newest;
    number = get_u64_le(row.data());
    const uint64_t before = read_block(block(), note);
    highest = std::max(highest, before);
  } else {
    begin_block();
  }
  for (const Removal& removal : added_) {
    writer.u64_le(removal.name);
    writer.u64_le(removal.written);
    note(removal);
    if (removals_in(block()) < kBlockSize) continue;
    transaction.put_element(full_block_row(number++), block());
    begin_block();
  }
  transaction.put_element(newest_block_row(), row);
  added_.clear();
  forgotten_ = 0;
}

uint64_t Removals::for_each(storage::View& view, uint64_t since,
                            FunctionRef<void(const Removal&)> visit) const {
  for (const Removal& removal : added_) visit(removal);
  const auto is_enough = [since](uint64_t before) { return before <= since; };
  return std::max(forgotten_, read_blocks(view, visit, is_enough));
}

}  // namespace kvorum::command

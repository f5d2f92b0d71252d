#include "state/collection/list_blocks.h"

#include <algorithm>
#include <utility>

#include "base/bytes.h"
#include "state/collection/packed.h"
#include "state/memory/unpaid_reads.h"

namespace kvorum::command {
namespace {

constexpr char kBlocks = 'b';
constexpr char kBlockGroups = 'g';
constexpr char kUpperBlockGroups = 'h';

std::string key_of_label(uint64_t label) {
  return std::string(NumberBytes::u64_be(label));
}

uint64_t elements_of_block(std::string_view value) {
  return ByteReader(value).varint();
}

ListBlocks::Block read_block(uint64_t label, std::string_view value) {
  ByteReader reader(value);
  const uint64_t elements = reader.varint();
  return {label, elements, reader.rest()};
}

std::string row_of(const ListRun& run) {
  std::string row;
  row.reserve(sizeof(run.elements) + run.packed.size());
  ByteWriter writer(row);
  writer.varint(run.elements);
  writer.raw(run.packed);
  return row;
}

// Divides elements into runs that fit into blocks. If two are enough, they get about the same size,
// so that both have room for more.
std::vector<ListRun> divide(const ListRun& run) {
  std::vector<ListRun> runs;
  if (run.elements == 0) return runs;
  const bool fits = run.elements <= kBlockElementsMax && run.packed.size() <= kBlockBytesMax;
  if (fits || run.elements == 1) return {run};
  runs.emplace_back();
  PackedReader reader(run.packed);
  while (!reader.done()) {
    const std::string_view element = reader.next();
    const ListRun& last = runs.back();
    const bool full = last.elements == kBlockElementsMax ||
                      last.packed.size() >= run.packed.size() / 2 ||
                      last.packed.size() + packed_bytes(element) > kBlockBytesMax;
    if (full && last.elements > 0) runs.emplace_back();
    append_packed(runs.back().packed, element);
    ++runs.back().elements;
  }
  return runs;
}

}  // namespace

// Groups are divided when blocks are added. The groups of large elements become smaller this way.
Ranks ListBlocks::ranks(uint64_t elements_usual) {
  if (!has_upper_groups_) {
    has_upper_groups_ = body_.size_limits().lists_get_upper_groups &&
                        (was_empty_ || body_.find(kUpperBlockGroups, {}).has_value());
  }
  return {body_,
          {kBlocks, kBlockGroups, elements_of_block, std::max<uint64_t>(elements_usual, 1),
           *has_upper_groups_ ? kUpperBlockGroups : '\0'}};
}

void ListBlocks::put(uint64_t label, const ListRun& run, uint64_t elements_before) {
  const std::string key = key_of_label(label);
  body_.put(kBlocks, key, row_of(run));
  if (elements_ == 0) labels_ = {label, label};
  labels_.first = std::min(labels_.first, label);
  labels_.last = std::max(labels_.last, label);
  const uint64_t added = run.elements - elements_before;
  elements_ += added;
  ranks(run.elements).changed(key, static_cast<int64_t>(added), elements_);
}

void ListBlocks::erase(uint64_t label, uint64_t elements) {
  const std::string key = key_of_label(label);
  body_.erase(kBlocks, key);
  elements_ -= elements;
  ranks(elements).changed(key, -static_cast<int64_t>(elements), elements_);
}

void ListBlocks::push(Side side, const ListRun& run) {
  std::vector<ListRun> blocks = divide(run);
  if (side == Side::kLeft) std::ranges::reverse(blocks);
  for (const ListRun& block : blocks) {
    put(side == Side::kLeft ? labels_.first - gap_ : labels_.last + gap_, block, 0);
  }
}

ListRun ListBlocks::take(Side side) {
  const uint64_t label = end(side);
  const std::optional<Block> block = find(label);
  if (!block) return {};
  ListRun run{block->elements, std::string(block->packed)};
  end(side) = neighbour(label, opposite(side));
  erase(label, run.elements);
  return run;
}

void ListBlocks::for_each_within(Side side, uint64_t elements_max, const Visit& visit) {
  if (elements_ == 0 || elements_max == 0) return;
  for_each(end(side), opposite(side), [&](const Block& block) {
    if (block.elements > elements_max) return false;
    elements_max -= block.elements;
    return visit(block);
  });
}

uint64_t ListBlocks::blocks_within(Side side, uint64_t elements_max, uint64_t blocks_max) {
  uint64_t blocks = 0;
  for_each_within(side, elements_max, [&](const Block&) { return ++blocks < blocks_max; });
  return blocks;
}

// Does not read the blocks that it removes. There must be more than `elements_max`.
void ListBlocks::drop_range(Side side, uint64_t elements_max) {
  const bool left = side == Side::kLeft;
  const std::optional<Position> kept = at(left ? elements_max : elements_ - 1 - elements_max);
  const std::optional<Block> block = kept ? find(kept->label) : std::nullopt;
  if (!block || block->label == end(side)) return;
  const uint64_t dropped =
      elements_max - (left ? kept->offset : block->elements - 1 - kept->offset);
  body_.erase_range(kBlocks, key_of_label(left ? labels_.first : kept->label + 1),
                    key_of_label(left ? kept->label - 1 : labels_.last), 1, 0);
  end(side) = kept->label;
  elements_ -= dropped;
  ranks(kBlockElementsMax).removed_outermost(left, dropped, elements_);
}

uint64_t ListBlocks::drop(Side side, uint64_t elements_max) {
  const uint64_t before = elements_;
  if (std::min(elements_max, elements_) > body_.size_limits().dropped_singly_max) {
    drop_range(side, std::min(elements_max, elements_ - 1));
  }
  std::vector<Reduced> blocks;
  do {
    blocks.clear();
    for_each_within(side, elements_max - (before - elements_), [&blocks](const Block& block) {
      blocks.push_back({block.label, block.elements, {}});
      return blocks.size() < kReducedMax;
    });
    reduce(blocks);
  } while (blocks.size() == kReducedMax);
  return before - elements_;
}

void ListBlocks::fill(const std::vector<ListRun>& runs) {
  if (runs.empty()) return;
  labels_.first = labels_.last + gap_;
  for (const ListRun& run : runs) {
    labels_.last += gap_;
    body_.put(kBlocks, key_of_label(labels_.last), row_of(run));
    elements_ += run.elements;
  }
  const std::string_view all;
  ranks(elements_ / runs.size()).changed(all, static_cast<int64_t>(elements_), elements_);
}

void ListBlocks::reduce(const std::vector<Reduced>& blocks) {
  std::vector<uint64_t> erased;
  for (const Reduced& block : blocks) {
    if (block.rest.elements == 0) erased.push_back(block.label);
  }
  std::ranges::sort(erased);
  for (Side side : {Side::kLeft, Side::kRight}) {
    if (!std::ranges::binary_search(erased, end(side))) continue;
    for_each(end(side), opposite(side), [&](const Block& block) {
      end(side) = block.label;
      return std::ranges::binary_search(erased, block.label);
    });
  }
  std::vector<Ranks::Change> changes;
  for (const Reduced& block : blocks) {
    std::string key = key_of_label(block.label);
    if (block.rest.elements == 0) {
      body_.erase(kBlocks, key);
    } else {
      body_.put(kBlocks, key, row_of(block.rest));
    }
    const uint64_t removed = block.elements - block.rest.elements;
    elements_ -= removed;
    changes.push_back({std::move(key), -static_cast<int64_t>(removed)});
  }
  if (!changes.empty()) ranks(kBlockElementsMax).changed(changes, elements_);
}

void ListBlocks::for_each(uint64_t label, Side toward, const Visit& visit) {
  const auto visit_row = [&visit](std::string_view key, std::string_view value) {
    return visit(read_block(get_u64_be(key.data()), value));
  };
  const std::string key = key_of_label(label);
  if (toward == Side::kRight) return body_.for_each(kBlocks, key, visit_row);
  // The engine looks for a row that does not exist in ascending order first. Behind the last block
  // there may be many rows that were removed, so the search must be for a block that exists.
  const std::optional<std::string_view> last = body_.find(kBlocks, key);
  if (last && visit_row(key, std::string(*last))) body_.for_each_back(kBlocks, key, visit_row);
}

uint64_t ListBlocks::neighbour(uint64_t label, Side toward) {
  const auto note = [&label](std::string_view key, std::string_view) {
    label = get_u64_be(key.data());
    return false;
  };
  if (toward == Side::kRight) {
    body_.for_each(kBlocks, key_of_label(label + 1), note);
  } else {
    body_.for_each_back(kBlocks, key_of_label(label), note);
  }
  return label;
}

std::optional<ListBlocks::Block> ListBlocks::find(uint64_t label) {
  const std::optional<std::string_view> value = body_.find(kBlocks, key_of_label(label));
  return value ? std::optional(read_block(label, *value)) : std::nullopt;
}

std::optional<ListBlocks::Position> ListBlocks::at(uint64_t index) {
  const std::optional<Ranks::Position> position = ranks(1).at(index);
  if (!position) return std::nullopt;
  return Position{get_u64_be(position->key.data()), position->offset};
}

void ListBlocks::replace(uint64_t label, uint64_t elements, const ListRun& run) {
  const std::vector<ListRun> blocks = divide(run);
  if (blocks.empty()) {
    if (label == labels_.first) labels_.first = neighbour(label, Side::kRight);
    if (label == labels_.last) labels_.last = neighbour(label, Side::kLeft);
    return erase(label, elements);
  }
  put(label, blocks.front(), elements);
  for (size_t i = 1; i < blocks.size(); ++i) {
    label = free_label_after(label);
    put(label, blocks[i], 0);
  }
}

// Returns an unused label between this one and the next. If there is none, the following blocks are
// labelled again, as many as it takes to spread them widely. See Dietz and Sleator, "Two algorithms
// for maintaining order in a list", 1987: the average cost is logarithmic.
uint64_t ListBlocks::free_label_after(uint64_t label) {
  std::vector<uint64_t> crowded;
  uint64_t room = 0;  // the distance to the first block that keeps its label
  for_each(label + 1, Side::kRight, [&](const Block& block) {
    const uint64_t number = crowded.size() + 1;
    const uint64_t distance = block.label - label;
    if (distance > number * number) {
      room = distance;
      return false;
    }
    crowded.push_back(block.label);
    return true;
  });
  if (room == 0) {
    room = (crowded.size() + 1) * (gap_ + 1);
    labels_.last = label;
  }
  const uint64_t step = room / (crowded.size() + 1);
  spread(crowded, label, step);
  return label + step / 2;
}

void ListBlocks::spread(const std::vector<uint64_t>& labels, uint64_t base, uint64_t step) {
  const auto new_label = [&](size_t i) { return base + (i + 1) * step; };
  const auto take_out = [this](uint64_t label) {
    ListRun run;
    {
      const UnpaidReads unpaid(body_.keys());
      if (const auto block = find(label)) run = {block->elements, std::string(block->packed)};
    }
    erase(label, run.elements);
    return run;
  };
  if (!body_.keys().feature_level().has_single_block_moves()) {
    std::vector<ListRun> runs(labels.size());
    std::ranges::transform(labels, runs.begin(), take_out);
    for (size_t i = 0; i < runs.size(); ++i) put(new_label(i), runs[i], 0);
    return;
  }
  // In this order, no block passes another one.
  for (size_t i = 0; i < labels.size(); ++i) {
    if (new_label(i) <= labels[i]) put(new_label(i), take_out(labels[i]), 0);
  }
  for (size_t i = labels.size(); i-- > 0;) {
    if (new_label(i) > labels[i]) put(new_label(i), take_out(labels[i]), 0);
  }
}

}  // namespace kvorum::command

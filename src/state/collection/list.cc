#include "state/collection/list.h"

#include <fmt/format.h>

#include <algorithm>
#include <limits>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/check.h"
#include "state/collection/due_work.h"
#include "state/collection/packed.h"
#include "state/collection/stored.h"

namespace kvorum::command {
namespace {

// What an element adds to a reply besides its bytes: its length and two line ends.
constexpr uint64_t kReplyOverhead = 16;
// To keep one element in so many, it is faster to move these than to remove the blocks of the
// others, which is then done later.
constexpr uint64_t kRebuildShare = 64;
constexpr size_t kMovedBlocksMax = 4000;
constexpr size_t kMovedBytesMax = 16 << 20;

// Where the n-th string begins.
size_t position_of(std::string_view packed, uint64_t n) {
  PackedReader reader(packed);
  for (; n > 0 && !reader.done(); --n) reader.next();
  return reader.position();
}

// The elements of a run, for access in any order.
class Unpacked {
 public:
  explicit Unpacked(std::string_view packed) : packed_(packed) {
    for (PackedReader reader(packed); !reader.done(); reader.next()) {
      positions_.at(count_++) = reader.position();
    }
    positions_.at(count_) = packed.size();
  }
  size_t count() const { return count_; }
  // Where the n-th element begins, or the last one ends.
  size_t position(size_t n) const { return positions_[n]; }
  std::string_view operator[](size_t n) const { return packed_at(packed_, positions_[n]); }

 private:
  std::string_view packed_;
  std::array<size_t, kBlockElementsMax + 1> positions_;
  size_t count_ = 0;
};

void write_end(const ListRun& end, ByteWriter& writer) {
  writer.u8(static_cast<uint8_t>(end.elements));
  writer.string(end.packed);
}

ListRun read_end(ByteReader& reader) {
  const uint64_t elements = reader.u8();
  return {elements, std::string(reader.string())};
}

ListBlocks::Block whole(const ListRun& run) {
  return {0, run.elements, run.packed};
}

Joined indexed(uint64_t index, std::string_view value) {
  return Joined(std::to_string(index), " ", value);
}

// An element that equals a value.
struct Match {
  uint64_t number = 0;  // in its run
  size_t begin = 0;
  size_t end = 0;
};

// In the order in which they are met from one side.
std::vector<Match> matches_in(std::string_view packed, std::string_view value, Side from,
                              uint64_t most) {
  std::vector<Match> matches;
  PackedReader reader(packed);
  for (uint64_t number = 0; !reader.done(); ++number) {
    const size_t begin = reader.position();
    if (reader.next() == value) matches.push_back({number, begin, reader.position()});
  }
  if (from == Side::kRight) std::ranges::reverse(matches);
  if (matches.size() > most) matches.resize(most);
  return matches;
}

// Reading a block takes about as long as comparing so many elements.
constexpr uint64_t kElementsPerBlock = 32;

// False: it is too much.
bool read_part(const ListBlocks::Block& block, BulkChange& change) {
  return change.read(std::max(block.elements, kElementsPerBlock));
}

ListRun without(const ListBlocks::Block& block, std::vector<Match> matches, Side from) {
  if (from == Side::kRight) std::ranges::reverse(matches);
  ListRun rest{block.elements - matches.size(), {}};
  size_t copied = 0;
  for (const Match& match : matches) {
    rest.packed.append(block.packed.substr(copied, match.begin - copied));
    copied = match.end;
  }
  rest.packed.append(block.packed.substr(copied));
  return rest;
}

}  // namespace

List::List(Keyspace& keys, std::string_view stored) : keys_(keys) {
  if (stored.empty()) return;
  const auto large = read_large(stored);
  ByteReader reader(large ? large->rest : stored.substr(1));
  if (!large) {
    const uint64_t elements = reader.u8();
    end(Side::kLeft) = {elements, std::string(reader.rest())};
    return;
  }
  longest_ = reader.varint();
  const EndLabels labels{reader.u64_be(), reader.u64_be()};
  for (ListRun& end : ends_) end = read_end(reader);
  CHECK(reader.done(), "a list without its ends");
  blocks_.emplace(keys, large->body, labels, large->count - count());
}

List::Summary List::summary_of(std::string_view stored) {
  if (stored.empty()) return {};
  const auto large = read_large(stored);
  if (large) return {large->count, ByteReader(large->rest).varint()};
  return {ByteReader(stored.substr(1)).u8(), stored.size()};
}

uint64_t List::Summary::bytes_max(uint64_t elements) const {
  uint64_t bytes = 0;
  const bool overflow =
      __builtin_mul_overflow(std::min(elements, count), longest + kReplyOverhead, &bytes);
  return overflow ? std::numeric_limits<uint64_t>::max() : bytes;
}

uint64_t List::count() const {
  return ends_[0].elements + (blocks_ ? blocks_->elements() : 0) + ends_[1].elements;
}

size_t List::end_bytes() const {
  return ends_[0].packed.size() + ends_[1].packed.size();
}

void List::for_each_part(uint64_t start, const VisitPart& visit) {
  uint64_t first = 0;  // of the next part
  bool more = true;
  const auto show = [&](ListRun* end, const ListBlocks::Block& block) {
    more = first + block.elements <= start || visit({first, end, block});
    first += block.elements;
    return more;
  };
  if (!show(&end(Side::kLeft), whole(end(Side::kLeft)))) return;
  const uint64_t between = blocks_ ? blocks_->elements() : 0;
  if (between == 0 || start >= first + between) {
    first += between;
  } else {
    uint64_t label = blocks_->labels().first;
    if (start > first) {
      const std::optional<ListBlocks::Position> position = blocks_->at(start - first);
      if (!position) return;
      label = position->label;
      first = start - position->offset;
    }
    blocks_->for_each(label, Side::kRight,
                      [&](const ListBlocks::Block& block) { return show(nullptr, block); });
  }
  if (more) show(&end(Side::kRight), whole(end(Side::kRight)));
}

void List::for_each_part_back(const VisitPart& visit) {
  uint64_t behind = count();  // the index behind the next part
  bool more = true;
  const auto show = [&](ListRun* end, const ListBlocks::Block& block) {
    behind -= block.elements;
    more = visit({behind, end, block});
    return more;
  };
  if (!show(&end(Side::kRight), whole(end(Side::kRight)))) return;
  if (blocks_ && blocks_->elements() > 0) {
    blocks_->for_each(blocks_->labels().last, Side::kLeft,
                      [&](const ListBlocks::Block& block) { return show(nullptr, block); });
  }
  if (more) show(&end(Side::kLeft), whole(end(Side::kLeft)));
}

void List::for_each(uint64_t start, const Visit& visit) {
  for_each_part(start, [&](const Part& part) {
    PackedReader reader(part.block.packed);
    for (uint64_t index = part.first; !reader.done(); ++index) {
      const std::string_view element = reader.next();
      if (index >= start && !visit(index, element)) return false;
    }
    return true;
  });
}

void List::for_each_back(const Visit& visit) {
  for_each_part_back([&](const Part& part) {
    const Unpacked elements(part.block.packed);
    for (size_t i = elements.count(); i > 0; --i) {
      if (!visit(part.first + i - 1, elements[i - 1])) return false;
    }
    return true;
  });
}

std::string List::at_end(Side side) {
  std::string found;
  const auto copy = [&found](uint64_t, std::string_view element) {
    found = element;
    return false;
  };
  side == Side::kLeft ? for_each(0, copy) : for_each_back(copy);
  return found;
}

List::Outermost List::outermost_within(Side side, uint64_t elements_max, uint64_t bytes_max) {
  Outermost found;
  const auto include = [&](uint64_t, std::string_view element) {
    const uint64_t bytes = found.reply_bytes + element.size() + kReplyOverhead;
    if (found.elements > 0 && bytes > bytes_max) return false;
    found.reply_bytes = bytes;
    return ++found.elements < elements_max;
  };
  side == Side::kLeft ? for_each(0, include) : for_each_back(include);
  return found;
}

void List::add(Side side, std::string_view value) {
  ListRun& run = end(side);
  const bool full =
      run.elements == kBlockElementsMax || run.packed.size() + packed_bytes(value) > kBlockBytesMax;
  if (blocks_ && full) blocks_->push(side, std::exchange(run, {}));
  side == Side::kLeft ? insert_packed(run.packed, 0, value) : append_packed(run.packed, value);
  ++run.elements;
  settle(value);
}

// Call this after `value` was added. Moves elements into blocks if the key's row has become too
// large for them.
void List::settle(std::string_view value) {
  longest_ = std::max<uint64_t>(longest_, value.size());
  if (!blocks_) {
    const bool small = count() <= kSmallElementsMax && end_bytes() <= kSmallBytesMax;
    if (small || count() == 1) return;
    blocks_.emplace(keys_, keys_.new_body(), EndLabels(), 0);
    longest_ = end_bytes();
  }
  for (Side side : {Side::kLeft, Side::kRight}) {
    ListRun& run = end(side);
    const bool fits = run.elements <= kBlockElementsMax && run.packed.size() <= kBlockBytesMax;
    if (!fits) blocks_->push(side, std::exchange(run, {}));
  }
}

std::string List::stored() const {
  constexpr size_t kHeadBytes = 40;
  std::string stored;
  ByteWriter writer(stored);
  if (blocks_) {
    stored = write_large({.body = blocks_->body(), .count = count(), .rest = {}},
                         kHeadBytes + end_bytes());
    writer.varint(blocks_->elements() > 0 ? longest_ : end_bytes());
    writer.u64_be(blocks_->labels().first);
    writer.u64_be(blocks_->labels().last);
    for (const ListRun& end : ends_) write_end(end, writer);
    return stored;
  }
  stored.reserve(2 + end_bytes());
  writer.u8(kSmall);
  writer.u8(static_cast<uint8_t>(count()));
  for (const ListRun& end : ends_) writer.raw(end.packed);
  return stored;
}

ListEdit::ListEdit(Keyspace& keys, std::string_view key,
                   const std::optional<storage::Record>& record)
    : List(keys, record ? record->value : std::string_view()),
      edit_(keys, key, storage::ValueType::kList, record) {}

void ListEdit::push(Side side, std::string_view value) {
  add(side, value);
  edit_.tell(side == Side::kLeft ? events::kLPush : events::kRPush, value);
}

// Where the outermost element at one side is. Takes a block if that end is empty.
ListRun& ListEdit::outermost(Side side) {
  ListRun& run = end(side);
  if (run.elements > 0) return run;
  if (!blocks_ || blocks_->elements() == 0) return end(opposite(side));
  run = blocks_->take(side);
  return run;
}

void ListEdit::pop(Side side, uint64_t count,
                   const FunctionRef<void(std::string_view element)>& visit) {
  const auto take = [&](std::string_view element) {
    edit_.tell(side == Side::kLeft ? events::kLPop : events::kRPop, element);
    visit(element);
  };
  while (count > 0) {
    ListRun& run = outermost(side);
    const uint64_t taken = std::min(count, run.elements);
    if (taken == 0) return;  // the view is lost
    if (side == Side::kLeft) {
      PackedReader reader(run.packed);
      for (uint64_t i = 0; i < taken; ++i) take(reader.next());
      run.packed.erase(0, reader.position());
    } else {
      const Unpacked elements(run.packed);
      for (uint64_t i = 1; i <= taken; ++i) take(elements[run.elements - i]);
      run.packed.resize(elements.position(run.elements - taken));
    }
    run.elements -= taken;
    count -= taken;
  }
}

void ListEdit::change(uint64_t index, const Change& change) {
  ListRun& left = end(Side::kLeft);
  ListRun& right = end(Side::kRight);
  const uint64_t right_at = count() - right.elements;
  if (index < left.elements || index >= right_at) {
    const bool in_left = index < left.elements;
    ListRun& run = in_left ? left : right;
    return change(run, position_of(run.packed, in_left ? index : index - right_at));
  }
  const std::optional<ListBlocks::Position> position = blocks_->at(index - left.elements);
  const auto block = position ? blocks_->find(position->label) : std::nullopt;
  if (!block) return;  // the view is lost
  const uint64_t elements = block->elements;
  ListRun run{elements, std::string(block->packed)};
  change(run, position_of(run.packed, position->offset));
  blocks_->replace(position->label, elements, run);
}

void ListEdit::set(uint64_t index, std::string_view value) {
  change(index, [value](ListRun& run, size_t at) {
    replace_packed(run.packed, at, at + position_of(std::string_view(run.packed).substr(at), 1),
                   value);
  });
  settle(value);
  edit_.tell(events::kLSet, indexed(index, value));
}

void ListEdit::insert(uint64_t index, std::string_view value) {
  change(index, [value](ListRun& run, size_t at) {
    insert_packed(run.packed, at, value);
    ++run.elements;
  });
  settle(value);
  edit_.tell(events::kLInsert, indexed(index, value));
}

uint64_t ListEdit::remove(std::string_view value, uint64_t most, Side from, BulkChange& change) {
  uint64_t removed = 0;
  std::vector<uint64_t> indexes;
  std::vector<std::pair<ListRun*, ListRun>> ends;
  std::vector<ListBlocks::Reduced> blocks;
  const auto remove_found = [&] {
    for (const uint64_t index : indexes) edit_.tell(events::kLRem, std::to_string(index));
    for (auto& [end, rest] : ends) *end = std::move(rest);
    if (!blocks.empty()) blocks_->reduce(blocks);
    indexes.clear();
    ends.clear();
    blocks.clear();
  };
  bool allowed = true;
  const auto find_in = [&](const Part& part) {
    allowed = read_part(part.block, change);
    if (!allowed) return false;
    const std::vector<Match> matches = matches_in(part.block.packed, value, from, most - removed);
    if (matches.empty()) return true;
    ListRun rest = without(part.block, matches, from);
    allowed = change.count(rest.packed);
    for (const Match& match : matches) {
      indexes.push_back(part.first + match.number - (from == Side::kLeft ? removed : 0));
      ++removed;
      allowed = allowed && change.count(value);
    }
    if (part.end != nullptr) {
      ends.emplace_back(part.end, std::move(rest));
    } else {
      blocks.push_back({part.block.label, part.block.elements, std::move(rest)});
    }
    // With a limit, everything must be counted before the first change.
    if (!change.limited() && blocks.size() == ListBlocks::kReducedMax) remove_found();
    return allowed && removed < most;
  };
  from == Side::kLeft ? for_each_part(0, find_in) : for_each_part_back(find_in);
  if (!allowed) return 0;
  remove_found();
  return removed;
}

bool ListEdit::trim(uint64_t start, uint64_t kept) {
  if (kept == 0) {
    // The key is removed, and later the blocks.
    ends_ = {};
    blocks_.reset();
  } else {
    // It is faster to move the elements that are kept if they are few.
    const bool few = blocks_ && kept < count() / kRebuildShare;
    const bool trimmed = few ? rebuild(start, kept) || drop_around(start, kept)
                             : drop_around(start, kept) || rebuild(start, kept);
    if (!trimmed) return false;
  }
  edit_.tell(events::kLTrim, kept > 0 ? fmt::format("{} {}", start, start + kept - 1) : "1 0");
  return true;
}

// False: these are too many blocks.
bool ListEdit::drop_around(uint64_t start, uint64_t kept) {
  const uint64_t behind = count() - start - kept;
  const uint64_t blocks_max = keys_.size_limits().trimmed_blocks_max;
  const auto blocks = [&](Side side, uint64_t elements) -> uint64_t {
    if (!blocks_ || count() <= blocks_max) return 0;
    elements -= std::min(elements, end(side).elements);
    return blocks_->blocks_within(side, elements, blocks_max + 1);
  };
  if (blocks(Side::kLeft, start) + blocks(Side::kRight, behind) > blocks_max) return false;
  drop(Side::kLeft, start);
  drop(Side::kRight, behind);
  return true;
}

void ListEdit::drop(Side side, uint64_t count) {
  for (;;) {
    if (blocks_ && end(side).elements == 0) count -= blocks_->drop(side, count);
    if (count == 0) return;
    ListRun& run = outermost(side);
    const uint64_t cut = std::min(count, run.elements);
    if (cut == 0) return;  // the view is lost
    const size_t middle = position_of(run.packed, side == Side::kLeft ? cut : run.elements - cut);
    side == Side::kLeft ? run.packed.erase(0, middle) : run.packed.erase(middle);
    run.elements -= cut;
    count -= cut;
  }
}

// Moves elements to a new body. The blocks of the old one are removed later. False: it would take
// too long.
bool ListEdit::rebuild(uint64_t start, uint64_t kept) {
  std::vector<ListRun> runs;
  uint64_t left = kept;
  size_t bytes = 0;
  for_each_part(start, [&](const Part& part) {
    const uint64_t skipped = start - std::min(start, part.first);
    const std::string_view from = part.block.packed.substr(position_of(part.block.packed, skipped));
    const uint64_t elements = std::min(left, part.block.elements - skipped);
    runs.push_back({elements, std::string(from.substr(0, position_of(from, elements)))});
    bytes += runs.back().packed.size();
    left -= elements;
    return left > 0 && runs.size() <= kMovedBlocksMax && bytes <= kMovedBytesMax;
  });
  if (runs.size() > kMovedBlocksMax || bytes > kMovedBytesMax) return false;
  abandon_body(keys_, blocks_->body());
  blocks_.reset();
  ends_ = {};
  if (kept > kSmallElementsMax) {
    blocks_.emplace(keys_, keys_.new_body(), EndLabels(), 0);
    blocks_->fill(runs);
    return true;
  }
  for (const ListRun& run : runs) {
    PackedReader reader(run.packed);
    while (!reader.done()) add(Side::kRight, reader.next());
  }
  return true;
}

void ListEdit::finish() {
  if (edit_.changed()) edit_.finish(stored(), count() == 0);
}

}  // namespace kvorum::command

#include "storage/working_set/tree_node.h"

#include <bit>
#include <span>

#include "base/short_bytes.h"

namespace kvorum::storage {
namespace {

constexpr uint64_t kNoHead = ~uint64_t{0};

// The bits from `index` on move up, and the one at `index` stays as well.
uint32_t with_bit_doubled(uint32_t bits, unsigned index) {
  return (bits & bits_between(0, index + 1)) | bits >> index << (index + 1);
}

uint32_t with_bits_inserted(uint32_t bits, unsigned index, unsigned count, bool set) {
  return (bits & bits_between(0, index)) | (set ? bits_between(index, index + count) : 0) |
         bits >> index << (index + count);
}

uint32_t without_bits(uint32_t bits, unsigned begin, unsigned end) {
  return (bits & bits_between(0, begin)) | bits >> end << begin;
}

uint32_t without_bit(uint32_t bits, unsigned index) {
  return without_bits(bits, index, index + 1);
}

// Like Probe::head(), without preparing the rest of the key.
uint64_t head_of(std::string_view key, size_t offset) {
  constexpr size_t kWord = sizeof(uint64_t);
  if (offset >= key.size()) return 0;
  const size_t bytes = key.size() - offset;
  if (bytes >= kWord || key.size() < kWord) return leading_word(key.substr(offset));
  return get_u64_be(key.data() + key.size() - kWord) << 8 * (kWord - bytes);
}

// Of two beginnings of keys, as Probe has them.
size_t common_bytes(const uint64_t* first, const uint64_t* last) {
  for (size_t i = 0; i < kPrefixWords; ++i) {
    const uint64_t different = first[i] ^ last[i];
    if (different != 0) return 8 * i + static_cast<size_t>(std::countl_zero(different)) / 8;
  }
  return 8 * kPrefixWords;
}

auto& children_of(TreeNode& node) {
  return static_cast<InnerNode&>(node).children;
}

}  // namespace

TreeNode::Found TreeNode::search_equal_heads(unsigned first, std::string_view key) const {
  unsigned end = first + 1;
  prefetch_line(reinterpret_cast<const char*>(rows[first]) + kCacheLineBytes);
  while (end < count && heads[end] == heads[first]) prefetch_line(rows[end++]);
  while (first < end) {
    const unsigned middle = (first + end) / 2;
    const int order = compare_bytes(rows[middle]->key(), key);
    if (order == 0) return {middle, true};
    if (order < 0) {
      first = middle + 1;
    } else {
      end = middle;
    }
  }
  return {first, false};
}

void TreeNode::clear(unsigned node_level) {
  count = prefix_bytes = last_inserted = 0;
  level = static_cast<uint8_t>(node_level);
  known = markers = recent = 0;
  prefix.fill(0);
  heads.fill(kNoHead);
  if (!is_leaf()) static_cast<InnerNode*>(this)->forget_count();
}

void TreeNode::refit() {
  std::fill(heads.begin() + count, heads.end(), kNoHead);
  prefix_bytes = 0;
  if (count == 0) return;
  for (unsigned i = 0; i < count; ++i) prefetch_line(rows[i]);
  const Probe first(rows[0]->key());
  const size_t bytes = common_bytes(first.words(), Probe(rows[count - 1U]->key()).words());
  prefix_bytes = static_cast<uint8_t>(bytes);
  for (size_t i = 0; i < kPrefixWords; ++i) prefix[i] = first.word(i);
  if (bytes < 8 * kPrefixWords) prefix[bytes / 8] &= ~(~uint64_t{0} >> (8 * (bytes % 8)));
  for (unsigned i = 0; i < count; ++i) heads[i] = head_of(rows[i]->key(), bytes);
}

// A search that finds its key in a leaf reads that row anyway, so there the heads only have to
// differ.
void TreeNode::refit_if_blunt() {
  if (count < 2 || prefix_bytes == 8 * kPrefixWords) return;
  const bool shares_more = (heads[0] ^ heads[count - 1U]) >> 56 == 0;
  const std::span used(heads.data(), count);
  if (shares_more && (!is_leaf() || std::ranges::adjacent_find(used) != used.end())) refit();
}

void TreeNode::shorten_prefix(size_t bytes) {
  if (bytes >= prefix_bytes) return;
  const size_t word = bytes / 8;
  const size_t shift = bytes % 8 * 8;
  const size_t dropped_bits = 8 * (prefix_bytes - bytes);
  uint64_t front = prefix[word] << shift;
  if (shift > 0 && word + 1 < kPrefixWords) front |= prefix[word + 1] >> (64 - shift);
  if (dropped_bits < 64) front &= ~(~uint64_t{0} >> dropped_bits);
  for (unsigned i = 0; i < count; ++i) {
    heads[i] = dropped_bits < 64 ? front | heads[i] >> dropped_bits : front;
  }
  prefix[word] &= ~(~uint64_t{0} >> shift);
  prefix_bytes = static_cast<uint8_t>(bytes);
}

void TreeNode::insert(unsigned index, const Row* row, bool marker) {
  std::copy_backward(rows.begin() + index, rows.begin() + count, rows.begin() + count + 1);
  std::copy_backward(heads.begin() + index, heads.begin() + count, heads.begin() + count + 1);
  ++count;
  rows[index] = row;
  last_inserted = static_cast<uint8_t>(index + 1);
  known = with_bit_doubled(known, index);
  markers = (with_bit_doubled(markers, index) & ~(1U << index)) | (marker ? 1U << index : 0);
  recent = with_bit_doubled(recent, index) | 1U << index;
  const Probe probe(row->key());
  if (compare_prefix(probe) != 0) shorten_prefix(common_bytes(prefix.data(), probe.words()));
  const uint64_t head = heads[index] = probe.head(prefix_bytes);
  const bool tied =
      (index > 0 && heads[index - 1] == head) || (index + 1 < count && heads[index + 1] == head);
  if (tied || !is_leaf()) refit_if_blunt();
}

void TreeNode::insert_run(unsigned index, std::span<const Row* const> run) {
  const auto added = static_cast<unsigned>(run.size());
  std::copy_backward(rows.begin() + index, rows.begin() + count, rows.begin() + count + added);
  std::ranges::copy(run, rows.begin() + index);
  count = static_cast<uint8_t>(count + added);
  last_inserted = static_cast<uint8_t>(index + added);
  known = with_bits_inserted(known, index, added, is_known(index));
  markers = with_bits_inserted(markers, index, added, false);
  recent = with_bits_inserted(recent, index, added, true);
  refit();
}

void TreeNode::insert_child(unsigned index, const Row* separator, TreeNode* right) {
  auto& children = children_of(*this);
  std::copy_backward(children.begin() + index + 1, children.begin() + count + 1,
                     children.begin() + count + 2);
  children[index + 1] = right;
  insert(index, separator, false);
}

void TreeNode::remove(unsigned index) {
  if (!is_leaf()) {
    auto& children = children_of(*this);
    std::copy(children.begin() + index + 2, children.begin() + count + 1,
              children.begin() + index + 1);
  }
  std::copy(rows.begin() + index + 1, rows.begin() + count, rows.begin() + index);
  std::copy(heads.begin() + index + 1, heads.begin() + count, heads.begin() + index);
  heads[--count] = kNoHead;
  known = without_bit(known, is_known(index) ? index : index + 1);
  markers = without_bit(markers, index);
  recent = without_bit(recent, index);
}

void TreeNode::remove_run(unsigned begin, unsigned end) {
  std::copy(rows.begin() + end, rows.begin() + count, rows.begin() + begin);
  const auto unused = std::copy(heads.begin() + end, heads.begin() + count, heads.begin() + begin);
  std::fill(unused, heads.begin() + count, kNoHead);
  count = static_cast<uint8_t>(count - (end - begin));
  const uint32_t joined = bits_between(begin, end + 1);
  const bool joined_known = (known & joined) == joined;
  known = without_bits(known, begin, end) & ~(joined_known ? 0U : 1U << begin);
  markers = without_bits(markers, begin, end);
  recent = without_bits(recent, begin, end);
}

void TreeNode::divide(unsigned cut, TreeNode& right) {
  const unsigned first = is_leaf() ? cut : cut + 1;
  std::copy(rows.begin() + first, rows.begin() + count, right.rows.begin());
  if (!is_leaf()) {
    auto& children = children_of(*this);
    std::copy(children.begin() + first, children.begin() + count + 1, children_of(right).begin());
  }
  right.count = static_cast<uint8_t>(count - first);
  right.known = known >> cut;
  right.markers = markers >> cut;
  right.recent = recent >> cut;
  right.prefix_bytes = prefix_bytes;
  right.prefix = prefix;
  std::copy_n(heads.begin() + first, right.count, right.heads.begin());
  right.refit_if_blunt();
  count = static_cast<uint8_t>(cut);
  known &= bits_between(0, cut + 1);
  markers &= bits_between(0, cut);
  recent &= bits_between(0, cut);
  std::fill(heads.begin() + cut, heads.end(), kNoHead);
  refit_if_blunt();
}

void TreeNode::join(const Row* separator, const TreeNode& right) {
  if (is_leaf()) {
    const uint32_t after = right.known & (is_known(count) ? ~0U : ~1U);
    known = (known & bits_between(0, count)) | after << count;
    markers |= right.markers << count;
    recent |= right.recent << count;
  } else {
    rows[count++] = separator;
    for (unsigned i = 0; i <= right.count; ++i) set_child(count + i, right.child(i));
  }
  std::copy_n(right.rows.begin(), right.count, rows.begin() + count);
  const bool was_empty = count == 0;
  count = static_cast<uint8_t>(count + right.count);
  // Without reading the rows, if one leaf was emptied.
  if (was_empty) {
    prefix_bytes = right.prefix_bytes;
    prefix = right.prefix;
    heads = right.heads;
  } else if (right.count > 0 || !is_leaf()) {
    refit();
  }
}

}  // namespace kvorum::storage

#include "storage/working_set/piece_heap.h"

#include <algorithm>
#include <cstring>
#include <new>

#include "base/check.h"
#include "base/lasting_memory.h"
#include "base/short_bytes.h"

namespace kvorum::storage {
namespace {

#ifdef KVORUM_SANITIZE
constexpr uint32_t kSparesMax = 0;  // so that the sanitizer sees each piece end
#else
constexpr uint32_t kSparesMax = 1024;  // of each size
#endif

// Below this, large pages for lasting pieces would be mostly empty.
constexpr uint64_t kApartFromBytes = 8 << 20;

size_t bytes_in_memory(const Piece& piece) {
  return piece.is(Piece::kSpilled) ? 0 : PieceHeap::bytes_of(piece);
}

}  // namespace

PieceHeap::Memory PieceHeap::allocate(size_t bytes, uint8_t flags, bool may_spill) {
  if (bytes_ > spill_beyond_ && may_spill) [[unlikely]] {
    void* const address = spill_.allocate((bytes + 15) / 16 * 16, bytes_);
    if (address != nullptr) return {address, static_cast<uint8_t>(flags | Piece::kSpilled)};
  }
  const size_t allocated = allocated_bytes(bytes);
  bytes_ += allocated;
  if ((flags & Piece::kOfHistory) != 0) {
    if (void* const address = history_.allocate(bytes)) return {address, flags};
    flags ^= Piece::kOfHistory;
  }
  const size_t size = allocated / kSpareUnitBytes;
  if (size >= spares_.size() || spares_[size] == nullptr) {
    const bool apart = (flags & Piece::kLasting) != 0 && bytes_ >= kApartFromBytes;
    // Only a small piece can become a spare, which must have room for any piece of its size.
    const size_t needed = size < spares_.size() ? allocated : bytes;
    return {apart ? allocate_lasting(needed) : ::operator new(needed), flags};
  }
  --spare_counts_[size];
  Spare* const spare = std::exchange(spares_[size], spares_[size]->next);
  const auto* const next = reinterpret_cast<const char*>(spares_[size]);
  for (size_t at = 0; next != nullptr && at < allocated; at += kCacheLineBytes) {
    prefetch_line(next + at);
  }
  return {spare, flags};
}

void PieceHeap::free(const Piece* piece) {
  if (piece->is(Piece::kSpilled)) return spill_.release(piece);
  const size_t allocated = bytes_of(*piece);
  bytes_ -= allocated;
  if (piece->is(Piece::kOfHistory)) return history_.release(piece);
  void* const memory = const_cast<Piece*>(piece);
  const size_t size = allocated / kSpareUnitBytes;
  if (size >= spares_.size() || spare_counts_[size] == kSparesMax) return ::operator delete(memory);
  ++spare_counts_[size];
  spares_[size] = new (memory) Spare{spares_[size]};
}

void PieceHeap::free_spares() {
  for (Spare*& spare : spares_) {
    while (spare != nullptr) ::operator delete(std::exchange(spare, spare->next));
  }
  spare_counts_ = {};
}

Row* PieceHeap::make_row(uint8_t flags, std::string_view key, size_t value_bytes, bool may_spill) {
  CHECK(key.size() + value_bytes <= std::numeric_limits<uint32_t>::max());
  const Memory memory = allocate(sizeof(Row) + key.size() + value_bytes, flags, may_spill);
  Row* const row = new (memory.address) Row;
  row->set_born(version_);
  row->flags = memory.flags;
  row->used = 0;
  row->key_bytes = static_cast<uint32_t>(key.size());
  row->value_bytes = static_cast<uint32_t>(value_bytes);
  copy_bytes(key, row->text());
  return row;
}

Row* PieceHeap::new_row(uint8_t flags, std::string_view key, std::string_view front,
                        std::string_view back) {
  // A loaded row is soon dropped or replaced, and would leave an unused gap in its file.
  const bool may_spill = (flags & Piece::kChange) != 0;
  Row* const row = make_row(flags, key, front.size() + back.size(), may_spill);
  copy_bytes(back, copy_bytes(front, row->text() + key.size()));
  return row;
}

Row* PieceHeap::new_key(uint8_t flags, std::string_view key) {
  return make_row(flags, key, 0, false);
}

TreeNode* PieceHeap::new_node(uint8_t flags, unsigned level) {
  const Memory memory =
      allocate(level == 0 ? sizeof(TreeNode) : sizeof(InnerNode), flags, level == 0);
  TreeNode* const node =
      level == 0 ? new (memory.address) TreeNode : new (memory.address) InnerNode;
  node->set_born(version_);
  node->flags = Piece::kNode | memory.flags;
  node->clear(level);
  return node;
}

TreeNode* PieceHeap::copy(const TreeNode& node) {
  const Memory memory = allocate(node.bytes(), node.flags & Piece::kLasting, node.is_leaf());
  const size_t bytes = node.bytes() - (node.is_leaf() ? 0 : sizeof(InnerNode::count_plus_one));
  auto* const made = static_cast<TreeNode*>(std::memcpy(memory.address, &node, bytes));
  made->flags = Piece::kNode | memory.flags;
  retire(&node);
  return made;
}

// A copy brings a spilled leaf back to memory.
TreeNode* PieceHeap::renew(TreeNode& node) {
  TreeNode* const made = node.born() > shared_ && !node.is(Piece::kSpilled) ? &node : copy(node);
  if (!made->is_leaf()) static_cast<InnerNode*>(made)->forget_count();
  if (made->born() <= cut_) made->recent = 0;
  made->set_born(version_);
  return made;
}

void PieceHeap::retire(const Piece* piece) {
  if (piece->born() <= shared_) {
    retired_bytes_ += bytes_in_memory(*piece);
    retired_.pieces.push_back(piece);
  } else if (piece->is(Piece::kNode)) {
    free(piece);
  } else {
    unsettled_.push_back(piece);
  }
}

void PieceHeap::retire_tree(const TreeNode* root) {
  for (unsigned i = 0; i < root->count; ++i) retire(root->rows[i]);
  for (unsigned i = 0; !root->is_leaf() && i <= root->count; ++i) retire_tree(root->child(i));
  retire(root);
}

void PieceHeap::free_unsettled() {
  for (const Piece* piece : unsettled_) free(piece);
  unsettled_.clear();
}

void PieceHeap::commit(Garbage& garbage) {
  settle();
  history_.commit();
  std::swap(garbage, retired_);
  garbage_bytes_ += std::exchange(retired_bytes_, 0);
  shared_ = version_++;
}

// A new piece is only ever linked from a new node.
void PieceHeap::free_new(const TreeNode* root) {
  if (!is_new(*root)) return;
  for (unsigned i = 0; i < root->count; ++i) {
    if (is_new(*root->rows[i])) free(root->rows[i]);
  }
  for (unsigned i = 0; !root->is_leaf() && i <= root->count; ++i) free_new(root->child(i));
  free(root);
}

void PieceHeap::roll_back() {
  settle();
  history_.roll_back();
  retired_ = {};
  retired_bytes_ = 0;
}

void PieceHeap::free_retired(const Piece* piece) {
  const uint64_t bytes = bytes_in_memory(*piece);
  CHECK(bytes <= garbage_bytes_, "a piece is freed that no version has retired");
  garbage_bytes_ -= bytes;
  free(piece);
}

void PieceHeap::take_apart(Garbage& garbage) {
  const TreeNode* const node = garbage.trees.back();
  garbage.trees.pop_back();
  const auto add = [&](const Piece* piece) {
    garbage_bytes_ += bytes_in_memory(*piece);
    garbage.pieces.push_back(piece);
  };
  for (unsigned i = 0; i < node->count; ++i) prefetch_line(node->rows[i]);
  for (unsigned i = 0; i < node->count; ++i) add(node->rows[i]);
  for (unsigned i = 0; !node->is_leaf() && i <= node->count; ++i) {
    garbage.trees.push_back(node->child(i));
  }
  add(node);
}

}  // namespace kvorum::storage

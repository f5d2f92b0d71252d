#include "script/heap.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cstring>
#include <new>

namespace kvorum::script {
namespace {

constexpr size_t kBlockBytesMax = size_t{1} << 30;
constexpr size_t kHeapBytesKept = 4 << 20;
// A free block is only used again for its own size. All blocks may take this many times the limit.
constexpr uint64_t kWasteMax = 4;

struct SizeClass {
  size_t number;
  size_t bytes;
};

// Multiples of 8 up to 128, then four sizes for each power of two.
constexpr SizeClass class_of(size_t size) {
  if (size <= 128) return {(size - 1) / 8, (size + 7) / 8 * 8};
  const size_t shift = static_cast<size_t>(std::bit_width(size - 1)) - 3;
  const size_t quarters = (size - 1) >> shift;
  return {16 + (shift - 5) * 4 + (quarters - 4), (quarters + 1) << shift};
}

}  // namespace

// At the beginning of the heap, and so part of each image. Blocks are named by their offsets.
struct alignas(8) Heap::Head {
  uint32_t end = sizeof(Head);
  uint32_t used_bytes = 0;
  // A free block begins with the offset of the next one; 0: none.
  std::array<uint32_t, class_of(kBlockBytesMax).number + 1> first_free{};
};

Heap::Heap() : area_(kAnySizeCosts.heap_bytes_max), base_(area_.base()) {
  clear();
}

void Heap::clear() {
  new (base_) Head;
  used_bytes_max_ = end_max_ = kHeapBytesKept;
}

Heap::Head& Heap::head() const {
  return *reinterpret_cast<Head*>(base_);
}

uint64_t Heap::used_bytes() const {
  return head().used_bytes;
}

std::string_view Heap::bytes() {
  for (SizeClass each = class_of(1); each.bytes < head().end; each = class_of(each.bytes + 1)) {
    for (uint32_t offset = head().first_free[each.number]; offset != 0;) {
      std::memset(base_ + offset + sizeof(offset), 0, each.bytes - sizeof(offset));
      std::memcpy(&offset, base_ + offset, sizeof(offset));
    }
  }
  return {base_, head().end};
}

void Heap::restore(const Image& image, const CostModel& cost_model, uint64_t bytes_max,
                   bool may_starve) {
  may_starve_ = may_starve;
  starved_ = false;
  if (image.size() > area_.bytes()) area_.grow(image.size());
  image.copy_to(base_);
  used_bytes_max_ = used_bytes() + std::min(bytes_max, cost_model.used_bytes_max);
  end_max_ = std::min(cost_model.heap_bytes_max, kWasteMax * used_bytes_max_);
}

void Heap::trim() {
  area_.shrink(kHeapBytesKept);
}

bool Heap::make_room(size_t bytes) {
  if (!may_starve_) area_.grow(bytes);
  starved_ = !area_.try_grow(bytes);
  return !starved_;
}

void* Heap::allocate(size_t size) {
  Head& state = head();
  const auto [number, bytes] = class_of(size);
  if (state.used_bytes + bytes > used_bytes_max_) return nullptr;
  uint32_t offset = state.first_free[number];
  if (offset != 0) {
    std::memcpy(&state.first_free[number], base_ + offset, sizeof(offset));
  } else {
    if (state.end + bytes > end_max_) return nullptr;
    if (state.end + bytes > area_.bytes() && !make_room(state.end + bytes)) return nullptr;
    offset = state.end;
    state.end += static_cast<uint32_t>(bytes);
  }
  state.used_bytes += static_cast<uint32_t>(bytes);
  return base_ + offset;
}

void Heap::release(void* block, size_t size) {
  Head& state = head();
  const auto [number, bytes] = class_of(size);
  std::memcpy(block, &state.first_free[number], sizeof(uint32_t));
  state.first_free[number] = static_cast<uint32_t>(static_cast<char*>(block) - base_);
  state.used_bytes -= static_cast<uint32_t>(bytes);
}

void* Heap::resize(void* block, size_t old_size, size_t size) {
  if (size > used_bytes_max_ || size > kBlockBytesMax) return nullptr;
  if (block == nullptr) return size == 0 ? nullptr : allocate(size);
  void* moved = nullptr;
  if (size > 0) {
    if (class_of(size).number == class_of(old_size).number) return block;
    moved = allocate(size);
    if (moved == nullptr) return nullptr;
    std::memcpy(moved, block, std::min(size, old_size));
  }
  release(block, old_size);
  return moved;
}

}  // namespace kvorum::script

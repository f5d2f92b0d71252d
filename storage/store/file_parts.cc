#include "storage/store/file_parts.h"

#include <algorithm>
#include <iterator>

namespace kvorum::storage {

uint64_t FileParts::end() const {
  return parts_.empty() ? 0 : parts_.rbegin()->first + parts_.rbegin()->second.size();
}

void FileParts::put(uint64_t offset, std::string bytes) {
  if (bytes.empty()) return;
  forget(offset, offset + bytes.size());
  parts_.emplace(offset, std::move(bytes));
}

void FileParts::forget(uint64_t from, uint64_t to) {
  for (const uint64_t cut : {to, from}) {
    const auto after = parts_.lower_bound(cut);
    if (after == parts_.begin()) continue;
    auto& [offset, bytes] = *std::prev(after);
    if (offset + bytes.size() <= cut) continue;
    parts_.emplace(cut, bytes.substr(cut - offset));
    bytes.resize(cut - offset);
    bytes.shrink_to_fit();
  }
  parts_.erase(parts_.lower_bound(from), parts_.lower_bound(to));
}

void FileParts::lay_over(uint64_t offset, std::span<char> read) const {
  const uint64_t read_to = offset + read.size();
  auto part = parts_.upper_bound(offset);
  if (part != parts_.begin()) --part;
  for (; part != parts_.end() && part->first < read_to; ++part) {
    const uint64_t from = std::max(part->first, offset);
    const uint64_t to = std::min(part->first + part->second.size(), read_to);
    if (from < to) part->second.copy(&read[from - offset], to - from, from - part->first);
  }
}

}  // namespace kvorum::storage

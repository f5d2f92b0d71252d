#include "net/common_bytes.h"

#include <functional>
#include <utility>

namespace kvorum::net {

namespace {

constexpr size_t kLatestCopyBytesMax = 1 << 20;

// Equal fingerprints are only a hint, so a few samples are enough.
size_t fingerprint_of(std::string_view bytes) {
  constexpr size_t kSampleBytes = 64;
  constexpr size_t kGaps = 3;
  size_t fingerprint = bytes.size();
  for (size_t sample = 0; sample <= kGaps; ++sample) {
    const size_t at = (bytes.size() - kSampleBytes) * sample / kGaps;
    fingerprint = fingerprint * 31 + std::hash<std::string_view>()(bytes.substr(at, kSampleBytes));
  }
  return fingerprint;
}

}  // namespace

SharedBytes CommonBytes::share(std::string_view bytes) {
  if (bytes.size() < kBytesMin) return nullptr;
  const size_t fingerprint = fingerprint_of(bytes);
  if (SharedBytes copy = find(fingerprint, bytes)) return copy;
  if (std::exchange(seen_[fingerprint % seen_.size()], fingerprint) != fingerprint) return nullptr;
  return add(fingerprint, std::string(bytes));
}

SharedBytes CommonBytes::adopt(std::string bytes) {
  const size_t fingerprint = bytes.size() < kBytesMin ? bytes.size() : fingerprint_of(bytes);
  SharedBytes copy = find(fingerprint, bytes);
  return copy != nullptr ? copy : add(fingerprint, std::move(bytes));
}

SharedBytes CommonBytes::find(size_t fingerprint, std::string_view bytes) const {
  const auto found = copies_.find(fingerprint);
  SharedBytes copy = found == copies_.end() ? nullptr : found->second.lock();
  return copy != nullptr && *copy == bytes ? copy : nullptr;
}

SharedBytes CommonBytes::add(size_t fingerprint, std::string bytes) {
  bytes_ += bytes.size();
  SharedBytes copy(new std::string(std::move(bytes)), [this, fingerprint](const std::string* last) {
    const std::unique_ptr<const std::string> owned(last);
    forget(fingerprint, owned->size());
  });
  copies_[fingerprint] = copy;
  if (copy->size() <= kLatestCopyBytesMax) latest_ = copy;
  return copy;
}

// A later copy with the same fingerprint may have taken its place.
void CommonBytes::forget(size_t fingerprint, size_t bytes) {
  bytes_ -= bytes;
  const auto found = copies_.find(fingerprint);
  if (found != copies_.end() && found->second.expired()) copies_.erase(found);
}

}  // namespace kvorum::net

#include "script/image.h"

#include <algorithm>
#include <cstring>

namespace kvorum::script {

Image::Image(std::string_view bytes)
    : size_(bytes.size()), shared_(std::make_shared<const std::string>(bytes)) {}

Image::Image(std::string_view bytes, const Image& similar)
    : size_(bytes.size()), shared_(similar.shared_) {
  constexpr size_t kBlockBytes = 8;
  const std::string_view shared = *shared_;
  for (size_t at = 0; at < bytes.size(); at += kBlockBytes) {
    const std::string_view block = bytes.substr(at, kBlockBytes);
    if (at < shared.size() && shared.substr(at, block.size()) == block) continue;
    if (patches_.empty() || at > patches_.back().end() + sizeof(Patch)) {
      patches_.push_back({static_cast<uint32_t>(at)});
    }
    Patch& patch = patches_.back();
    patched_.append(bytes.substr(patch.end(), at + block.size() - patch.end()));
    patch.size = static_cast<uint32_t>(at + block.size() - patch.offset);
  }
  patches_.shrink_to_fit();
  patched_.shrink_to_fit();
}

void Image::copy_to(char* heap) const {
  std::memcpy(heap, shared_->data(), std::min(size_, shared_->size()));
  const char* next = patched_.data();
  for (const Patch& patch : patches_) {
    std::memcpy(heap + patch.offset, next, patch.size);
    next += patch.size;
  }
}

}  // namespace kvorum::script

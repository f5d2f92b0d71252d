// Image: a copy of a heap, held as its differences from another copy that many images share. Most
// of a short script's heap is Lua's libraries.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace kvorum::script {

class Image {
 public:
  Image() = default;
  // An image that has all its bytes itself.
  explicit Image(std::string_view bytes);
  // Shares what it has in common with `similar`.
  Image(std::string_view bytes, const Image& similar);

  size_t size() const { return size_; }
  size_t unshared_bytes() const { return patched_.size() + patches_.size() * sizeof(Patch); }
  void copy_to(char* heap) const;

 private:
  struct Patch {
    uint32_t offset = 0;
    uint32_t size = 0;

    size_t end() const { return size_t{offset} + size; }
  };

  size_t size_ = 0;
  std::shared_ptr<const std::string> shared_;
  std::vector<Patch> patches_;
  std::string patched_;  // the bytes of all patches
};

}  // namespace kvorum::script

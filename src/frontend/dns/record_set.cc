#include "frontend/dns/record_set.h"

#include <tuple>
#include <utility>

namespace kvorum::dns {

RecordBytes::RecordBytes(std::string_view data) : size_(static_cast<uint16_t>(data.size())) {
  char* start = bytes_.data();
  if (size_ > bytes_.size()) {
    char* pointer = new char[sizeof(Count) + size_]();
    std::memcpy(bytes_.data(), &pointer, sizeof pointer);
    add_copies(1);
    start = pointer + sizeof(Count);
  }
  data.copy(start, size_);
}

RecordBytes::RecordBytes(const RecordBytes& other) : bytes_(other.bytes_), size_(other.size_) {
  if (size_ > bytes_.size()) add_copies(1);
}

RecordBytes& RecordBytes::operator=(RecordBytes other) noexcept {
  std::swap(bytes_, other.bytes_);
  std::swap(size_, other.size_);
  return *this;
}

RecordBytes::~RecordBytes() {
  if (size_ > bytes_.size() && add_copies(-1) == 0) delete[] shared();
}

RecordBytes::Count RecordBytes::add_copies(int count) const {
  Count copies = 0;
  std::memcpy(&copies, shared(), sizeof copies);
  copies += static_cast<Count>(count);
  std::memcpy(shared(), &copies, sizeof copies);
  return copies;
}

bool Sources::contains(const Source* source) const {
  return source == first_ || (others_ && others_->contains(source));
}

void Sources::insert(const Source* source) {
  if (empty()) {
    first_ = source;
    return;
  }
  if (!others_) others_ = std::make_unique<std::set<const Source*>>();
  others_->insert(source);
}

void Sources::erase(const Source* source) {
  if (!others_) {
    first_ = nullptr;
    return;
  }
  if (source == first_) source = first_ = *others_->begin();
  others_->erase(source);
  if (others_->empty()) others_.reset();
}

void Ttls::insert(uint32_t ttl) {
  if (count_ > 0 && ttl != shortest_) {
    if (!longer_) longer_ = std::make_unique<std::map<uint32_t, uint32_t>>();
    if (ttl > shortest_) {
      ++(*longer_)[ttl];
      return;
    }
    (*longer_)[shortest_] = std::exchange(count_, 0);
  }
  shortest_ = ttl;
  ++count_;
}

void Ttls::erase(uint32_t ttl) {
  uint32_t& count = ttl == shortest_ ? count_ : longer_->at(ttl);
  if (--count > 0 || !longer_) return;
  if (ttl == shortest_) {
    std::tie(shortest_, count_) = *longer_->begin();
    ttl = shortest_;
  }
  longer_->erase(ttl);
  if (longer_->empty()) longer_.reset();
}

}  // namespace kvorum::dns

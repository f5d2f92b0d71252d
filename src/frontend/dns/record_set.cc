#include "frontend/dns/record_set.h"

#include <tuple>
#include <utility>

namespace kvorum::dns {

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

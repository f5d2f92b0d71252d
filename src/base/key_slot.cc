#include "base/key_slot.h"

#include <boost/crc.hpp>

namespace kvorum {

namespace {

// What is between the first braces, or the whole key if that is nothing.
std::string_view hash_tag(std::string_view key) {
  const size_t open = key.find('{');
  const size_t close = key.find('}', open);
  if (close == std::string_view::npos || close == open + 1) return key;
  return key.substr(open + 1, close - open - 1);
}

}  // namespace

int64_t key_slot(std::string_view key) {
  const std::string_view tag = hash_tag(key);
  boost::crc_xmodem_t crc;
  crc.process_bytes(tag.data(), tag.size());
  return crc.checksum() % kSlots;
}

}  // namespace kvorum

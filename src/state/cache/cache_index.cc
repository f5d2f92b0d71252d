#include "state/cache/cache_index.h"

#include <algorithm>
#include <limits>

#include "base/bytes.h"
#include "base/sip_hash.h"
#include "state/collection/stored.h"
#include "state/history.h"

namespace kvorum::command {

uint64_t cache_hash(std::string_view key) {
  return sip_hash({}, key);
}

EventId body_of(const CacheIndex& index) {
  return {index.number, std::numeric_limits<uint32_t>::max()};
}

Joined index_row(const CacheIndex& index, bool evictable, uint64_t hash, std::string_view key) {
  return Joined(body_id_bytes(body_of(index)), NumberBytes::u8(evictable ? 'e' : 'k'),
                NumberBytes::u64_be(hash), key);
}

IndexedKey IndexedKey::decode(std::string_view value) {
  ByteReader reader(value);
  IndexedKey row{reader.varint(), reader.varint()};
  if (!reader.rest().empty()) {
    row.large = {read_event_id(reader), reader.varint(), reader.varint(), reader.varint(),
                 reader.varint()};
  }
  return row;
}

void IndexedKey::encode(std::string& value) const {
  value.clear();
  ByteWriter writer(value);
  writer.varint(bytes);
  writer.varint(deadline);
  if (!large) return;
  write_event_id(writer, large->body);
  for (const uint64_t each :
       {large->body_bytes, large->elements, large->written_bytes, large->changes}) {
    writer.varint(each);
  }
}

void sample_index(storage::View& view, const CacheIndex& index, uint64_t& hand, uint64_t count,
                  const VisitIndexed& visit) {
  count = std::min(count, index.evictable);
  for (int lap = 0; lap < 2 && count > 0; ++lap) {
    const Joined start = index_row(index, true, lap == 0 ? hand : 0, {});
    const std::string_view prefix = start.view().substr(0, start.view().size() - sizeof(hand));
    view.for_each_element_of(prefix, start, [&](std::string_view row, std::string_view value) {
      if (!row.starts_with(prefix)) return false;
      const uint64_t hash = get_u64_be(row.data() + prefix.size());
      visit(hash, row.substr(start.view().size()), IndexedKey::decode(value));
      hand = hash + 1;
      return --count > 0;
    });
  }
}

}  // namespace kvorum::command

// RecordSet: the records of one name and type, with their sources. Most sets have one record, one
// source and one TTL, so only further sources and TTLs take memory of their own.
#pragma once

#include <algorithm>
#include <array>
#include <cstring>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "frontend/dns/source.h"
#include "frontend/dns/zone_scanner.h"

namespace kvorum::dns {

// The data of a record, in 16 bytes. Copies share longer data. One thread.
class RecordBytes {
 public:
  struct Less : std::less<std::string_view> {
    using is_transparent = void;
  };

  RecordBytes() = default;
  explicit RecordBytes(std::string_view data);
  RecordBytes(const RecordBytes& other);
  RecordBytes& operator=(RecordBytes other) noexcept;
  ~RecordBytes();

  operator std::string_view() const {  // NOLINT(google-explicit-constructor)
    return {size_ <= bytes_.size() ? bytes_.data() : shared() + sizeof(Count), size_};
  }

 private:
  using Count = uint32_t;

  // The number of copies, followed by the data.
  char* shared() const {
    char* pointer = nullptr;
    std::memcpy(&pointer, bytes_.data(), sizeof pointer);
    return pointer;
  }
  Count add_copies(int count) const;

  std::array<char, 14> bytes_{};  // the data, or a pointer
  uint16_t size_ = 0;
};

// The same data may come from several sources, such as two instances on one host.
class Sources {
 public:
  bool empty() const { return first_ == nullptr; }
  bool contains(const Source* source) const;
  // The source must be new, or be contained.
  void insert(const Source* source);
  void erase(const Source* source);

  template <class Test>
  bool any_of(Test test) const {
    return !empty() && (test(first_) || (others_ && std::ranges::any_of(*others_, test)));
  }

 private:
  const Source* first_ = nullptr;
  std::unique_ptr<std::set<const Source*>> others_;  // never empty
};

// A multiset of TTLs.
class Ttls {
 public:
  uint32_t shortest() const { return shortest_; }
  void insert(uint32_t ttl);
  void erase(uint32_t ttl);

 private:
  uint32_t shortest_ = 0;
  uint32_t count_ = 0;
  std::unique_ptr<std::map<uint32_t, uint32_t>> longer_;  // with their counts; never empty
};

struct RecordSet {
  using Members = std::map<RecordBytes, Sources, RecordBytes::Less>;

  Members::const_iterator after(Members::const_iterator member) const {
    return ++member == members.end() ? members.begin() : member;
  }
  // RFC 2181 5.2: all records of a set have the same TTL.
  uint32_t ttl() const { return ttls.shortest(); }
  // A secondary knows no deadlines.
  uint32_t transferred_ttl() const { return expiring > 0 ? 0 : ttl(); }

  Members members;                        // never empty
  mutable Members::const_iterator first;  // of the next answer
  Ttls ttls;                              // one for each source of each member
  // Members whose sources all expire. Only counted if there are secondaries.
  uint32_t expiring = 0;
  Rank rank = Rank::kOwn;
};

}  // namespace kvorum::dns

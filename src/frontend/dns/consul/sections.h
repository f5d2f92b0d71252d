// Sections: the records of a reply, written without libknot. Records can be added to any section
// and taken back, and an owner can point to any name in an answer, as a full SRV answer needs.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

namespace kvorum::dns {

class Sections {
 public:
  enum Section : uint8_t { kAnswer, kAuthority, kAdditional };
  struct Mark {
    std::array<size_t, 3> bytes{};
    std::array<uint16_t, 3> counts{};
  };

  // The records will begin at `offset` of a message that asks about `question`.
  void begin(std::string_view question, size_t offset, size_t bytes_max, size_t answers_max);
  // False if the record does not fit. `owner` may be compressed.
  bool add(Section section, std::string_view owner, uint16_t type, uint32_t ttl,
           std::string_view data);
  // A short form of `name`, with which the last answer ends.
  std::string pointer_to_last(std::string_view name) const;
  Mark mark() const;
  void go_back(const Mark& mark);

  std::string_view bytes(Section section) const { return bytes_[section]; }
  uint16_t count(Section section) const { return counts_[section]; }

 private:
  std::string_view question_;
  size_t offset_ = 0;
  size_t bytes_max_ = 0;
  size_t answers_max_ = 0;
  std::array<std::string, 3> bytes_;
  std::array<uint16_t, 3> counts_{};
};

}  // namespace kvorum::dns

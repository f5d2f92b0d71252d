// Lookup: fills the sections of an answer, following RFC 1034 4.3.2 and, for wildcards, RFC 4592.
#pragma once

#include <array>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "frontend/dns/catalog.h"
#include "frontend/dns/message.h"

namespace kvorum::dns {

class Lookup {
 public:
  struct Outcome {
    uint16_t code = 0;
    bool truncated = false;
    // The answer depends on a deadline that may have moved. A check has been requested.
    bool uncertain = false;
  };

  Lookup(const Settings& settings, Message& message) : settings_(settings), message_(message) {}

  // Without a catalog, only finish() may follow.
  void begin(Catalog* catalog, Monotonic arrived, Monotonic now);
  // Adds the records of a name, and returns the code.
  uint16_t follow(std::string_view name, uint16_t type);
  // The same after a CNAME has been added. `target` must stay valid until finish().
  uint16_t follow_alias(std::string_view name, std::string_view target, uint16_t type);
  Outcome finish(uint16_t code);
  bool refers() const { return refers_; }
  // May request a check, and make the outcome uncertain.
  bool is_alive(const Source& source) { return ttl_of(source, 0).has_value(); }
  // For the rest of this answer.
  void hide_instances() { hides_instances_ = true; }
  // Call this if the answer is sent.
  void rotate();

  // If set, it may deal with a CNAME's target instead, and returns whether it has.
  std::function<bool(std::string_view target)> follow_elsewhere;

 private:
  static constexpr size_t kAliasesMax = 8;

  struct Place {
    const NameNode* node = nullptr;  // the name or its wildcard
    const NameNode* apex = nullptr;
    const NameNode* delegation = nullptr;
    const NameNode* redirection = nullptr;  // has a DNAME
  };

  Place locate(std::string_view name) const;
  // Follows a DNAME that has just been added.
  uint16_t redirect(std::string_view name, const NameNode& owner, uint16_t type);
  bool add_reverse(std::string_view name, uint16_t type);
  bool add_alias(std::string_view name, const NameNode& node, uint16_t asked);
  bool add_answer(std::string_view name, const NameNode& node, uint16_t type);
  bool add_set(std::string_view owner, const NameNode& node, uint16_t type);
  void add_negative(std::string_view zone, const NameNode& apex);
  void add_addresses();
  // Nothing if it has expired.
  std::optional<uint32_t> ttl_of(const Sources& sources, uint32_t longest);
  std::optional<uint32_t> ttl_of(const Source& source, uint32_t longest);
  std::optional<uint32_t> ttl_of(const Lifetime& lifetime, uint32_t longest);

  const Settings& settings_;
  Message& message_;
  Catalog* catalog_ = nullptr;
  Monotonic arrived_{0};
  Monotonic now_{0};
  bool uncertain_ = false;
  bool hides_instances_ = false;
  bool refers_ = false;  // the answer is a referral
  const RecordSet* answered_ = nullptr;
  std::vector<std::string_view> live_;  // the data of the last set
  uint32_t live_ttl_ = 0;
  std::vector<std::string_view> targets_;
  std::vector<std::string_view> aliases_;
  std::array<std::string, kAliasesMax> redirected_;  // the names that DNAMEs have produced
};

}  // namespace kvorum::dns

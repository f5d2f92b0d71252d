// Random commands to compare with redis-server. They are made from templates: lines with
// placeholders. The same seed gives the same commands.
#pragma once

#include <cstdint>
#include <random>
#include <span>
#include <string>
#include <string_view>

#include "tests/command/command_fixture.h"

namespace kvorum::command::testing {

// Placeholders in a template: $k a key, $v a value, $i an integer or something similar, $f a
// number, $s seconds from now, $a a time far away in seconds and $m in milliseconds, $p a past
// time, $g a glob, $w a word that may be an option, $o the offset of a bit, $T the type of a bit
// field, $n the number of a database. $h is a key that is mostly a hash, $t a set, $l a list, $x a
// stream, $z a sorted set, $y one with equal scores. $e is the name of an element, $j an id in a
// stream, $q a score, $Q and $Y a limit of a range of scores and members, and $Z a word that may be
// an option of sorted sets. $P is a sorted set of positions, $c a coordinate, $r a radius and $u
// its unit. $N is a list of numbers, $O a sorted set that is sorted (Redis then stores it
// otherwise), $W a weight for SORT, $H a hash with one, and $S a word that may be an option of
// SORT. All other words are sent literally.
std::span<const std::string_view> redis_templates();

class RedisCommands {
 public:
  explicit RedisCommands(uint64_t seed) : random_(seed) {}

  uint64_t below(uint64_t n) { return random_() % n; }
  Words command();
  std::string value();

 private:
  std::string any(std::span<const std::string_view> list);
  std::string stream_id();
  std::string fill(char placeholder);

  std::mt19937_64 random_;
};

}  // namespace kvorum::command::testing

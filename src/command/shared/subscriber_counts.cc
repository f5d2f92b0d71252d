#include "command/shared/subscriber_counts.h"

#include <openssl/sha.h>

#include <algorithm>
#include <array>
#include <optional>

#include "base/bytes.h"
#include "base/feature_level.h"
#include "base/glob.h"
#include "base/parse_number.h"
#include "command/parse.h"
#include "state/collection/stored.h"
#include "state/keyspace.h"

namespace kvorum::command {
namespace {

// Element rows, after all bodies:
//
//   'R' reporter             -> 0:u8
//   'T' kind start? label    -> topic:bytes (reporter count:varint)+
//   'S'                      -> varint*      how many patterns have a start of each length
//
//   reporter = node:u64be run:u64be loop:u32be
//   start    = length:u8 bytes               for a pattern: its literal prefix, up to 64 bytes
//   label    = the name; from 128 bytes on, its first 128 and its SHA-256
//
// So a channel is only compared with the patterns that start like it.
constexpr size_t kReporterBytes = 20;
constexpr size_t kPatternStartBytesMax = 64;
constexpr size_t kPlainLabelBytes = 128;
constexpr uint64_t kStepsPerTopic = 20;
constexpr uint64_t kStepsPerGlobByte = 4;

using PatternsByStart = std::array<uint64_t, kPatternStartBytesMax + 1>;

std::string count_table_row(char table, std::string_view rest = {}) {
  return std::string(kAfterBodies).append(1, table).append(rest);
}

bool is_pattern_topic(std::string_view topic) {
  return topic.starts_with(static_cast<char>(TopicKind::kPattern));
}

std::string pattern_start(std::string_view topic) {
  return literal_prefix(topic.substr(1)).text.substr(0, kPatternStartBytesMax);
}

std::string rows_of_patterns(std::string_view start) {
  return count_table_row('T', topic_of(TopicKind::kPattern, {}))
      .append(1, static_cast<char>(start.size()))
      .append(start);
}

std::string topic_row(std::string_view topic) {
  const std::string_view name = topic.substr(1);
  std::string row = is_pattern_topic(topic) ? rows_of_patterns(pattern_start(topic))
                                            : count_table_row('T', topic.substr(0, 1));
  row.append(name.substr(0, kPlainLabelBytes));
  if (name.size() < kPlainLabelBytes) return row;
  std::array<unsigned char, SHA256_DIGEST_LENGTH> digest{};
  SHA256(reinterpret_cast<const unsigned char*>(name.data()), name.size(), digest.data());
  return row.append(digest.begin(), digest.end());
}

// The value of a row of the table 'T'.
class TopicCounts {
 public:
  explicit TopicCounts(std::string_view stored) : counts_(stored), topic_(counts_.string()) {}

  std::string_view topic() const { return topic_; }
  std::string_view name() const { return topic_.substr(std::min<size_t>(1, topic_.size())); }

  void for_each(FunctionRef<void(std::string_view reporter, uint64_t count)> visit) const {
    for (ByteReader reader = counts_; reader.ok() && !reader.done();) {
      const std::string_view reporter = reader.raw(kReporterBytes);
      visit(reporter, reader.varint());
    }
  }
  uint64_t sum(CountedNode counted) const {
    uint64_t all = 0;
    for_each([&](std::string_view reporter, uint64_t count) {
      if (counted(raft::NodeId(ByteReader(reporter).u64_be()))) all += count;
    });
    return all;
  }

 private:
  ByteReader counts_;
  std::string_view topic_;
};

// Ends when `visit` returns false.
void for_each_topic(Keyspace& keys, std::string_view prefix,
                    FunctionRef<bool(const TopicCounts&)> visit) {
  keys.view().for_each_element_of(prefix, prefix,
                                  [&](std::string_view row, std::string_view stored) {
                                    return row.starts_with(prefix) && visit(TopicCounts(stored));
                                  });
}

// Preparing a glob takes long, so the end of the pattern is compared first. Spends steps.
bool pattern_takes(Keyspace& keys, std::string_view pattern, std::string_view channel) {
  constexpr size_t kEndBytesMax = 16;
  constexpr size_t kSearchedBytesPerStep = 128;
  if (!keys.spend(kStepsPerTopic + pattern.size() / kSearchedBytesPerStep)) return false;
  if (pattern.find('[') == std::string_view::npos) {
    std::string_view end = pattern.substr(pattern.size() - std::min(pattern.size(), kEndBytesMax));
    end.remove_prefix(end.find_last_of("*?\\") + 1);  // nothing if there is none
    if (!channel.ends_with(end)) return false;
  }
  return keys.spend(kStepsPerTopic + kStepsPerGlobByte * pattern.size() + channel.size()) &&
         glob_match(pattern, channel);
}

PatternsByStart patterns_by_start(Keyspace& keys) {
  PatternsByStart counts{};
  if (const std::optional<std::string_view> stored = keys.view().element(count_table_row('S'))) {
    ByteReader reader(*stored);
    for (uint64_t& count : counts) count = reader.varint();
  }
  return counts;
}

void count_pattern(Keyspace& keys, std::string_view topic, bool added) {
  PatternsByStart counts = patterns_by_start(keys);
  uint64_t& changed = counts.at(pattern_start(topic).size());
  changed = added ? changed + 1 : changed - 1;
  std::string stored;
  for (const uint64_t count : counts) ByteWriter(stored).varint(count);
  keys.put_element(count_table_row('S'), stored);
}

void set_subscriber_count(Keyspace& keys, std::string_view reporter, std::string_view topic,
                          uint64_t count) {
  std::string stored;
  ByteWriter writer(stored);
  writer.string(topic);
  bool remains = false;
  const auto keep = [&](std::string_view who, uint64_t subscribers) {
    writer.raw(who);
    writer.varint(subscribers);
    remains = true;
  };
  const std::string row = topic_row(topic);
  const std::optional<std::string_view> old = keys.view().element(row);
  if (old) {
    TopicCounts(*old).for_each([&](std::string_view other, uint64_t subscribers) {
      if (other != reporter) keep(other, subscribers);
    });
  }
  if (count > 0) keep(reporter, count);
  if (remains) {
    keys.put_element(row, stored);
  } else if (old) {
    keys.erase_element(row);
  }
  if (remains != old.has_value() && is_pattern_topic(topic)) count_pattern(keys, topic, remains);
}

bool has_reporter(Keyspace& keys, std::string_view reporter) {
  return keys.view().element(count_table_row('R', reporter)).has_value();
}

void remove_reporter(Keyspace& keys, std::string_view reporter) {
  std::vector<std::string> topics;
  for_each_topic(keys, count_table_row('T'), [&](const TopicCounts& counts) {
    counts.for_each([&](std::string_view other, uint64_t) {
      if (other == reporter) topics.emplace_back(counts.topic());
    });
    return true;
  });
  for (const std::string& topic : topics) set_subscriber_count(keys, reporter, topic, 0);
  keys.erase_element(count_table_row('R', reporter));
}

void change_reporter(Keyspace& keys, Args args, resp::ReplyWriter& reply) {
  const std::string_view reporter = args[2];
  if (reporter.size() != kReporterBytes) return reply.error(errors::kSyntax);
  if (has_reporter(keys, reporter)) remove_reporter(keys, reporter);
  if (args[1] == "ADD") keys.put_element(count_table_row('R', reporter), std::string(1, '\0'));
  reply.ok();
}

void report_counts(Keyspace& keys, Args args, resp::ReplyWriter& reply) {
  if (!has_reporter(keys, args[1])) return reply.integer(0);
  for (size_t i = 2; i + 1 < args.size(); i += 2) {
    const std::optional<uint32_t> count = parse_number<uint32_t>(args[i + 1]);
    if (count && !args[i].empty()) set_subscriber_count(keys, args[1], args[i], *count);
  }
  reply.integer(1);
}

constexpr CommandSpec kSubscriberCountRows[] = {
    {.name = "reporter",
     .arity = 3,
     .flags = kFlagOnlyInLog | kFlagChangesShared | kFlagNoSlowlog,
     .handler = Write{change_reporter},
     .level = kOneServer},
    {.name = "reportcounts",
     .arity = -2,
     .flags = kFlagOnlyInLog | kFlagNoSlowlog,
     .handler = Write{report_counts},
     .level = kOneServer},
};

}  // namespace

std::string Reporter::encoded() const {
  std::string bytes;
  ByteWriter writer(bytes);
  writer.u64_be(node.value());
  writer.u64_be(run);
  writer.u32_be(loop);
  return bytes;
}

std::vector<Reporter> read_reporters(storage::View& view) {
  const std::string prefix = count_table_row('R');
  std::vector<Reporter> reporters;
  view.for_each_element_of(prefix, prefix, [&](std::string_view row, std::string_view) {
    if (!row.starts_with(prefix)) return false;
    ByteReader reader(row.substr(prefix.size()));
    reporters.push_back({raft::NodeId(reader.u64_be()), reader.u64_be(), reader.u32_be()});
    return true;
  });
  return reporters;
}

uint64_t count_subscribers(Keyspace& keys, std::string_view topic, CountedNode counted) {
  ++keys.script().reads.lookups;
  const std::optional<std::string_view> stored = keys.view().element(topic_row(topic));
  return stored ? TopicCounts(*stored).sum(counted) : 0;
}

uint64_t count_receivers(Keyspace& keys, std::string_view channel, bool shard,
                         CountedNode counted) {
  uint64_t all = count_subscribers(keys, topic_of(channel_kind(shard), channel), counted);
  if (shard) return all;
  const PatternsByStart patterns = patterns_by_start(keys);
  for (size_t length = 0; length < patterns.size() && length <= channel.size(); ++length) {
    if (patterns.at(length) == 0) continue;
    ++keys.script().reads.lookups;
    const auto add_if_matching = [&](const TopicCounts& counts) {
      if (pattern_takes(keys, counts.name(), channel)) all += counts.sum(counted);
      return !keys.out_of_steps();
    };
    for_each_topic(keys, rows_of_patterns(channel.substr(0, length)), add_if_matching);
  }
  return all;
}

std::vector<std::string> subscribed_names(Keyspace& keys, TopicKind kind,
                                          std::string_view pattern) {
  std::vector<std::string> names;
  if (!keys.spend(kStepsPerGlobByte * pattern.size())) return names;
  const Glob glob(pattern);
  for_each_topic(keys, count_table_row('T', topic_of(kind, {})), [&](const TopicCounts& counts) {
    if (!keys.spend(kStepsPerTopic + counts.name().size())) return false;
    if (glob.matches(counts.name())) names.emplace_back(counts.name());
    return true;
  });
  return names;
}

std::span<const CommandSpec> subscriber_count_commands() {
  return kSubscriberCountRows;
}

}  // namespace kvorum::command

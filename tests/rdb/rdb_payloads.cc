#include "rdb_payloads.h"

#include <limits>

#include "base/bytes.h"
#include "rdb/crc64.h"

namespace kvorum::command::testing {
namespace {

using namespace std::string_literals;  // literals that contain zero bytes

using Encoded = std::vector<std::string>;

std::string number(uint64_t value, size_t bytes) {
  std::string out;
  ByteWriter(out).u64_le(value);
  return out.substr(0, bytes);
}

std::string short_string(std::string_view bytes) {
  return static_cast<char>(bytes.size()) + std::string(bytes);
}

// A string of up to 16383 bytes.
std::string string_of(std::string_view bytes) {
  std::string out;
  out.push_back(static_cast<char>(0x40 | bytes.size() >> 8));
  out.push_back(static_cast<char>(bytes.size()));
  return out.append(bytes);
}

std::string ziplist(const Encoded& elements) {
  constexpr size_t kHead = 10;
  std::string entries;
  size_t previous = 0;
  size_t last = kHead;
  for (const std::string& element : elements) {
    last = kHead + entries.size();
    if (previous < 254) {
      entries.push_back(static_cast<char>(previous));
    } else {
      entries += "\xfe" + number(previous, 4);
    }
    entries += element;
    previous = kHead + entries.size() - last;
  }
  return string_of(number(kHead + entries.size() + 1, 4) + number(last, 4) +
                   number(elements.size(), 2) + entries + "\xff");
}

// Only for elements of less than 128 bytes.
std::string listpack(const Encoded& elements) {
  std::string entries;
  for (const std::string& element : elements) {
    entries += element;
    entries.push_back(static_cast<char>(element.size()));
  }
  return string_of(number(entries.size() + 7, 4) + number(elements.size(), 2) + entries + "\xff");
}

std::string raw_id(char ms, char seq) {
  return std::string(7, '\0') + ms + std::string(7, '\0') + seq;
}

// The entries 5-1 and 6-0; 5-2 was deleted.
std::string stream_nodes() {
  return "\x01" + short_string(raw_id(5, 1)) +
         listpack({"\x02",
                   "\x01",
                   "\x01",
                   "\x81"
                   "f",
                   "\0"s,  //
                   "\x02",
                   "\0"s,
                   "\0"s,
                   "\x81v",
                   "\x04",  //
                   "\x03",
                   "\0"s,
                   "\x01",
                   "\x81x",
                   "\x04",  //
                   "\0"s,
                   "\x01",
                   "\xdf\xff",
                   "\x01",
                   "\x81g",
                   "\x81w",
                   "\x06"});
}

std::vector<rdb::StreamEntry> stream_entries() {
  return {{{5, 1}, {{"f", "v"}}}, {{6, 0}, {{"g", "w"}}}};
}

const std::string kNoGroupEntries = "\0\0"s;

std::vector<KnownPayload> known_strings() {
  return {
      {"string", 9, "\0\x03"s + "abc", "abc"},
      {"string of 14 bits", 9, "\0"s + string_of("abc"), "abc"},
      {"string of 32 bits", 9, "\0\x80\0\0\0\x03"s + "abc", "abc"},
      {"string of 64 bits", 9, "\0\x81\0\0\0\0\0\0\0\x03"s + "abc", "abc"},
      {"8 bits", 9, "\0\xc0\xfe"s, "-2"},
      {"16 bits", 9, "\0\xc1\x39\x30"s, "12345"},
      {"32 bits", 9, "\0\xc2\0\0\0\x80"s, "-2147483648"},
      {"compressed", 9, "\0\xc3\x06\x0b\x01xy\xe0\0\x01"s, "xyxyxyxyxyx"},
  };
}

std::vector<KnownPayload> known_lists() {
  const Encoded all = {
      "\x03"
      "abc",
      "\x40\x02xy",
      "\x80\0\0\0\x01z"s,
      std::string("\x41\x2c") + std::string(300, 'l'),
      "\xc0\x39\x30",
      "\xd0\0\0\0\x80"s,
      "\xe0\0\0\0\0\0\0\0\x80"s,
      "\xf0\xff\xff\x7f",
      "\xfe\x80",
      "\xf1",
      "\xfd"};
  const rdb::List values{{"abc", "xy", "z", std::string(300, 'l'), "12345", "-2147483648",
                          "-9223372036854775808", "8388607", "-128", "0", "12"}};
  return {
      {"list", 9, "\x01\x02\x01x\xc0\x07", rdb::List{{"x", "7"}}},
      {"list in a ziplist", 9, "\x0a" + ziplist(all), values},
      {"list of ziplists", 9, "\x0e\x02" + ziplist({"\x01x"}) + ziplist({"\x01x", "\xf2"}),
       rdb::List{{"x", "x", "1"}}},
      {"list of nodes", 10,
       "\x12\x02\x01\x03"
       "abc\x02" +
           listpack({"\x81x", "\xdf\xff"}),
       rdb::List{{"abc", "x", "-1"}}},
  };
}

std::vector<KnownPayload> known_sets() {
  return {
      {"set", 9, "\x02\x02\x01x\xc0\x07", rdb::Set{{"x", "7"}}},
      {"set of 16 bits", 9, "\x0b\x0c\x02\0\0\0\x02\0\0\0\xff\xff\x07\0"s, rdb::Set{{"-1", "7"}}},
      {"set of 64 bits", 9, "\x0b\x10\x08\0\0\0\x01\0\0\0\0\0\0\0\0\0\0\x80"s,
       rdb::Set{{"-9223372036854775808"}}},
      {"set in a listpack", 11, "\x14" + listpack({"\x81x", "\x07"}), rdb::Set{{"x", "7"}}},
  };
}

std::vector<KnownPayload> known_hashes() {
  const rdb::Hash hash{{{"a", "xy"}, {"b", "1"}}};
  // In a listpack, Redis wants the fields in the order of their deadlines, and the others last.
  constexpr int64_t kFirstMs = 4'000'000'000'000;
  const rdb::Hash expiring{{{"b", "1", kFirstMs}, {"c", "z", kFirstMs + 1}, {"a", "xy", 0}}};
  return {
      {"hash", 9,
       "\x04\x02\x01"
       "a\x02xy\x01"
       "b\xc0\x01",
       hash},
      {"hash in a zipmap", 9,
       "\x09\x0e\x02\x01"
       "a\x02\x01xy?\x01"
       "b\x01\0"
       "1\xff"s,
       hash},
      {"hash in a ziplist", 9,
       "\x0d" + ziplist({"\x01"
                         "a",
                         "\x02xy",
                         "\x01"
                         "b",
                         "\xf2"}),
       hash},
      {"hash in a listpack", 10,
       "\x10" + listpack({"\x81"
                          "a",
                          "\x82xy",
                          "\x81"
                          "b",
                          "\x01"}),
       hash},
      {"hash with deadlines", 12,
       "\x18" + number(kFirstMs, 8) +
           "\x03"
           "\x01\x01"
           "b\x01"
           "1\x02\x01"
           "c\x01z\0\x01"
           "a\x02xy"s,
       expiring},
      {"hash with deadlines in a listpack", 12,
       "\x19" + number(kFirstMs, 8) +
           listpack({"\x81"
                     "b",
                     "\x01", "\xf4" + number(kFirstMs, 8),
                     "\x81"
                     "c",
                     "\x81z", "\xf4" + number(kFirstMs + 1, 8),
                     "\x81"
                     "a",
                     "\x82xy", "\0"s}),
       expiring},
  };
}

std::vector<KnownPayload> known_sorted_sets() {
  constexpr double kInfinity = std::numeric_limits<double>::infinity();
  const rdb::SortedSet set{{{-kInfinity, "low"}, {1.5, "b"}, {2, "a"}, {kInfinity, "high"}}};
  return {
      {"sorted set as text", 9,
       "\x03\x04\x04high\xfe\x01"
       "a\x01"
       "2\x01"
       "b\x03"
       "1.5\x03low\xff",
       set},
      {"sorted set", 9,
       "\x05\x01\x01"
       "b\0\0\0\0\0\0\xf8\x3f"s,
       rdb::SortedSet{{{1.5, "b"}}}},
      {"sorted set in a ziplist", 9,
       "\x0c" + ziplist({"\x03low", "\x04-inf",
                         "\x01"
                         "b",
                         "\x03"
                         "1.5",
                         "\x01"
                         "a",
                         "\xf3", "\x04high", "\x03inf"}),
       set},
      {"sorted set in a listpack", 10,
       "\x11" + listpack({"\x83low", "\x84-inf",
                          "\x81"
                          "b",
                          "\x83"
                          "1.5",
                          "\x81"
                          "a",
                          "\x02", "\x84high", "\x83inf"}),
       set},
  };
}

std::vector<KnownPayload> known_streams() {
  const std::string pending = "\x01" + raw_id(5, 1) + number(77, 8) + "\x03";
  const rdb::Pending entry{{5, 1}, 77, 3};
  const std::string groups1 =
      "\x04\x01"
      "a\x05\x01" +
      pending +
      "\x01\x01"
      "c" +
      number(99, 8) + "\x01" + raw_id(5, 1) +  //
      "\x01"
      "b\x06\0"s +
      kNoGroupEntries +  //
      "\x01"
      "c\0\0"s +
      kNoGroupEntries +  //
      "\x01"
      "d\x05\x09"s +
      kNoGroupEntries;
  rdb::Stream old{stream_entries(), {6, 0}, {}, 2, {}};
  old.groups = {{"a", {5, 1}, 1, {{"c", 99, 99, {entry}}}},
                {"b", {6, 0}, 2, {}},
                {"c", {0, 0}, 0, {}},
                {"d", {5, 9}, std::nullopt, {}}};
  const std::string head = "\x02\x06\0\x05\x01\x05\x02\x03"s;
  const rdb::Stream newer{
      stream_entries(), {6, 0}, {5, 2}, 3, {{"a", {5, 1}, 1, {{"c", 99, 55, {entry}}}}}};
  rdb::Stream without_active = newer;
  without_active.groups[0].consumers[0].active_ms = 99;
  const std::string group =
      "\x01\x01"
      "a\x05\x01\x01" +
      pending +
      "\x01\x01"
      "c" +
      number(99, 8);
  const std::string end = "\x01" + raw_id(5, 1);
  return {
      {"stream 1", 9, "\x0f" + stream_nodes() + "\x02\x06\0"s + groups1, old},
      {"stream 2", 10, "\x13" + stream_nodes() + head + group + end, without_active},
      {"stream 3", 11, "\x15" + stream_nodes() + head + group + number(55, 8) + end, newer},
      {"empty stream", 9, "\x0f\0\0\x06\0\0"s, rdb::Stream{{}, {6, 0}, {}, 0, {}}},
  };
}

}  // namespace

std::string sealed(std::string_view body, uint8_t version) {
  std::string payload(body);
  ByteWriter writer(payload);
  writer.u8(version);
  writer.u8(0);
  writer.u64_le(rdb::crc64(payload));
  return payload;
}

std::vector<KnownPayload> known_payloads() {
  std::vector<KnownPayload> all;
  for (const auto& some : {known_strings(), known_lists(), known_sets(), known_hashes(),
                           known_sorted_sets(), known_streams()}) {
    all.insert(all.end(), some.begin(), some.end());
  }
  return all;
}

}  // namespace kvorum::command::testing

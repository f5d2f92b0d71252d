#include <fmt/format.h>

#include <array>
#include <charconv>

#include "command/types/arguments.h"
#include "command/types/geo_common.h"

namespace kvorum::command {

std::optional<GeoPosition> parse_position(std::string_view longitude, std::string_view latitude,
                                          ReplyWriter& reply) {
  const std::optional<double> x = parse_double(longitude, reply);
  const std::optional<double> y = x ? parse_double(latitude, reply) : std::nullopt;
  if (!y) return std::nullopt;
  const GeoPosition position{*x, *y};
  if (is_on_map(position)) return position;
  return refuse_call(fmt::format("ERR invalid longitude,latitude pair {:f},{:f}", *x, *y), reply);
}

std::optional<double> parse_unit(std::string_view text, ReplyWriter& reply) {
  if (is_word(text, "m")) return 1;
  if (is_word(text, "km")) return 1000;
  if (is_word(text, "ft")) return 0.3048;
  if (is_word(text, "mi")) return 1609.34;
  return refuse_call("ERR unsupported unit provided. please use M, KM, FT, MI", reply);
}

std::optional<GeoPosition> position_of_member(SortedSet& set, std::string_view member) {
  const std::optional<double> score = set.find(member);
  return score ? std::optional(position_of(*score)) : std::nullopt;
}

namespace {

// For numbers below 10^20.
std::string_view fixed_text(double number, int decimals, std::array<char, 48>& buffer) {
  const auto written = std::to_chars(buffer.data(), buffer.data() + buffer.size(), number,
                                     std::chars_format::fixed, decimals);
  return {buffer.data(), written.ptr};
}

}  // namespace

void write_distance(double distance, ReplyWriter& reply) {
  std::array<char, 48> buffer{};
  reply.bulk(fixed_text(distance, 4, buffer));
}

void write_position(const GeoPosition& position, ReplyWriter& reply) {
  reply.array(2);
  for (const double degrees : {position.longitude, position.latitude}) {
    std::array<char, 48> buffer{};
    std::string_view text = fixed_text(degrees, 17, buffer);
    text = text.substr(0, text.find_last_not_of('0') + 1);
    if (text.ends_with('.')) text.remove_suffix(1);
    const bool has_reals = reply.protocol() == resp::Protocol::kResp3;
    has_reals ? reply.raw(fmt::format(",{}\r\n", text)) : reply.bulk(text);
  }
}

namespace {

struct GeoAddCall {
  AddOptions options;
  std::vector<ScoredMember> elements;
};

std::optional<GeoAddCall> parse_geoadd(Args args, ReplyWriter& reply) {
  GeoAddCall call;
  AddOptions& options = call.options;
  size_t first = 2;
  for (; first < args.size(); ++first) {
    const bool nx = is_word(args[first], "nx");
    const bool xx = is_word(args[first], "xx");
    const bool ch = is_word(args[first], "ch");
    if (!nx && !xx && !ch) break;
    options.only_new |= nx;
    options.only_old |= xx;
    options.count_changes |= ch;
  }
  const Args rest = args.subspan(first);
  if (rest.empty() || rest.size() % 3 != 0 || (options.only_new && options.only_old)) {
    return refuse_call(errors::kSyntax, reply);
  }
  for (size_t i = 0; i < rest.size(); i += 3) {
    const std::optional<GeoPosition> position = parse_position(rest[i], rest[i + 1], reply);
    if (!position) return std::nullopt;
    call.elements.push_back({geo_score(*position), rest[i + 2]});
  }
  return call;
}

void geoadd(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<GeoAddCall> call = parse_geoadd(args, reply);
  if (call) add_elements(keys, args[1], call->options, call->elements, reply);
}

void geodist(Keyspace& keys, Args args, ReplyWriter& reply) {
  if (args.size() > 5) return reply.error(errors::kSyntax);
  const std::optional<double> unit = args.size() == 5 ? parse_unit(args[4], reply) : 1;
  if (!unit) return;
  std::optional<SortedSet> set = find_sorted_set(keys, args[1], reply);
  if (!set) return;
  const std::optional<GeoPosition> a = position_of_member(*set, args[2]);
  const std::optional<GeoPosition> b = position_of_member(*set, args[3]);
  a&& b ? write_distance(distance_between(*a, *b) / *unit, reply) : reply.null();
}

void geohash(Keyspace& keys, Args args, ReplyWriter& reply) {
  std::optional<SortedSet> set = find_sorted_set(keys, args[1], reply);
  if (!set) return;
  reply.array(args.size() - 2);
  for (std::string_view member : args.subspan(2)) {
    const std::optional<GeoPosition> position = position_of_member(*set, member);
    position ? reply.bulk(geohash_text(*position)) : reply.null();
  }
}

void geopos(Keyspace& keys, Args args, ReplyWriter& reply) {
  std::optional<SortedSet> set = find_sorted_set(keys, args[1], reply);
  if (!set) return;
  reply.array(args.size() - 2);
  for (std::string_view member : args.subspan(2)) {
    const std::optional<GeoPosition> position = position_of_member(*set, member);
    position ? write_position(*position, reply) : reply.null_array();
  }
}

constexpr CommandSpec kGeoBasicRows[] = {
    {.name = "geoadd",
     .arity = -5,
     .flags = kFlagWrite | kFlagDenyOom,
     .keys = kOneKey,
     .key_flags = "RW update",
     .group = "geo",
     .since = "3.2.0",
     .complexity = "O(log(N)) for each member, where N is the number of elements in the set",
     .summary = "Adds members with positions to a sorted set, or moves them",
     .syntax = "key [NX | XX] [CH] longitude:double latitude:double member [longitude:double "
               "latitude:double member ...]",
     .handler = Write{geoadd},
     .check = parses<parse_geoadd>,
     .level = kDataTypes},
    {.name = "geodist",
     .arity = -4,
     .flags = kFlagReadOnly,
     .keys = kOneKey,
     .group = "geo",
     .since = "3.2.0",
     .complexity = "O(1)",
     .summary = "Gives the distance between two members",
     .syntax = "key member1 member2 [M | KM | FT | MI]",
     .handler = Read{geodist},
     .level = kDataTypes},
    {.name = "geohash",
     .arity = -2,
     .flags = kFlagReadOnly,
     .keys = kOneKey,
     .group = "geo",
     .since = "3.2.0",
     .complexity = "O(N) where N is the number of members asked for",
     .summary = "Gives the positions of members as geohashes",
     .syntax = "key member [member ...]",
     .handler = Read{geohash},
     .level = kDataTypes},
    {.name = "geopos",
     .arity = -2,
     .flags = kFlagReadOnly,
     .keys = kOneKey,
     .group = "geo",
     .since = "3.2.0",
     .complexity = "O(N) where N is the number of members asked for",
     .summary = "Gives the longitude and latitude of members",
     .syntax = "key member [member ...]",
     .handler = Read{geopos},
     .level = kDataTypes},
};

}  // namespace

std::span<const CommandSpec> geo_basic_commands() {
  return kGeoBasicRows;
}

}  // namespace kvorum::command

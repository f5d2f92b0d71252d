#include <algorithm>

#include "command/geo/nearest_matches.h"
#include "command/geo/search_area.h"
#include "command/types/geo_common.h"
#include "command/types/geo_store.h"
#include "state/collection/sort_key.h"
#include "state/database.h"

namespace kvorum::command {

using storage::Record;

namespace {

// What is fixed by the name of a command.
struct GeoDialect {
  enum class Center : uint8_t { kOption, kPosition, kMember };

  Center center = Center::kOption;  // kOption: GEOSEARCH, whose options also describe the area
  size_t key_at = 1;
  bool is_write = false;
};

constexpr GeoDialect kGeoSearch{};
constexpr GeoDialect kGeoSearchStore{.key_at = 2, .is_write = true};
constexpr GeoDialect kGeoRadius{.center = GeoDialect::Center::kPosition, .is_write = true};
constexpr GeoDialect kGeoRadiusRead{.center = GeoDialect::Center::kPosition};
constexpr GeoDialect kGeoRadiusByMember{.center = GeoDialect::Center::kMember, .is_write = true};
constexpr GeoDialect kGeoRadiusByMemberRead{.center = GeoDialect::Center::kMember};

class GeoSearchParser {
 public:
  // `set` may be null, if the key does not exist.
  GeoSearchParser(Args args, const GeoDialect& dialect, FeatureLevel level, SortedSet* set,
                  ReplyWriter& reply)
      : args_(args), dialect_(dialect), level_(level), set_(set), reply_(reply) {}

  // nullopt: an error reply was written.
  std::optional<GeoSearch> parse() {
    if (!take_area()) return std::nullopt;
    while (at_ < args_.size()) {
      const std::string_view word = args_[at_++];
      if (!take_flag(word) && !take_count(word) && !take_store(word) && !take_shape(word)) {
        if (!failed_) fail(errors::kSyntax);
        return std::nullopt;
      }
    }
    return is_complete() ? std::optional(search_) : std::nullopt;
  }

 private:
  bool searches() const { return dialect_.center == GeoDialect::Center::kOption; }
  bool has_shape() const {
    return has_radius_ || search_.area.is_box || !search_.area.corners.empty();
  }
  size_t left() const { return args_.size() - at_; }
  bool fail(std::string_view error) {
    reply_.error(error);
    failed_ = true;
    return false;
  }
  // The next `count` arguments, if the word is the one before them.
  std::optional<Args> take(std::string_view word, std::string_view expected, size_t count) {
    if (!is_word(word, expected) || left() < count) return std::nullopt;
    at_ += count;
    return args_.subspan(at_ - count, count);
  }

  // The arguments before the options.
  bool take_area() {
    at_ = dialect_.key_at + 1;
    if (searches()) {
      if (dialect_.is_write) search_.store_at = args_[1];
      return true;
    }
    const bool by_member = dialect_.center == GeoDialect::Center::kMember;
    const size_t center_at = at_;
    at_ += by_member ? 3 : 4;
    if (by_member && set_ == nullptr) return true;
    const bool found = by_member ? take_member(args_[center_at])
                                 : take_position(args_[center_at], args_[center_at + 1]);
    return found && take_radius(args_.subspan(at_ - 2, 2));
  }

  bool take_member(std::string_view member) {
    has_center_ = from_member_ = true;
    if (set_ == nullptr) return true;
    const std::optional<GeoPosition> position = position_of_member(*set_, member);
    if (!position) return fail("ERR could not decode requested zset member");
    search_.area.center = *position;
    return true;
  }

  bool take_position(std::string_view longitude, std::string_view latitude) {
    has_center_ = true;
    const std::optional<GeoPosition> position = parse_position(longitude, latitude, reply_);
    failed_ = !position;
    if (position) search_.area.center = *position;
    return !failed_;
  }

  bool take_radius(Args radius_and_unit) {
    const auto radius = parse_double(radius_and_unit[0], reply_, "ERR need numeric radius");
    failed_ = !radius;
    if (failed_) return false;
    if (*radius < 0) return fail("ERR radius cannot be negative");
    if (!take_unit(radius_and_unit[1])) return false;
    search_.area.radius = *radius * search_.unit;
    return true;
  }

  bool take_box(Args sides_and_unit) {
    const auto width = parse_double(sides_and_unit[0], reply_, "ERR need numeric width");
    const auto height =
        width ? parse_double(sides_and_unit[1], reply_, "ERR need numeric height") : std::nullopt;
    failed_ = !height;
    if (failed_) return false;
    if (*width < 0 || *height < 0) return fail("ERR height or width cannot be negative");
    if (!take_unit(sides_and_unit[2])) return false;
    search_.area.is_box = true;
    search_.area.width = *width * search_.unit;
    search_.area.height = *height * search_.unit;
    return true;
  }

  bool take_polygon(std::string_view count_text) {
    const std::optional<int64_t> count = parse_integer(count_text);
    if (!count) return fail("ERR invalid number of vertices");
    if (*count < 3 || static_cast<uint64_t>(*count) > left() / 2) {
      return fail("ERR GEOSEARCH BYPOLYGON must have at least 3 vertices");
    }
    std::vector<GeoPosition> corners;
    for (; std::ssize(corners) < *count; at_ += 2) {
      if (!take_position(args_[at_], args_[at_ + 1])) return false;
      corners.push_back(search_.area.center);
    }
    search_.area = SearchArea::polygon(std::move(corners));
    return true;
  }

  bool take_unit(std::string_view text) {
    const std::optional<double> unit = parse_unit(text, reply_);
    failed_ = !unit;
    search_.unit = unit.value_or(1);
    return !failed_;
  }

  bool take_flag(std::string_view word) {
    if (is_word(word, "withdist")) return search_.with_distance = true;
    if (is_word(word, "withhash")) return search_.with_hash = true;
    if (is_word(word, "withcoord")) return search_.with_position = true;
    if (is_word(word, "any")) return search_.any = true;
    const bool ascending = is_word(word, "asc");
    if (!ascending && !is_word(word, "desc")) return false;
    search_.sort = ascending ? GeoSort::kNearestFirst : GeoSort::kFarthestFirst;
    return true;
  }

  bool take_count(std::string_view word) {
    const std::optional<Args> text = take(word, "count", 1);
    if (!text) return false;
    const std::optional<int64_t> count = parse_integer((*text)[0], reply_);
    failed_ = !count;
    if (failed_) return false;
    if (*count <= 0) return fail("ERR COUNT must be > 0");
    search_.count = static_cast<uint64_t>(*count);
    return true;
  }

  bool take_store(std::string_view word) {
    if (!dialect_.is_write) return false;
    if (searches()) return is_word(word, "storedist") && (search_.store_distances = true);
    const bool distances = is_word(word, "storedist");
    const std::optional<Args> key = take(word, distances ? "storedist" : "store", 1);
    if (!key) return false;
    search_.store_at = (*key)[0];
    search_.store_distances = distances;
    return true;
  }

  bool take_shape(std::string_view word) {
    if (!searches() || failed_ || !search_.area.corners.empty()) return false;
    if (level_.has_later_options() && !has_center_ && !has_shape()) {
      if (const auto count = take(word, "bypolygon", 1)) return take_polygon((*count)[0]);
    }
    if (!has_center_ || from_member_) {
      if (const auto member = take(word, "frommember", 1)) return take_member((*member)[0]);
    }
    if (!from_member_) {
      if (const auto at = take(word, "fromlonlat", 2)) return take_position((*at)[0], (*at)[1]);
    }
    if (!search_.area.is_box) {
      if (const auto radius = take(word, "byradius", 2)) {
        return has_radius_ = take_radius(*radius);
      }
    }
    if (!has_radius_) {
      if (const auto box = take(word, "bybox", 3)) return take_box(*box);
    }
    return false;
  }

  bool is_complete() {
    const bool stores = search_.store_at.has_value();
    if (stores && (search_.with_distance || search_.with_hash || search_.with_position)) {
      return fail(searches() ? "ERR GEOSEARCHSTORE is not compatible with WITHDIST, WITHHASH and "
                               "WITHCOORD options"
                             : "ERR STORE option in GEORADIUS is not compatible with WITHDIST, "
                               "WITHHASH and WITHCOORD options");
    }
    const std::string name(shown_key(args_[0]));
    if (searches() && !has_center_) {
      return fail("ERR exactly one of FROMMEMBER or FROMLONLAT can be specified for " + name);
    }
    if (searches() && !has_shape()) {
      return fail("ERR exactly one of BYRADIUS and BYBOX can be specified for " + name);
    }
    if (search_.any && search_.count == 0) {
      return fail("ERR the ANY argument requires COUNT argument");
    }
    // The nearest ones are wanted.
    const bool sorts = search_.count > 0 && !search_.any;
    if (sorts && search_.sort == GeoSort::kNone) search_.sort = GeoSort::kNearestFirst;
    return true;
  }

  const Args args_;
  const GeoDialect& dialect_;
  const FeatureLevel level_;
  SortedSet* const set_;
  ReplyWriter& reply_;
  GeoSearch search_;
  size_t at_ = 0;        // the next argument
  bool failed_ = false;  // an error reply was written
  bool has_center_ = false;
  bool from_member_ = false;
  bool has_radius_ = false;
};

// If the distances only decide the order, estimates will do, unless two are too close to tell.
void measure_matches(std::vector<GeoMatch>& matches, const GeoSearch& search) {
  if (!search.with_distance && !search.store_distances) {
    if (search.sort == GeoSort::kNone || matches.empty()) return;
    using Estimate = std::pair<double, double>;  // a distance, and the score that it is for
    std::vector<Estimate> estimates;
    estimates.reserve(matches.size());
    for (GeoMatch& match : matches) {
      match.distance = estimated_distance(search.area.center, position_of(match.score));
      estimates.emplace_back(match.distance, match.score);
    }
    std::ranges::sort(estimates);
    const auto close = [](const Estimate& a, const Estimate& b) {
      return b.first - a.first <= 2 * b.first * kEstimateMargin && a.second != b.second;
    };
    const bool distinct = std::ranges::adjacent_find(estimates, close) == estimates.end();
    if (distinct && estimates.back().first < kEarthRadius) return;
  }
  for (GeoMatch& match : matches) {
    match.distance = distance_between(search.area.center, position_of(match.score));
  }
}

// `continues` is asked for each element, and learns whether that is examined closely.
template <class Continues>
std::vector<GeoMatch> matches_of(SortedSet& set, const GeoSearch& search,
                                 const Continues& continues) {
  const bool nearest_first = search.sort == GeoSort::kNearestFirst;
  NearestMatches found(search.area.center, nearest_first && !search.any ? search.count : 0);
  const AreaFilter filter(search.area);
  bool done = false;
  for (const GeoCell& cell : search.area.cells()) {
    const SortedRange range{.begin = sort_key(cell.first_score()),
                            .end = sort_key(cell.end_score())};
    set.for_each(range, [&](std::string_view member, double score) {
      const GeoPosition position = position_of(score);
      const bool examined = found.may_want(position);
      if (!continues(examined)) return false;
      if (examined && filter.contains(position)) found.add(member, score, position);
      done = search.any && found.size() == search.count;
      return !done;
    });
    if (done) break;
  }
  std::vector<GeoMatch> matches = found.take();
  measure_matches(matches, search);
  if (nearest_first) {
    std::ranges::stable_sort(matches, {}, &GeoMatch::distance);
  } else if (search.sort == GeoSort::kFarthestFirst) {
    std::ranges::stable_sort(matches, std::ranges::greater(), &GeoMatch::distance);
  }
  if (search.count > 0 && matches.size() > search.count) matches.resize(search.count);
  return matches;
}

void write_matches(const std::vector<GeoMatch>& matches, const GeoSearch& search,
                   ReplyWriter& reply) {
  const size_t details =
      size_t{search.with_distance} + size_t{search.with_hash} + size_t{search.with_position};
  reply.array(matches.size());
  for (const GeoMatch& match : matches) {
    if (details > 0) reply.array(1 + details);
    reply.bulk(match.member);
    if (search.with_distance) write_distance(match.distance / search.unit, reply);
    if (search.with_hash) reply.integer(static_cast<int64_t>(match.score));
    if (search.with_position) write_position(position_of(match.score), reply);
  }
}

template <const GeoDialect& kDialect>
void geosearch(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::string_view key = args[kDialect.key_at];
  const std::optional<Record> record =
      kDialect.is_write ? keys.open_stored(key, Keyspace::Miss::kTold) : keys.find_stored(key);
  if (!check_type(record, ValueType::kZset, reply)) return;
  SortedSet set(keys, record ? record->value : std::string_view());
  const std::optional<GeoSearch> search =
      GeoSearchParser(args, kDialect, keys.feature_level(), record ? &set : nullptr, reply).parse();
  if (!search) return;
  constexpr uint64_t kReadsPerDistance = 10;  // measuring it takes as long as so many reads
  constexpr uint64_t kCornersPerRead = 16;
  const uint64_t reads = kReadsPerDistance + search->area.corners.size() / kCornersPerRead;
  if (!search->store_at) {
    // What an entry is charged must not depend on estimates.
    const auto continues = [&](bool examined) {
      return spend_elements(keys, examined || keys.may_write() ? reads : 1, reply);
    };
    return write_matches(matches_of(set, *search, continues), *search, reply);
  }
  const bool searches = kDialect.center == GeoDialect::Center::kOption;
  set.own();
  store_matches(keys, set, *search, reads,
                searches ? events::kGeoSearchStore : events::kGeoRadiusStore, reply);
}

template <const GeoDialect& kDialect>
std::optional<HandledValue> handled_by_geosearch(Args args) {
  return HandledValue{
      .key = args[kDialect.key_at], .elements_max = SortedRange::kAll, .selected = true};
}

// The keys of GEORADIUS and GEORADIUSBYMEMBER.
template <size_t kOptionsAt>
void find_georadius_keys(Args args, std::vector<std::string_view>& keys) {
  keys.push_back(args[1]);
  std::optional<std::string_view> stored_at;
  for (size_t i = kOptionsAt; i + 1 < args.size(); ++i) {
    if (is_word(args[i], "store") || is_word(args[i], "storedist")) stored_at = args[++i];
  }
  if (stored_at) keys.push_back(*stored_at);
}

constexpr std::string_view kSearchComplexity =
    "O(log(N)+M) where N is the number of elements, and M the number of elements around the area";

constexpr CommandSpec kGeoSearchRows[] = {
    {.name = "geosearch",
     .arity = -7,
     .flags = kFlagReadOnly,
     .keys = kOneKey,
     .group = "geo",
     .since = "6.2.0",
     .complexity = kSearchComplexity,
     .summary = "Gives the members in a circle, box or polygon",
     .syntax =
         "key [FROMMEMBER member | FROMLONLAT longitude:double latitude:double] <BYRADIUS "
         "radius:double <M | KM | FT | MI> | BYBOX width:double height:double <M | KM | FT | "
         "MI> | BYPOLYGON vertices:integer longitude:double latitude:double [longitude:double "
         "latitude:double ...]> [ASC | DESC] [COUNT count [ANY]] [WITHCOORD] [WITHDIST] [WITHHASH]",
     .handler = Read{geosearch<kGeoSearch>},
     .level = kDataTypes},
    {.name = "geosearchstore",
     .arity = -8,
     .flags = kFlagWrite | kFlagDenyOom,
     .keys = kTwoKeys,
     .key_flags = "OW update@1;RO access@2",
     .group = "geo",
     .since = "6.2.0",
     .complexity = kSearchComplexity,
     .summary = "Stores the members in a circle, box or polygon at another key",
     .syntax = "destination source [FROMMEMBER member | FROMLONLAT longitude:double "
               "latitude:double] <BYRADIUS radius:double <M | KM | FT | MI> | BYBOX width:double "
               "height:double <M | KM | FT | MI> | BYPOLYGON vertices:integer longitude:double "
               "latitude:double [longitude:double latitude:double ...]> [ASC | DESC] [COUNT count "
               "[ANY]] [STOREDIST]",
     .handler = Write{geosearch<kGeoSearchStore>, handled_by_geosearch<kGeoSearchStore>},
     .level = kDataTypes},
    {.name = "georadius",
     .arity = -6,
     .flags = kFlagWrite | kFlagDenyOom | kFlagMovableKeys,
     .keys = kOneKey,
     .key_flags = "RO access@1;OW update@STORE:6;OW update@STOREDIST:6",
     .group = "geo",
     .since = "3.2.0",
     .complexity = kSearchComplexity,
     .summary = "Gives the members in a circle around a position, or stores them",
     .syntax = "key longitude:double latitude:double radius:double <M | KM | FT | MI> [WITHCOORD] "
               "[WITHDIST] [WITHHASH] [COUNT count [ANY]] [ASC | DESC] [STORE key] [STOREDIST key]",
     .handler = Write{geosearch<kGeoRadius>, handled_by_geosearch<kGeoRadius>},
     .find_keys = find_georadius_keys<6>,
     .reading_row = "georadius_ro",
     .level = kDataTypes},
    {.name = "georadius_ro",
     .arity = -6,
     .flags = kFlagReadOnly,
     .keys = kOneKey,
     .group = "geo",
     .since = "3.2.10",
     .complexity = kSearchComplexity,
     .summary = "Gives the members in a circle around a position",
     .syntax = "key longitude:double latitude:double radius:double <M | KM | FT | MI> [WITHCOORD] "
               "[WITHDIST] [WITHHASH] [COUNT count [ANY]] [ASC | DESC]",
     .handler = Read{geosearch<kGeoRadiusRead>},
     .level = kDataTypes},
    {.name = "georadiusbymember",
     .arity = -5,
     .flags = kFlagWrite | kFlagDenyOom | kFlagMovableKeys,
     .keys = kOneKey,
     .key_flags = "RO access@1;OW update@STORE:5;OW update@STOREDIST:5",
     .group = "geo",
     .since = "3.2.0",
     .complexity = kSearchComplexity,
     .summary = "Gives the members in a circle around a member, or stores them",
     .syntax = "key member radius:double <M | KM | FT | MI> [WITHCOORD] [WITHDIST] [WITHHASH] "
               "[COUNT count [ANY]] [ASC | DESC] [STORE key] [STOREDIST key]",
     .handler = Write{geosearch<kGeoRadiusByMember>, handled_by_geosearch<kGeoRadiusByMember>},
     .find_keys = find_georadius_keys<5>,
     .reading_row = "georadiusbymember_ro",
     .level = kDataTypes},
    {.name = "georadiusbymember_ro",
     .arity = -5,
     .flags = kFlagReadOnly,
     .keys = kOneKey,
     .group = "geo",
     .since = "3.2.10",
     .complexity = kSearchComplexity,
     .summary = "Gives the members in a circle around a member",
     .syntax = "key member radius:double <M | KM | FT | MI> [WITHCOORD] [WITHDIST] [WITHHASH] "
               "[COUNT count [ANY]] [ASC | DESC]",
     .handler = Read{geosearch<kGeoRadiusByMemberRead>},
     .level = kDataTypes},
};

}  // namespace

std::span<const CommandSpec> geo_search_commands() {
  return kGeoSearchRows;
}

}  // namespace kvorum::command

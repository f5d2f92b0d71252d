// Positions in sorted sets, and the numbers behind them.
#include <cmath>
#include <random>

#include "command/geo/search_area.h"
#include "command/geo/trigonometry.h"
#include "command_fixture.h"

namespace kvorum::command::testing {
namespace {

class GeoCommands : public CommandTest {
 protected:
  GeoCommands() {
    run("GEOADD Sicily 13.361389 38.115556 Palermo 15.087269 37.502669 Catania 12.758489 "
        "38.788135 edge1 17.241510 38.788135 edge2");
  }
};
KVORUM_COMMAND_TESTS(GeoCommands);

TEST_P(GeoCommands, KeepPositionsAsScores) {
  expect_replies(
      run,
      {{"ZSCORE Sicily Palermo", "\"3479099956230698\""},
       {"GEOPOS Sicily Palermo none",
        "[[\"13.36138933897018433\", \"38.11555639549629859\"], (nil array)]"},
       {"GEOHASH Sicily Palermo Catania none", "[\"sqc8b49rny0\", \"sqdtr74hyu0\", (nil)]"},
       {"GEOADD Sicily NX 1 1 Palermo 2 2 new", "1"},
       {"GEOADD Sicily XX CH 1 1 new 2 2 newer", "1"},
       {"GEOADD Sicily NX XX 1 1 a", "(error) ERR syntax error"},
       {"GEOADD Sicily 1 1 a 2", "(error) ERR syntax error"},
       {"GEOADD Sicily 1 x a", "(error) ERR value is not a valid float"},
       {"GEOADD Sicily 1 86 a", "(error) ERR invalid longitude,latitude pair 1.000000,86.000000"},
       {"GEOPOS none a", "[(nil array)]"}});
  run.protocol = resp::Protocol::kResp3;
  EXPECT_EQ(run.raw({"GEOPOS", "Sicily", "Palermo"}),
            "*1\r\n*2\r\n,13.36138933897018433\r\n,38.11555639549629859\r\n");
}

TEST_P(GeoCommands, MeasureDistances) {
  expect_replies(run, {{"GEODIST Sicily Palermo Catania", "\"166274.1516\""},
                       {"GEODIST Sicily Palermo Catania KM", "\"166.2742\""},
                       {"GEODIST Sicily Palermo Catania mi", "\"103.3182\""},
                       {"GEODIST Sicily Palermo Catania ft", "\"545518.8700\""},
                       {"GEODIST Sicily Palermo Palermo", "\"0.0000\""},
                       {"GEODIST Sicily Palermo none", "(nil)"},
                       {"GEODIST Sicily Palermo Catania x",
                        "(error) ERR unsupported unit provided. please use M, KM, FT, MI"},
                       {"GEODIST Sicily a b m x", "(error) ERR syntax error"}});
}

TEST_P(GeoCommands, SearchCirclesAndBoxes) {
  expect_replies(
      run,
      {{"GEOSEARCH Sicily FROMLONLAT 15 37 BYRADIUS 200 km ASC", "[\"Catania\", \"Palermo\"]"},
       {"GEOSEARCH Sicily FROMLONLAT 15 37 BYBOX 400 400 km ASC WITHDIST",
        "[[\"Catania\", \"56.4413\"], [\"Palermo\", \"190.4424\"], [\"edge2\", \"279.7403\"], "
        "[\"edge1\", \"279.7405\"]]"},
       {"GEOSEARCH Sicily FROMMEMBER Palermo BYRADIUS 100 km DESC WITHHASH WITHCOORD",
        "[[\"edge1\", 3479273021651468, [\"12.7584877610206604\", \"38.78813451624225195\"]], "
        "[\"Palermo\", 3479099956230698, [\"13.36138933897018433\", \"38.11555639549629859\"]]]"},
       {"GEOSEARCH Sicily FROMLONLAT 15 37 BYRADIUS 200 km COUNT 1", "[\"Catania\"]"},
       {"GEOSEARCH Sicily FROMLONLAT 15 37 BYRADIUS 200 km COUNT 1 DESC", "[\"Palermo\"]"},
       {"GEOSEARCH none FROMMEMBER a BYRADIUS 1 m", "[]"},
       {"GEORADIUS Sicily 15 37 200 km WITHDIST ASC",
        "[[\"Catania\", \"56.4413\"], [\"Palermo\", \"190.4424\"]]"},
       {"GEORADIUS_RO Sicily 15 37 100 km", "[\"Catania\"]"},
       {"GEORADIUSBYMEMBER Sicily edge1 100 km ASC", "[\"edge1\", \"Palermo\"]"},
       {"GEORADIUSBYMEMBER_RO Sicily edge2 100 km", "[\"edge2\"]"}});
}

TEST_P(GeoCommands, StoreWhatTheyFind) {
  expect_replies(run,
                 {{"GEOSEARCHSTORE near Sicily FROMLONLAT 15 37 BYRADIUS 200 km", "2"},
                  {"ZSCORE near Palermo", "\"3479099956230698\""},
                  {"GEOSEARCHSTORE near Sicily FROMLONLAT 15 37 BYBOX 400 400 km STOREDIST", "4"},
                  {"ZSCORE near Catania", "\"56.4412578701582\""},
                  {"ZSCORE near Palermo", "\"190.44242984775784\""},
                  {"GEORADIUS Sicily 15 37 200 km COUNT 1 STORE near", "1"},
                  {"ZRANGE near 0 -1", "[\"Catania\"]"},
                  {"GEORADIUSBYMEMBER Sicily Palermo 1 m STOREDIST near", "1"},
                  {"ZRANGE near 0 -1 WITHSCORES", "[\"Palermo\", \"0\"]"},
                  {"GEORADIUS none 15 37 200 km STORE near", "0"},
                  {"EXISTS near", "0"}});
}

TEST_P(GeoCommands, OnlyWriteIfTheyStore) {
  const auto row = [](std::string_view line) {
    const Words call = words(line);
    return test_table().find(std::vector<std::string_view>(call.begin(), call.end()))->name;
  };
  EXPECT_EQ(row("GEORADIUS Sicily 15 37 200 km"), "georadius_ro");
  EXPECT_EQ(row("GEORADIUS Sicily 15 37 200 km STORE near"), "georadius");
  EXPECT_EQ(row("GEORADIUSBYMEMBER Sicily Palermo 200 km ASC"), "georadiusbymember_ro");
  EXPECT_EQ(row("GEORADIUSBYMEMBER Sicily Palermo 200 km STOREDIST near"), "georadiusbymember");
  EXPECT_EQ(run("GEORADIUS Sicily 15 37"),
            "(error) ERR wrong number of arguments for 'georadius' command");
}

TEST_P(GeoCommands, RefuseIncompleteSearches) {
  expect_replies(
      run,
      {{"GEOSEARCH Sicily BYRADIUS 1 m ASC WITHDIST WITHHASH",
        "(error) ERR exactly one of FROMMEMBER or FROMLONLAT can be specified for GEOSEARCH"},
       {"GEOSEARCH Sicily FROMLONLAT 1 1 ASC WITHDIST",
        "(error) ERR exactly one of BYRADIUS and BYBOX can be specified for GEOSEARCH"},
       {"GEOSEARCH Sicily FROMMEMBER a BYRADIUS 1 m",
        "(error) ERR could not decode requested zset member"},
       {"GEOSEARCH Sicily FROMLONLAT 1 1 BYRADIUS x m", "(error) ERR need numeric radius"},
       {"GEOSEARCH Sicily FROMLONLAT 1 1 BYRADIUS -1 m", "(error) ERR radius cannot be negative"},
       {"GEOSEARCH Sicily FROMLONLAT 1 1 BYBOX 1 -1 m",
        "(error) ERR height or width cannot be negative"},
       {"GEOSEARCH Sicily FROMLONLAT 1 1 BYRADIUS 1 m COUNT 0", "(error) ERR COUNT must be > 0"},
       {"GEOSEARCH Sicily FROMLONLAT 1 1 BYRADIUS 1 m ANY",
        "(error) ERR the ANY argument requires COUNT argument"},
       {"GEOSEARCH Sicily FROMLONLAT 1 1 BYRADIUS 1 m STOREDIST", "(error) ERR syntax error"},
       {"GEORADIUS Sicily 1 1 1 m STORE a WITHDIST",
        "(error) ERR STORE option in GEORADIUS is not compatible with WITHDIST, WITHHASH and "
        "WITHCOORD options"},
       {"GEORADIUS_RO Sicily 1 1 1 m STORE a", "(error) ERR syntax error"}});
}

GeoPosition random_position(std::mt19937_64& random) {
  std::uniform_real_distribution<double> longitude(-kLongitudeMax, kLongitudeMax);
  std::uniform_real_distribution<double> latitude(-kLatitudeMax, kLatitudeMax);
  return {longitude(random), latitude(random)};
}

TEST(Geohash, IsCloseToItsPosition) {
  std::mt19937_64 random(1);
  for (int i = 0; i < 1000; ++i) {
    const GeoPosition position = random_position(random);
    EXPECT_LT(distance_between(position, position_of(geo_score(position))), 1);
  }
}

TEST(SearchArea, IsCoveredByItsCells) {
  std::mt19937_64 random(1);
  for (int i = 0; i < 2000; ++i) {
    SearchArea area{.center = random_position(random), .is_box = i % 2 == 0};
    // Redis, and so we, may miss members close to the poles and beyond the edges of the map.
    area.center.latitude *= 0.7;
    area.center.longitude *= 0.7;
    area.radius = area.width = area.height = std::pow(10, static_cast<double>(i % 60) / 10);
    const std::vector<GeoCell> cells = area.cells();
    for (int j = 0; j < 50; ++j) {
      const double degrees = area.radius / 1e5;
      std::uniform_real_distribution<double> near(-degrees, degrees);
      const GeoPosition position{area.center.longitude + near(random),
                                 area.center.latitude + near(random)};
      if (!is_on_map(position) || !AreaFilter(area).contains(position)) continue;
      const double score = geo_score(position);
      EXPECT_TRUE(std::ranges::any_of(cells, [score](const GeoCell& cell) {
        return cell.first_score() <= score && score < cell.end_score();
      })) << area.radius;
    }
  }
}

// The places lie on a grid, so many are equally far away or in the same position.
TEST_P(GeoCommands, FindTheNearestInTheOrderOfAWholeSearch) {
  std::mt19937_64 random(1);
  for (int round = 0; round < 30; ++round) {
    const GeoPosition center = round % 3 == 0 ? GeoPosition{180, 84} : random_position(random);
    const double spacing = std::pow(10, 1 - round % 7);
    const auto moved = [&](double degrees) {
      return degrees + spacing * (static_cast<double>(random() % 11) - 5);
    };
    std::string add = "GEOADD grid";
    for (int i = 0; i < 150; ++i) {
      const double longitude = std::remainder(moved(center.longitude), 360);
      add +=
          fmt::format(" {} {} p{}", longitude, std::clamp(moved(center.latitude), -85.0, 85.0), i);
    }
    run(add);
    const std::string search =
        fmt::format("GEOSEARCH grid FROMMEMBER p0 BYRADIUS {} km ASC", 900 * spacing);
    const auto names_of = [](const std::string& reply) {
      std::vector<int> names;
      for (size_t at = reply.find('p'); at != std::string::npos; at = reply.find('p', at + 1)) {
        names.push_back(std::atoi(&reply[at + 1]));
      }
      return names;
    };
    std::vector<int> exact = names_of(run(search + " WITHDIST"));
    ASSERT_FALSE(exact.empty());
    for (const size_t count : {200U, 30U, 7U, 1U}) {
      exact.resize(std::min(exact.size(), count));
      ASSERT_EQ(names_of(run(fmt::format("{} COUNT {}", search, count))), exact) << round;
    }
  }
}

TEST(DistanceLimit, DecidesLikeTheExactDistance) {
  std::mt19937_64 random(1);
  for (int i = 0; i < 20'000; ++i) {
    const GeoPosition a = random_position(random);
    const GeoPosition far = random_position(random);
    const double share = std::pow(10, -(i % 10));
    const GeoPosition b{i % 7 == 0 ? a.longitude : std::lerp(a.longitude, far.longitude, share),
                        std::lerp(a.latitude, far.latitude, share)};
    const double exact = distance_between(a, b);
    if (exact < kEarthRadius) {
      ASSERT_NEAR(estimated_distance(a, b), exact, exact * kEstimateMargin / 100);
    }
    for (const double factor : {0.5, 1 - 1e-8, 1 - 1e-15, 1.0, 1 + 1e-8, 2.0}) {
      ASSERT_EQ(DistanceLimit(exact * factor).allows(a, b), exact <= exact * factor);
    }
    ASSERT_TRUE(Surroundings(a, exact).may_contain(b));
  }
}

// The expected results were computed with 113 bits. The C library misses some of them.
TEST(Trigonometry, GivesTheNearestNumbers) {
  EXPECT_EQ(sine(0), 0);
  EXPECT_EQ(cosine(0), 1);
  EXPECT_EQ(arcsine(0), 0);
  EXPECT_EQ(arcsine(1), M_PI / 2);
  EXPECT_EQ(arcsine(0x1.3fde6578931e8p-3), 0x1.412f073ab5057p-3);
  EXPECT_EQ(arcsine(0x1.df83fb54e1d1ep-2), 0x1.f3092a0a778f5p-2);
  EXPECT_EQ(cosine(0x1.63998358cbd66p+1), -0x1.de8ce509cb2adp-1);
  EXPECT_EQ(cosine(0x1.69af3f8262b72p+1), -0x1.e6a8e1b6657efp-1);
  EXPECT_EQ(sine(0x1.6da0a55000ccep+1), 0x1.2007d8e319d19p-2);
  EXPECT_EQ(sine(0x1.74cec133f861ep+1), 0x1.d0f8305529cdfp-3);
}

TEST(Trigonometry, GivesTheSameResultsInPairs) {
  std::mt19937_64 random(1);
  std::uniform_real_distribution<double> angles(-10, 10);
  for (int i = 0; i < 10'000; ++i) {
    const double a = angles(random);
    const double b = std::ldexp(angles(random), -(i % 60));
    ASSERT_EQ(sines(a, b), std::pair(sine(a), sine(b)));
    ASSERT_EQ(cosines(b, a), std::pair(cosine(b), cosine(a)));
  }
}

TEST(Trigonometry, AgreesWithTheLibrary) {
  std::mt19937_64 random(1);
  std::uniform_real_distribution<double> angles(-10, 10);
  std::uniform_real_distribution<double> sines(0, 1);
  for (int i = 0; i < 10'000; ++i) {
    const double angle = angles(random);
    const double number = sines(random);
    EXPECT_DOUBLE_EQ(sine(angle), std::sin(angle));
    EXPECT_DOUBLE_EQ(cosine(angle), std::cos(angle));
    EXPECT_DOUBLE_EQ(arcsine(number), std::asin(number));
  }
}

}  // namespace
}  // namespace kvorum::command::testing

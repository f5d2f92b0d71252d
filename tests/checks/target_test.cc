#include "checks/target.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <algorithm>

#include "checks/grpc_health.h"
#include "client/check_address.h"

namespace kvorum::checks {
namespace {

using client::Check;
using client::CheckAddress;

TEST(CheckAddress, KnowsWhichHostsMeanTheCheckingMachine) {
  for (const char* target : {":1", "http://:1/a", "[127.0.0.2]:1", "http://u:p@LOCALHOST./x",
                             "[::]:1/service", "::1:80", "0.0.0.0:1", "[::ffff:127.0.0.1]:1"}) {
    EXPECT_TRUE(CheckAddress::of(target).is_local()) << target;
  }
  for (const char* target : {"localhost.example:1", "http://localhost@db/localhost", "[::2]:1",
                             "127.example:1", "192.0.2.1:1/a://localhost"}) {
    EXPECT_FALSE(CheckAddress::of(target).is_local()) << target;
  }
}

TEST(CheckAddress, ReplacesOnlyTheHost) {
  CheckAddress address = CheckAddress::of("https://localhost:pw@[localhost]:1/localhost?a b");
  address.host = "2001:db8::1";
  EXPECT_EQ(address.text(), "https://localhost:pw@[2001:db8::1]:1/localhost?a b");
}

TEST(Target, TakesZonesAndNamesOfPorts) {
  const auto url_of = [](const char* address) {
    const auto target = Target::of({.kind = Check::Kind::kTcp, .target = address}, {});
    return target ? target->url : "invalid";
  };
  EXPECT_EQ(url_of("[fe80::1%eth0]:81"), "http://[fe80::1%25eth0]:81/");
  EXPECT_EQ(url_of("db:no-such-port"), "invalid");
  if (access("/etc/services", R_OK) == 0) {
    EXPECT_EQ(url_of("db:ssh"), "http://db:22/");
  }
}

TEST(Target, SendsCookiesOnlyToTheFirstHostAndBelow) {
  const Check check{
      .kind = Check::Kind::kHttp, .target = "http://shop.example/", .headers = {{"Cookie", "a"}}};
  const Target first = *Target::of(check, {});
  const auto sends = [&](const char* location) {
    return std::ranges::count(first.redirected(302, location, first)->headers, "Cookie: a") == 1;
  };
  EXPECT_TRUE(sends("https://www.SHOP.example:8443"));
  EXPECT_FALSE(sends("http://myshop.example"));
  EXPECT_FALSE(sends("http://example"));
  EXPECT_FALSE(sends("http://shop.example@other.example"));
}

TEST(GrpcHealth, PassesOnlyAWholeMessageThatSaysServing) {
  const std::string serving("\0\0\0\0\5\x12\1a\x08\1", 10);
  EXPECT_TRUE(judge_grpc_health(0, serving));
  EXPECT_FALSE(judge_grpc_health(14, serving));
  EXPECT_FALSE(judge_grpc_health(std::nullopt, serving));
  for (size_t size = 0; size < serving.size(); ++size) {
    EXPECT_FALSE(judge_grpc_health(0, serving.substr(0, size)));
  }
  EXPECT_FALSE(judge_grpc_health(0, std::string("\0\0\0\0\2\x08\x81", 7)));
  EXPECT_FALSE(judge_grpc_health(0, std::string("\0\0\0\0\2\x08\x7f", 7)));
}

}  // namespace
}  // namespace kvorum::checks

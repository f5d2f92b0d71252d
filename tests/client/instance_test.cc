#include "client/instance.h"

#include <gtest/gtest.h>

#include <random>
#include <set>

#include "client/change.h"
#include "resp/quoting.h"

namespace kvorum::client {
namespace {

std::string outcome_of_value(std::string_view value) {
  const Result<Endpoint> endpoint = parse_endpoint(value);
  return endpoint ? endpoint->text() : "skipped";
}

TEST(Instance, IsWrittenInManyWays) {
  const std::pair<std::string, std::string> cases[] = {
      {"\xef\xbb\xbf 10.0.0.1:80 \r\n\n", "10.0.0.1:80"},
      {"10.0.0.1", "10.0.0.1"},
      {"::1", "::1"},
      {"[::1]", "::1"},
      {"db:5432", "db:5432"},
      {"db.example.com.", "db.example.com."},
      {"HTTPS://user:p@ss@Host.example/a:b?c", "Host.example:443"},
      {"grpc://[2001:db8::1]:9/x", "[2001:db8::1]:9"},
      {"10.0.0.1:80/health", "10.0.0.1:80"},
      {R"("10.0.0.1:80")", "10.0.0.1:80"},
      {R"({"Host":"10.0.0.1","Port":"80","meta":{"host":"x"}})", "10.0.0.1:80"},
      {R"({"Op":0,"Addr":"10.0.0.1:80"})", "10.0.0.1:80"},
      {"up", "skipped"},
      {":80", "skipped"},
      {"10.0.0.256:80", "skipped"},
      {"10.0.0.1:65536", "skipped"},
      {"a b:80", "skipped"},
      {R"({"port":80})", "skipped"},
      {R"({"host":"a.b","port":-1})", "skipped"},
      {R"({"a":)" + std::string(8000, '[') + std::string(8000, ']') + "}", "skipped"},
      {std::string(kInstanceBytesMax, ' ') + "10.0.0.1:80", "skipped"}};
  for (const auto& [value, outcome] : cases) EXPECT_EQ(outcome_of_value(value), outcome) << value;
}

TEST(Instance, IsTheSameInEachNotation) {
  std::mt19937 random(1);
  for (int i = 0; i < 1000; ++i) {
    const Endpoint hosts[] = {
        {Endpoint::Kind::kIpv4, fmt::format("10.{}.0.{}", random() % 256, random() % 256)},
        {Endpoint::Kind::kIpv6, fmt::format("2001:db8::{:x}", random() % 65'536)},
        {Endpoint::Kind::kName, fmt::format("host-{}.example", random())}};
    Endpoint endpoint = hosts[random() % 3];
    endpoint.port = static_cast<uint16_t>(1 + random() % 65'535);
    EXPECT_EQ(parse_endpoint(endpoint.text()).value(), endpoint);
    EXPECT_EQ(outcome_of_value(fmt::format("http://{}/", endpoint.text())), endpoint.text());
    const std::string json =
        fmt::format(R"({{"host":"{}","port":{}}})", endpoint.host, endpoint.port);
    EXPECT_EQ(parse_endpoint(json).value(), endpoint);
    EXPECT_TRUE(is_plain_name(default_instance_name(endpoint)));
  }
}

TEST(Instance, OfAnyNameHasALabelOfItsOwn) {
  std::set<std::string> labels;
  for (int i = 0; i < 1000; ++i) {
    const std::string label = label_for(fmt::format("arn:aws:{}/{}", std::string(100, 'x'), i));
    EXPECT_TRUE(is_plain_name(label) && labels.insert(label).second) << label;
  }
}

TEST(Change, HasTheFieldOfItsEvent) {
  std::mt19937 random(1);
  for (int i = 0; i < 1000; ++i) {
    std::string field(random() % 6, '\0');
    for (char& byte : field) byte = static_cast<char>(random() % 2 == 0 ? random() : random() % 40);
    std::string message = "hset 1-0 ";
    resp::append_word(message, field);
    message += R"( "a" b)";
    const Change change = change_of_event(Event::parse("__watch__:k", message));
    EXPECT_EQ(change.item, Item("k", field));
    EXPECT_EQ(change.value, R"("a" b)");
  }
}

}  // namespace
}  // namespace kvorum::client

#include "net/ip_network.h"

#include <gtest/gtest.h>

#include "net/address.h"

namespace kvorum::net {
namespace {

bool network_has(std::string_view network, const std::string& ip) {
  return IpNetwork::parse(network).value().contains(resolve({ip, 0, {}}, true)->front().get());
}

TEST(IpNetwork, EndsWithItsPrefix) {
  EXPECT_FALSE(network_has("172.16.0.0/12", "172.15.255.255"));
  EXPECT_TRUE(network_has("172.16.0.0/12", "172.31.255.255"));
  EXPECT_FALSE(network_has("172.16.0.0/12", "172.32.0.0"));
  EXPECT_TRUE(network_has("fc00::/7", "fdff::1"));
  EXPECT_FALSE(network_has("fc00::/7", "fe00::"));
  EXPECT_TRUE(network_has("192.0.2.1", "192.0.2.1"));
  EXPECT_FALSE(network_has("::1", "::"));
}

TEST(IpNetwork, CountsMappedAddressesAsIpv4) {
  EXPECT_TRUE(network_has("10.0.0.0/8", "::ffff:10.1.2.3"));
  EXPECT_TRUE(network_has("::ffff:10.0.0.0/104", "10.1.2.3"));
  EXPECT_FALSE(network_has("::/0", "::ffff:10.1.2.3"));
  EXPECT_FALSE(network_has("0.0.0.0/0", "::1"));
}

TEST(IpNetwork, RefusesWhatIsNoNetwork) {
  for (const char* text : {"", "localhost", "10/8", "10.0.0.0/", "10.0.0.0/33", "10.0.0.0/-1",
                           "10.0.0.1/8", "::/129", "::1/64", "10.0.0.0/8/8"}) {
    EXPECT_FALSE(IpNetwork::parse(text)) << text;
  }
}

}  // namespace
}  // namespace kvorum::net

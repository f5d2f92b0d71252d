#include "checks/settings.h"

#include <netinet/in.h>
#include <openssl/err.h>
#include <openssl/x509_vfy.h>

#include <algorithm>
#include <memory>

#include "checks/prober.h"

namespace kvorum::checks {

namespace {

bool has_certificates(const std::string& path) {
  const std::unique_ptr<X509_STORE, void (*)(X509_STORE*)> store(X509_STORE_new(), X509_STORE_free);
  const bool loaded = store && X509_STORE_load_file(store.get(), path.c_str()) == 1;
  ERR_clear_error();
  return loaded;
}

// Linux connects to loopback instead of an unspecified address.
net::SocketAddress destination_of(const net::SocketAddress& address) {
  static const std::pair<net::IpNetwork, const char*> kUnspecified[] = {
      {*net::IpNetwork::parse("0.0.0.0"), "127.0.0.1"}, {*net::IpNetwork::parse("::"), "::1"}};
  for (const auto& [any, loopback] : kUnspecified) {
    if (!any.contains(address.get())) continue;
    const auto found = net::resolve({loopback, 0, {}}, true);
    return found ? found->front() : net::SocketAddress{};
  }
  return address;
}

}  // namespace

Result<Settings> Settings::from(const Config::Services& options) {
  Settings settings;
  for (const std::string& text : options.check_networks) {
    const Result<net::IpNetwork> network = net::IpNetwork::parse(text);
    if (!network) return fail("services.check_networks: {}", network.error().message);
    settings.networks.push_back(*network);
  }
  settings.ca_file = options.check_ca_file;
  if (!settings.ca_file.empty() && !has_certificates(settings.ca_file)) {
    return fail(
        "services.check_ca_file: cannot load '{}'; name a readable file of PEM certificates",
        settings.ca_file);
  }
  return Prober::prepare_library().map([&] { return std::move(settings); });
}

Result<Settings> Settings::unrestricted(std::string ca_file) {
  Settings settings;
  settings.networks = {*net::IpNetwork::parse("0.0.0.0/0"), *net::IpNetwork::parse("::/0")};
  if (!ca_file.empty() && !has_certificates(ca_file)) {
    return fail("cannot load '{}'; name a readable file of PEM certificates", ca_file);
  }
  settings.ca_file = std::move(ca_file);
  return Prober::prepare_library().map([&] { return std::move(settings); });
}

bool Settings::allows(const net::SocketAddress& address) const {
  const net::SocketAddress destination = destination_of(address);
  return std::ranges::any_of(
      networks, [&](const net::IpNetwork& each) { return each.contains(destination.get()); });
}

}  // namespace kvorum::checks

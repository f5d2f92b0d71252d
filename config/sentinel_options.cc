#include <algorithm>
#include <string>

#include "config/option_rows.h"

namespace kvorum::config {

namespace {

bool is_host_and_port(std::string_view address) {
  const size_t colon = address.rfind(':');
  if (colon == 0 || colon == std::string_view::npos) return false;
  const int64_t port = parse_integer(address.substr(colon + 1)).value_or(0);
  return port > 0 && port <= 65535;
}

bool is_address_pair(std::string_view pair) {
  const size_t equals = pair.find('=');
  return equals != std::string_view::npos && is_host_and_port(pair.substr(0, equals)) &&
         is_host_and_port(pair.substr(equals + 1));
}

}  // namespace

void add_sentinel(Rows& rows) {
  rows.push_back({"sentinel.port", "sentinel.port", "sentinel-port", kAtStart,
                  number(FIELD(sentinel.port), 0, 65535),
                  "Port on which this node answers like a Redis Sentinel, at the addresses of "
                  "server.bind. Clients usually expect 26379. 0 disables it."});
  const auto add = start_option_adder(rows);
  add("sentinel.master_name", text(FIELD(sentinel.master_name)),
      "Name under which Sentinel clients ask for the leader.");
  add("sentinel.password", secret(FIELD(sentinel.password)),
      "Password of the Sentinel port. If empty, this port needs no login, even if the "
      "data port does. It only shows the addresses and states of the members.");
  add("sentinel.tls", yes_no(FIELD(sentinel.tls)),
      "Whether the Sentinel port speaks only TLS, with the settings of tls.port.");
  add("sentinel.advertise", list(FIELD(sentinel.advertise)),
      "Addresses at which clients reach the members' Sentinel ports. Each entry is "
      "host:port=host:port, with a member's raft.advertise_client first and its "
      "Sentinel address second. If the list is empty or lacks a member, that member's "
      "two ports are assumed to be as far apart as this node's.");
}

void check_sentinel(const Config& config, std::vector<std::string>& errors) {
  const Config::Sentinel& sentinel = config.sentinel;
  if (sentinel.port == 0) return;
  const auto require = [&](bool fine, const char* sentence) {
    if (!fine) errors.emplace_back(sentence);
  };
  require(config.server.port != 0 || config.tls.port != 0,
          "sentinel.port needs a port to send clients to: set server.port or tls.port");
  require(sentinel.port != config.server.port && sentinel.port != config.tls.port,
          "sentinel.port must differ from server.port and tls.port");
  require(!sentinel.tls || config.tls.port != 0, "sentinel.tls needs tls.port");
  require(!sentinel.master_name.empty() &&
              sentinel.master_name.find_first_of(" \t\r\n,") == std::string::npos,
          "sentinel.master_name must be one word without commas");
  require(std::ranges::all_of(sentinel.advertise, is_address_pair),
          "each entry of sentinel.advertise must be host:port=host:port");
}

}  // namespace kvorum::config

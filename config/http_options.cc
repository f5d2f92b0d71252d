#include "config/option_rows.h"

namespace kvorum::config {

void add_http(Rows& rows) {
  rows.push_back(
      {"http.port", "http.port", "http-port", kAtStart, number(FIELD(http.port), 0, 65535),
       "Port for metrics, health probes, the dashboard and the HTTP API. 0 disables it."});
  const auto add = start_option_adder(rows);
  add("http.bind", list(FIELD(http.bind)),
      "Addresses of the HTTP port, in the format of server.bind.");
  add("http.hosts", list(FIELD(http.hosts)),
      "Host names under which clients may use the dashboard and the HTTP API. IP "
      "addresses and localhost always work, even if the list is empty.");
  add("http.tls", yes_no(FIELD(http.tls)),
      "Whether the HTTP port speaks only HTTPS, with tls.cert_file and tls.key_file.");
  add("http.auth_clients",
      choice(FIELD(http.auth_clients),
             {{"no", static_cast<int64_t>(ClientCertificates::kOff)},
              {"optional", static_cast<int64_t>(ClientCertificates::kOptional)},
              {"yes", static_cast<int64_t>(ClientCertificates::kRequired)}}),
      "Whether every HTTPS connection needs a certificate from tls.ca_file, also for metrics and "
      "probes: no, optional or yes. The routes for data need one anyway if all Redis clients "
      "do.");
  add("http.max_connections", number(FIELD(http.max_connections), 1, 100'000),
      "Maximum number of simultaneous HTTP connections. Beyond it, a new connection "
      "replaces an idle one.");
}

}  // namespace kvorum::config

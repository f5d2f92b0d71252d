#include "config/option_rows.h"

namespace kvorum::config {

void add_http(Rows& rows) {
  rows.push_back(
      {"http.port", "http.port", "http-port", kAtStart, number(FIELD(http.port), 0, 65535),
       "Port for metrics, health probes, the dashboard and the HTTP API. 0 disables it."});
  rows.push_back({"http.bind", "http.bind", "", kAtStart, list(FIELD(http.bind)),
                  "Addresses of the HTTP port, in the format of server.bind."});
  rows.push_back({"http.hosts", "http.hosts", "", kAtStart, list(FIELD(http.hosts)),
                  "Host names under which clients may use the dashboard and the HTTP API. IP "
                  "addresses and localhost always work, even if the list is empty."});
  rows.push_back({"http.tls", "http.tls", "", kAtStart, yes_no(FIELD(http.tls)),
                  "Whether the HTTP port speaks only HTTPS, with tls.cert_file and tls.key_file."});
  rows.push_back(
      {"http.auth_clients", "http.auth_clients", "", kAtStart,
       choice(FIELD(http.auth_clients),
              {{"no", static_cast<int64_t>(ClientCertificates::kOff)},
               {"optional", static_cast<int64_t>(ClientCertificates::kOptional)},
               {"yes", static_cast<int64_t>(ClientCertificates::kRequired)}}),
       "Whether every HTTPS connection needs a certificate from tls.ca_file, also for metrics and "
       "probes: no, optional or yes. The routes for data need one anyway if all Redis clients "
       "do."});
  rows.push_back({"http.max_connections", "http.max_connections", "", kAtStart,
                  number(FIELD(http.max_connections), 1, 100'000),
                  "Maximum number of simultaneous HTTP connections. Beyond it, a new connection "
                  "replaces an idle one."});
}

}  // namespace kvorum::config

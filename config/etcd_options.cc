#include "config/option_rows.h"

namespace kvorum::config {

void add_etcd(Rows& rows) {
  constexpr int64_t kYearSeconds = int64_t{365} * 86'400;
  rows.push_back({"etcd.port", "etcd.port", "etcd-port", kAtStart,
                  number(FIELD(etcd.port), 0, 65535),
                  "Port for etcd's API, usually 2379. 0 disables it."});
  const auto add = start_option_adder(rows);
  add("etcd.bind", list(FIELD(etcd.bind)),
      "Addresses of the etcd port, in the format of server.bind.");
  add("etcd.advertise_urls", list(FIELD(etcd.advertise_urls)),
      "URLs of this member's etcd port, which clients get from MemberList. If the list is empty, "
      "the URL follows from etcd.bind and from the address that the member announces.");
  add("etcd.tls", yes_no(FIELD(etcd.tls)),
      "Whether the etcd port speaks only TLS, with tls.cert_file and tls.key_file.");
  add("etcd.auth_clients",
      choice(FIELD(etcd.auth_clients),
             {{"no", static_cast<int64_t>(ClientCertificates::kOff)},
              {"optional", static_cast<int64_t>(ClientCertificates::kOptional)},
              {"yes", static_cast<int64_t>(ClientCertificates::kRequired)}}),
      "Whether every connection to the etcd port needs a certificate from tls.ca_file: no, "
      "optional or yes. Calls need one anyway if all Redis clients do.");
  add("etcd.max_connections", number(FIELD(etcd.max_connections), 1, 1'000'000),
      "Maximum number of simultaneous connections to the etcd port.");
  add("etcd.auto_compaction_s", number(FIELD(etcd.auto_compaction_s), 0, 10 * kYearSeconds),
      "Age in seconds after which old revisions are compacted. The lowest value among the members "
      "with etcd.port applies. With 0, this member leaves compaction to the clients.");
  add("etcd.progress_interval_ms", number(FIELD(etcd.progress_interval_ms), 100, 3'600'000),
      "Interval of the progress notifications for idle watches that ask for them.");
  add("etcd.database", number(FIELD(etcd.database), 0, 65535),
      "Number of the database in which this node shows etcd's keys to Redis clients, read-only. "
      "It must be server.databases or higher. With 0, Redis clients cannot see these keys.");
}

}  // namespace kvorum::config

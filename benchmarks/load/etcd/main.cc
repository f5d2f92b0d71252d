// etcd_load, the load generator of benchmarks/scenarios/etcd_api. It calls etcd's API on kvorum or
// on etcd, over gRPC or the JSON gateway, in one thread. It prints `begin` and `end` around what it
// measures, and then one line of JSON.
#include <CLI/CLI.hpp>
#include <exception>

#include "base/check.h"
#include "benchmarks/load/announce.h"
#include "benchmarks/load/etcd/leases.h"
#include "benchmarks/load/etcd/run.h"

namespace kvorum::benchmarks {
namespace {

void add_connection_options(CLI::App& app, ConnectionOptions& options) {
  app.add_option("--endpoint", options.endpoints, "<address>:<port>; may be repeated")->required();
  app.add_flag("--json", options.json, "uses the gateway over HTTP/1.1, and not gRPC");
  auto* key = app.add_option("--tls-key", options.tls.key_file);
  auto* authority = app.add_option("--tls-ca", options.tls.ca_file);
  app.add_option("--tls-cert", options.tls.cert_file, "uses TLS")->needs(key, authority);
}

void add_workload_options(CLI::App& app, WorkloadOptions& options) {
  app.add_option("--workload", options.name, "get, list and txn need an earlier fill")
      ->check(CLI::IsMember(workload_names()));
  app.add_option("--clients", options.clients)->check(CLI::Range(1, 10'000));
  app.add_option("--prefix", options.prefix, "of all keys");
  app.add_option("--keys", options.keys)->check(CLI::Range(1, 1'000'000'000));
  app.add_option("--value-bytes", options.value_bytes)
      ->check(CLI::Range(kKeyBytes, Data::kValueBytesMax));
  app.add_option("--first", options.first, "the number of the key at which a list begins");
  app.add_option("--limit", options.limit, "of a list");
  app.add_option("--seed", options.seed);
}

int run_etcd_load(int argc, char** argv) {
  CLI::App app("Calls etcd's API over many connections in one thread; prints JSON.");
  RunOptions options;
  add_connection_options(app, options.connections);
  add_workload_options(app, options.workload);
  app.add_option("--seconds", options.seconds)->check(CLI::PositiveNumber);
  app.add_option("--warm-up", options.warm_up_seconds, "seconds that are not counted");
  app.add_option("--requests", options.requests, "ends after so many, or else after --seconds");
  app.add_option("--rate", options.rate, "requests a second; 0: as fast as they are answered")
      ->check(CLI::NonNegativeNumber);
  app.add_option("--watchers", options.watchers, "with prev_kv, for put or txn after a fill")
      ->check(CLI::Range(0, 10'000));
  app.add_option("--compact-every", options.compaction_interval_s, "seconds")
      ->check(CLI::NonNegativeNumber);
  int64_t ttl_s = 0;
  app.add_option("--keep-alive", ttl_s, "keeps a lease with this TTL alive for each key")
      ->check(CLI::Range(2, 3600))
      ->excludes("--workload", "--json");
  CLI11_PARSE(app, argc, argv);
  const nlohmann::json result =
      ttl_s == 0 ? measure_workload(options) : measure_leases(options, ttl_s);
  announce(result.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace));
  return 0;
}

}  // namespace
}  // namespace kvorum::benchmarks

int main(int argc, char** argv) {
  try {
    return kvorum::benchmarks::run_etcd_load(argc, argv);
  } catch (const std::exception& error) {
    kvorum::die(error.what());
  }
}

// The load generator of benchmarks/watch: watchers and writers in one thread, on kvorum or on etcd.
// Prints `begin` and `end` around what it measures, then one line of JSON. With --idle it only
// watches: it prints `ready`, and ends when its standard input does. With --resume-on it is the
// generator of benchmarks/scenarios/resume: see watch_load_resume.h.
#include <fmt/format.h>
#include <sys/prctl.h>
#include <sys/resource.h>

#include <CLI/CLI.hpp>
#include <cstdio>
#include <map>
#include <optional>
#include <string>

#include "base/check.h"
#include "benchmarks/load/watch_load_resume.h"
#include "benchmarks/load/watch_load_run.h"

namespace kvorum::benchmarks {
namespace {

constexpr rlim_t kOtherFiles = 32;

struct Options {
  WatchLoadOptions load;
  ResumeOptions resume;
  bool idle = false;
};

std::optional<int> parse(int argc, char** argv, Options& options) {
  CLI::App app("Measures watches over many connections in one thread; prints JSON.");
  WatchLoadOptions& load = options.load;
  app.add_flag("--etcd", load.etcd, "the endpoint is etcd's; else kvorum's");
  app.add_flag("--idle", options.idle, "watches, writes nothing, until its input ends");
  app.add_option("--endpoint", load.target.endpoint, "<address>:<port>")->required();
  app.add_option("--watchers", load.target.watchers)->check(CLI::Range(1, 100'000));
  app.add_option("--writers", load.target.writers)->check(CLI::Range(1, 1'000));
  const std::map<std::string, Watched> watched = {
      {"keys", Watched::kKeys}, {"prefix", Watched::kPrefix}, {"prefixes", Watched::kPrefixes}};
  app.add_option("--watched", load.watched, "what each has of its own, or a common prefix")
      ->transform(CLI::CheckedTransformer(watched));
  app.add_option("--rate", load.rate, "writes a second; 0: as fast as they are delivered")
      ->check(CLI::NonNegativeNumber);
  app.add_option("--pipeline", load.pipeline, "without a rate: writes under way by writer")
      ->check(CLI::Range(1, 1'000));
  app.add_option("--value-bytes", load.value_bytes)->check(CLI::Range(sizeof(Stamp), 32'768UL));
  app.add_option("--seconds", load.seconds);
  app.add_option("--warm-up", load.warm_up_seconds, "seconds that are not counted");
  app.add_option("--seed", load.seed);
  app.add_option("--writers-endpoint", load.target.writers_endpoint, "default: --endpoint");
  ResumeOptions& resume = options.resume;
  app.add_option("--resume-on", resume.endpoint, "where the watchers go when --endpoint dies");
  app.add_option("--state-keys", resume.state_keys, "they resume with a prefix of so many keys")
      ->check(CLI::Range(0, 10'000));
  app.add_option("--away", resume.away_seconds, "seconds before they resume");
  app.add_option("--limit", resume.limit_seconds, "seconds after which a step is given up");
  CLI11_PARSE(app, argc, argv);
  return std::nullopt;
}

void allow_files(rlim_t count) {
  rlimit limit{};
  CHECK(::getrlimit(RLIMIT_NOFILE, &limit) == 0);
  if (limit.rlim_max < count) {
    die("needs {} open files, and may have {}: see `ulimit -Hn`", count, limit.rlim_max);
  }
  limit.rlim_cur = limit.rlim_max;
  CHECK(::setrlimit(RLIMIT_NOFILE, &limit) == 0);
}

int run(int argc, char** argv) {
  Options options;
  if (const auto code = parse(argc, argv, options)) return *code;
  allow_files(options.load.target.watchers + options.load.target.writers + kOtherFiles);
  CHECK(::prctl(PR_SET_TIMERSLACK, 1UL) == 0);  // a rate is kept by short waits
  if (!options.resume.endpoint.empty()) {
    fmt::print("{}\n", measure_resume(options.load, options.resume).dump());
    return 0;
  }
  WatchLoad load(options.load);
  load.subscribe();
  if (options.idle) {
    announce("ready");
    while (std::getchar() != EOF) {
    }
    return 0;
  }
  fmt::print("{}\n", load.measure().dump());
  return 0;
}

}  // namespace
}  // namespace kvorum::benchmarks

int main(int argc, char** argv) {
  return kvorum::benchmarks::run(argc, argv);
}

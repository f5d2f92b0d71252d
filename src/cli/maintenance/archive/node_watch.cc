#include "cli/maintenance/archive/node_watch.h"

#include <algorithm>
#include <map>
#include <utility>

#include "cli/subcommands.h"

namespace kvorum::maintenance::archive {
namespace {

constexpr cli::Millis kReportPeriod{250};
constexpr cli::Millis kReportPeriodAfterError{1000};
// Longer than an election.
constexpr cli::Millis kFreshFor{5000};
// More than the pauses between reports and between heartbeats.
constexpr cli::Millis kClearlyFresher{1000};

cli::Deadline freshness_of(const Sighting& node) {
  return node.fresh_at.value_or(cli::Deadline::min());
}

}  // namespace

bool Sighting::is_fresh() const {
  return !error && fresh_at && cli::now() - *fresh_at < kFreshFor;
}

std::string choose_cluster(const Sightings& nodes, const std::string& current) {
  std::map<std::string, size_t> fresh;
  std::string chosen = current;
  for (const Sighting& node : nodes) fresh[node.cluster] += node.is_fresh() ? 1U : 0U;
  for (const Sighting& node : nodes) {
    if (fresh[node.cluster] > fresh[chosen]) chosen = node.cluster;
  }
  return chosen;
}

std::optional<size_t> choose_node(const Sightings& nodes, const std::string& cluster,
                                  size_t current, const std::set<size_t>& excluded) {
  const auto is_usable = [&](size_t node) {
    return nodes[node].answers_for(cluster) && !excluded.contains(node);
  };
  std::optional<size_t> best;
  for (size_t node = 0; node < nodes.size(); ++node) {
    if (!is_usable(node)) continue;
    if (!best || freshness_of(nodes[node]) > freshness_of(nodes[*best])) best = node;
  }
  if (!best || !is_usable(current)) return best;
  const bool behind = freshness_of(nodes[current]) + kClearlyFresher < freshness_of(nodes[*best]);
  return behind ? *best : current;
}

std::optional<size_t> choose_base_node(const Sightings& nodes, const std::string& cluster,
                                       size_t attempt) {
  std::vector<size_t> usable;
  for (const bool leads : {false, true}) {
    for (size_t node = 0; node < nodes.size(); ++node) {
      const Sighting& seen = nodes[node];
      if (seen.answers_for(cluster) && seen.is_fresh() && seen.leads == leads) {
        usable.push_back(node);
      }
    }
  }
  if (usable.empty()) return std::nullopt;
  return usable[attempt % usable.size()];
}

NodeWatch::NodeWatch(std::vector<NodeLink> links, std::string name, const Progress& progress)
    : links_(std::move(links)), name_(std::move(name)) {
  publish(progress);
  for (size_t node = 0; node < links_.size(); ++node) {
    sightings_.emplace_back(std::make_shared<Sighting>());
  }
  for (size_t node = 0; node < links_.size(); ++node) {
    threads_.emplace_back([this, node](const std::stop_token& stop) { watch(node, stop); });
  }
}

Sightings NodeWatch::sightings() const {
  Sightings nodes;
  for (const Published<Sighting>& node : sightings_) nodes.push_back(*node.load());
  return nodes;
}

void NodeWatch::report_damage(const std::string& what) {
  damage_found_.store(SystemClock().wall_ms());
  cli::report("the archive is damaged: " + what);
}

void NodeWatch::watch(size_t node, const std::stop_token& stop) {
  Sighting seen;
  seen.tried = true;
  while (!stop.stop_requested()) {
    const cli::Deadline asked = cli::now();
    const client::Expected<NodeReport> report =
        links_[node].report(name_, progress(), damage_found_.load());
    if (report) {
      seen = {true, std::nullopt, report->cluster, report->leads, cli::now(), std::nullopt};
      seen.knows_archive = report->knows_archive;
      if (report->staleness) seen.fresh_at = asked - *report->staleness;
    } else {
      seen.error = report.error();
    }
    sightings_[node].store(std::make_shared<Sighting>(seen));
    const cli::Deadline next = asked + (report ? kReportPeriod : kReportPeriodAfterError);
    while (cli::now() < next && !stop.stop_requested()) {
      cli::wait_readable({}, std::min(next, cli::now() + kReportPeriod));
    }
  }
}

}  // namespace kvorum::maintenance::archive

// NodeWatch: tells every node how far the archive is, so that each keeps the log that would be
// needed after a fail-over, and learns which nodes are up to date. Each node has a thread, so one
// that hangs delays nothing. Its functions are for any thread.
#pragma once

#include <atomic>
#include <deque>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "base/published.h"
#include "cli/maintenance/archive/node_link.h"

namespace kvorum::maintenance::archive {

// The outcome of the last report to a node.
struct Sighting {
  bool tried = false;
  std::optional<client::Error> error;
  std::string cluster;
  bool leads = false;
  cli::Deadline answered_at{0};
  std::optional<cli::Deadline> fresh_at;  // it had everything that was committed then
  bool knows_archive = false;             // see NodeReport

  bool answers_for(const std::string& wanted) const { return !error && cluster == wanted; }
  bool is_fresh() const;
};
// In the order of --nodes.
using Sightings = std::vector<Sighting>;

// The cluster with the most nodes that are up to date; `current` unless another has more.
std::string choose_cluster(const Sightings& nodes, const std::string& current);
// The node to read the log from: `current`, unless another is clearly more up to date.
std::optional<size_t> choose_node(const Sightings& nodes, const std::string& cluster,
                                  size_t current, const std::set<size_t>& excluded);
// The node for this attempt at a base backup. Followers come first.
std::optional<size_t> choose_base_node(const Sightings& nodes, const std::string& cluster,
                                       size_t attempt);

class NodeWatch {
 public:
  NodeWatch(std::vector<NodeLink> links, std::string name, const Progress& progress);

  void publish(const Progress& progress) { progress_.store(std::make_shared<Progress>(progress)); }
  Progress progress() const { return *progress_.load(); }
  Sightings sightings() const;
  // Tells the operator: in the output, and in the metrics of the nodes.
  void report_damage(const std::string& what);

 private:
  void watch(size_t node, const std::stop_token& stop);

  std::vector<NodeLink> links_;
  const std::string name_;
  Published<Progress> progress_;
  std::atomic<UnixMillis> damage_found_{0};
  std::deque<Published<Sighting>> sightings_;
  std::vector<std::jthread> threads_;
};

}  // namespace kvorum::maintenance::archive

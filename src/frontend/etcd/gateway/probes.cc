#include "frontend/etcd/gateway/probes.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/split.h"
#include "frontend/etcd/gateway/json_response.h"
#include "frontend/etcd/maintenance.h"

namespace kvorum::etcd::gateway {

namespace {

enum class Check : uint8_t { kCorruption, kLocalRead, kLinearizableRead, kVoter };

struct NamedCheck {
  std::string_view probe;
  std::string_view name;
  Check check;
};

constexpr NamedCheck kNamedChecks[] = {
    {"/livez", "serializable_read", Check::kLocalRead},
    {"/readyz", "data_corruption", Check::kCorruption},
    {"/readyz", "serializable_read", Check::kLocalRead},
    {"/readyz", "linearizable_read", Check::kLinearizableRead},
    {"/readyz", "non_learner", Check::kVoter},
};

// A probe's path runs all of its checks, and "<probe>/<name>" runs one.
std::vector<NamedCheck> checks_at(std::string_view path) {
  std::vector<NamedCheck> checks;
  for (const NamedCheck& each : kNamedChecks) {
    if (path == each.probe || path == fmt::format("{}/{}", each.probe, each.name)) {
      checks.push_back(each);
    }
  }
  return checks;
}

class Probe final : public grpc::ExchangeHandler {
 public:
  // The views point into the exchange's headers.
  Probe(grpc::Exchange& exchange, const ProbedNode& node, std::string_view path,
        std::string_view query)
      : exchange_(exchange), node_(node), path_(path), parameters_(split(query, '&')) {}

  // A body is ignored.
  size_t measure_message(std::string_view input) override { return input.size(); }
  void on_message(std::string_view) override {}
  void on_input_end() override;

 private:
  using Then = std::function<void(std::string_view failure)>;

  bool has(std::string_view parameter) const {
    return std::ranges::find(parameters_, parameter) != parameters_.end();
  }
  void read(bool is_linearizable, Then then);
  void check_health();
  void report_health(std::string_view reason);
  void run_next_check();
  void note_result(std::string_view failure);

  grpc::Exchange& exchange_;
  const ProbedNode& node_;
  const std::string_view path_;
  const std::vector<std::string_view> parameters_;
  std::vector<NamedCheck> checks_;  // that have no result yet
  std::string report_;
  bool has_failed_ = false;
  QueryHandle query_;
};

void Probe::on_input_end() {
  if (path_ == "/version") {
    return exchange_.reply(
        {200, "application/json"},
        fmt::format(R"({{"etcdserver":"{0}","etcdcluster":"{0}","storage":"{0}"}})", kApiVersion));
  }
  if (path_ == "/health") return check_health();
  checks_ = checks_at(path_);
  std::erase_if(checks_, [this](const NamedCheck& each) {
    return path_ == each.probe && has(fmt::format("exclude={}", each.name));
  });
  run_next_check();
}

void Probe::read(bool is_linearizable, Then then) {
  if (is_linearizable && node_.backend.health().leader == 0) {
    return then(status_of(Fault::kNoLeader).message);
  }
  Link& link = is_linearizable ? *node_.linearizable_reads : *node_.local_reads;
  query_ = link.ask(kSummary, {}, [is_linearizable, then = std::move(then)](const Reply& reply) {
    // Local reads are the probes for liveness, and a restart would not end an import.
    const bool passes =
        reply || (!is_linearizable && fault_in(reply.error().message) == Fault::kImporting);
    then(passes ? std::string() : status_of(reply.error()).message);
  });
}

void Probe::check_health() {
  const Backend::Health health = node_.backend.health();
  const bool needs_leader = !has("serializable=true");
  if (health.lacks_space && !has("exclude=NOSPACE")) return report_health("ALARM NOSPACE");
  if (health.is_damaged && !has("exclude=CORRUPT")) return report_health("ALARM CORRUPT");
  if (needs_leader && health.leader == 0) return report_health("RAFT NO LEADER");
  read(needs_leader, [this](std::string_view failure) {
    report_health(failure.empty() ? "" : fmt::format("RANGE ERROR:{}", failure));
  });
}

void Probe::report_health(std::string_view reason) {
  exchange_.reply(
      {reason.empty() ? 200 : 503, "application/json"},
      fmt::format(R"({{"health":"{}","reason":{}}})", reason.empty(), quoted_json(reason)));
}

void Probe::run_next_check() {
  if (checks_.empty()) {
    if (has_failed_) return exchange_.reply({503}, report_);
    const bool is_verbose = std::ranges::any_of(
        parameters_, [](std::string_view each) { return take_until(each, '=') == "verbose"; });
    return exchange_.reply({200}, is_verbose ? report_ + "ok\n" : "ok\n");
  }
  const Check check = checks_.front().check;
  if (check == Check::kCorruption) {
    return note_result(node_.backend.health().is_damaged ? "alarm activated: CORRUPT" : "");
  }
  if (check == Check::kVoter) {
    return note_result(node_.backend.health().is_learner ? "not supported for learner" : "");
  }
  read(check == Check::kLinearizableRead,
       [this](std::string_view failure) { note_result(failure); });
}

void Probe::note_result(std::string_view failure) {
  const std::string_view name = checks_.front().name;
  checks_.erase(checks_.begin());
  has_failed_ |= !failure.empty();
  report_ += failure.empty() ? fmt::format("[+]{} ok\n", name)
                             : fmt::format("[-]{} failed: {}\n", name, failure);
  run_next_check();
}

}  // namespace

bool is_probe(std::string_view path) {
  return path == "/version" || path == "/health" || !checks_at(path).empty();
}

std::shared_ptr<grpc::ExchangeHandler> make_probe(grpc::Exchange& exchange, const ProbedNode& node,
                                                  std::string_view path, std::string_view query) {
  return std::make_shared<Probe>(exchange, node, path, query);
}

}  // namespace kvorum::etcd::gateway

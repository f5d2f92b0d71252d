#include "tests/sim/etcd/port.h"

#include <algorithm>
#include <deque>
#include <utility>

#include "resp/reply_parser.h"
#include "server/session/etcd_links.h"
#include "tests/sim/cluster/node_loops.h"
#include "tests/sim/etcd/tamper.h"
#include "tests/sim/simulation.h"

namespace kvorum::sim {

namespace {

constexpr std::chrono::milliseconds kEtcdProgressInterval{200};

}  // namespace

// Like etcd::SocketLink. Its queries leave after the step.
class SimEtcdPort::PipeLink final : public etcd::Link {
 public:
  PipeLink(SimEtcdPort& port, const server::PortPolicy& policy)
      : port_(port), policy_(policy), tamper_{port.world_, port.simulation_.mutation()} {
    port.links_.push_back(this);
  }
  ~PipeLink() override { std::erase(port_.links_, this); }

  void flush() {
    if (output_.empty()) return;
    if (!pipe_) {
      const auto reader = [&port = port_, inbox = inbox_](std::string_view bytes, bool closed) {
        inbox->parser.feed(bytes);
        inbox->is_closed = closed;
        port.wake();
      };
      pipe_ = port_.node_.loops()->connect(reader, &policy_);
    }
    pipe_->write(std::exchange(output_, {}));
  }

  void receive() {
    while (true) {
      auto next = inbox_->parser.next();
      if (!next) port_.world_.violated("etcd's port got no RESP: {}", next.error().message);
      if (!*next) break;
      on_reply(**next);
    }
    if (inbox_->is_closed) port_.world_.violated("n{} has closed a link of etcd", port_.node_.id());
  }

 private:
  struct Inbox {
    resp::ReplyParser parser{resp::ReplyLimits()};
    bool is_closed = false;
  };

  void send(const etcd::QueryHandle& query) override {
    const std::string_view command = tamper_.command_for(query->command);
    output_ += fmt::format("*2\r\n${}\r\n{}\r\n${}\r\n{}\r\n", command.size(), command,
                           query->argument.size(), query->argument);
    sent_.push_back(query);
  }

  void on_reply(resp::Value& value) {
    if (sent_.empty()) port_.world_.violated("etcd's port got a reply without a query");
    const etcd::QueryHandle query = sent_.front().lock();
    sent_.pop_front();
    if (!query) return;
    if (!value.is_error()) {
      tamper_.change_reply(query->command, value.text);
      return query->done(std::string_view(value.text));
    }
    port_.world_.trace("n{}: {} fails: {}", port_.node_.id(), query->command, value.text);
    const client::Error error = client::classify(value.text);
    if (tamper_.repeats(query->command, error)) return send(query);
    query->done(tl::unexpected(error));
  }

  SimEtcdPort& port_;
  const server::PortPolicy& policy_;
  const EtcdTamper tamper_;
  const std::shared_ptr<Inbox> inbox_ = std::make_shared<Inbox>();
  std::shared_ptr<Pipe> pipe_;
  std::string output_;
  std::deque<std::weak_ptr<etcd::Query>> sent_;
};

SimEtcdPort::SimEtcdPort(Simulation& simulation, Node& node, const RuntimeSettings& settings)
    : LoopStepper(simulation, node),
      settings_(settings),
      service_(loop_, *this, {.progress_interval = kEtcdProgressInterval}) {
  wake();
}

SimEtcdPort::~SimEtcdPort() {
  for (const auto& call : calls_) call->close();
}

std::shared_ptr<EtcdCall> SimEtcdPort::call(std::string_view method, const std::string& host,
                                            EtcdCall::Receiver receiver) {
  wake();
  return calls_.emplace_back(std::make_shared<EtcdCall>(*this, method, host, std::move(receiver)));
}

void SimEtcdPort::on_applied() {
  if (is_watching_ && std::exchange(woken_for_, revision()) != revision()) wake();
}

void SimEtcdPort::feed() {
  for (const auto& call : calls_) call->feed(service_);
  // A reply may lead to a new link.
  for (PipeLink* link : std::vector(links_)) link->receive();
}

void SimEtcdPort::pass_output() {
  for (PipeLink* link : links_) link->flush();
  const EtcdTamper tamper{world_, simulation_.mutation()};
  for (const auto& call : calls_) {
    call->pass_output(
        [&](std::string& message) { tamper.change_message(call->method(), message, revision()); });
  }
  std::erase_if(calls_, [](const auto& call) { return call->is_over(); });
}

std::unique_ptr<etcd::Link> SimEtcdPort::link_for(const etcd::Client&, Reads reads) {
  const bool is_local =
      reads == Reads::kLocal || simulation_.mutation() == Mutation::kEtcdReadLocally;
  return std::make_unique<PipeLink>(
      *this, is_local ? server::kLocalEtcdLink : server::kLinearizableEtcdLink);
}

std::unique_ptr<etcd::Link> SimEtcdPort::own_link() {
  return std::make_unique<PipeLink>(*this, server::kOwnEtcdLink);
}

int64_t SimEtcdPort::revision() const {
  return node_.state().etcd_revision.load();
}

uint64_t SimEtcdPort::access_version() const {
  return node_.state().shared_version.load() + settings_.version();
}

bool SimEtcdPort::is_ready() const {
  return !node_.state().joining();
}

bool SimEtcdPort::has_leader() const {
  return node_.state().leader_id.load() != 0;
}

etcd::Header SimEtcdPort::header(int64_t revision) const {
  return {1, node_.id().value(), revision, node_.state().term.load()};
}

etcd::Backend::Health SimEtcdPort::health() const {
  const replica::NodeState& state = node_.state();
  return {.leader = state.leader_id.load(),
          .commit_index = state.commit_index.load(),
          .applied_index = state.applied_index.load()};
}

std::optional<etcd::Announcement> SimEtcdPort::announcement() const {
  return etcd::Announcement{node_.id().value(), {fmt::format("http://n{}:3", node_.id())}};
}

}  // namespace kvorum::sim

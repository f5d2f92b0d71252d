#include "node/peers/first_start.h"

#include <algorithm>
#include <map>
#include <thread>
#include <utility>

#include "base/logger.h"
#include "base/published.h"
#include "net/address.h"
#include "node/folder/data_folder.h"
#include "node/peers/own_address.h"
#include "node/peers/questions.h"
#include "node/process.h"
#include "node/raft_settings.h"
#include "peer/network.h"
#include "replica/members/feature_levels.h"
#include "replica/members/founding.h"

namespace kvorum::server {

namespace {

using replica::Founding;

constexpr std::chrono::milliseconds kAskAgain{100};
constexpr std::chrono::seconds kPatienceForOne{10};
// Empty nodes need a few rounds to agree, which is not worth a warning.
constexpr std::chrono::seconds kAgreeing{3};
constexpr std::chrono::seconds kRemindEvery{30};

// The peer port of a node that has no cluster yet.
class EmptyPort final : public peer::Handler {
 public:
  explicit EmptyPort(const Founding::Empty& own) { publish(own); }

  void publish(const Founding::Empty& own) {
    own_.store(std::make_shared<const std::string>(encode(own)));
  }

  void outsider_request(std::vector<std::string> words,
                        std::function<void(bool ok, std::string text)> answer) override {
    if (words.size() == 1 && words[0] == "empty") return answer(true, *own_.load());
    answer(false, "ERR that node has an empty data folder, and is looking for its cluster");
  }
  void peer_note(peer::NoteSeverity, std::string text) override { log_info("{}", text); }
  // The handshake lets nothing but questions through.
  void peer_message(raft::NodeId, peer::Message) override {}
  void peer_linked(raft::NodeId) override {}
  void peer_refused_us(raft::NodeId, std::string) override {}
  void snapshot_stream(raft::NodeId, net::Socket, std::string) override {}
  std::string refusal_of(raft::NodeId) override { return {}; }

 private:
  Published<std::string> own_;
};

// A name that stands for several machines is asked at each of them: otherwise every one of them
// might reach only itself. A machine usually has addresses of both families, so one family counts.
std::vector<std::string> machines_behind(const std::string& listed) {
  const Result<net::Address> address = net::parse_address(listed);
  if (!address || address->is_unix()) return {listed};
  const auto resolved = net::resolve(*address, /*numeric=*/false);
  if (!resolved) return {listed};
  std::map<int, std::vector<std::string>> by_family;
  for (const net::SocketAddress& each : *resolved) by_family[each.family()].push_back(each.text());
  for (auto& [family, machines] : by_family) {
    std::ranges::sort(machines);
    if (machines.front() != machines.back()) return machines;
  }
  return {listed};
}

// A node with a list stays empty until the cluster has a leader: the operator may yet give that
// cluster up, and continue with a survivor.
Founding::Answer ask_whether_empty(const Asker& asker, const std::string& address, bool has_list) {
  Answered<std::string> text = asker.ask(address, {"empty"});
  if (text) {
    if (auto empty = replica::decode_empty(*text)) return {address, std::move(*empty)};
    return {address, Founding::Silent{fmt::format("{} gave a malformed answer", address)}};
  }
  using Kind = QuestionError::Kind;
  const Kind why = text.error().kind;
  if (why == Kind::kUnknownQuestion || (why == Kind::kNoLeader && !has_list)) {
    text = asker.ask(address, {"cluster"});
  }
  if (text) return {address, Founding::InCluster{*text}};
  return {address, Founding::Silent{text.error().message}};
}

class FirstStart {
 public:
  FirstStart(const Config& config, Certificates& certificates)
      : config_(config), certificates_(certificates), asker_(access_of(config), certificates) {}

  Status listen();
  Result<std::optional<std::string>> run(const GoOnWaiting& go_on);

 private:
  std::vector<Founding::Answer> ask_all() const;
  Status check_level(const std::vector<Founding::Answer>& answers) const;
  void tell_operator(const std::string& why, bool all_answer);

  const Config& config_;
  Certificates& certificates_;
  const std::vector<std::string> listed_ = listed_addresses(config_);
  const std::string list_text_ = fmt::format("{}", fmt::join(listed_, ", "));
  const Asker asker_;
  Founding founding_{random_u64() | 1, config_.raft.replica};
  EmptyPort port_{founding_.own()};
  std::unique_ptr<peer::Network> network_;
  std::string own_address_;
  const SystemClock clock_{};
  Monotonic last_silence_ = clock_.monotonic();
  Monotonic told_at_{0};
  std::string told_;
};

Status FirstStart::listen() {
  const peer::Identity identity{raft::NodeId(founding_.own().token), "", access_of(config_), "",
                                [this] { return certificates_.for_peers(); }};
  peer::NetworkOptions options;
  options.bind = config_.server.bind;
  options.port = peer_port_of(config_);
  auto network = peer::Network::open(identity, options, port_);
  if (!network) return tl::unexpected(network.error());
  network_ = std::move(*network);
  own_address_ = advertised_member(config_, identity.node, network_->port()).peer_address;
  network_->start();
  return ok();
}

std::vector<Founding::Answer> FirstStart::ask_all() const {
  std::vector<Founding::Answer> answers;
  for (const std::string& listed : listed_) {
    for (const std::string& address : machines_behind(listed)) {
      Founding::Answer answer = ask_whether_empty(asker_, address, listed_.size() > 1);
      // A node may be unable to reach itself at the address that the others use.
      const bool silent = std::holds_alternative<Founding::Silent>(answer.says);
      if (silent && address == own_address_ && listed_.size() > 1) answer.says = founding_.own();
      answers.push_back(std::move(answer));
    }
  }
  return answers;
}

Status FirstStart::check_level(const std::vector<Founding::Answer>& answers) const {
  const auto member = std::ranges::find_if(answers, [](const Founding::Answer& answer) {
    return std::holds_alternative<Founding::InCluster>(answer.says);
  });
  return replica::check_feature_level(asker_.ask_levels(member->address).cluster,
                                      fmt::format("the cluster at {}", member->address));
}

void FirstStart::tell_operator(const std::string& why, bool all_answer) {
  const Monotonic now = clock_.monotonic();
  if (!all_answer) last_silence_ = now;
  if (why.empty() || (all_answer && now - last_silence_ < kAgreeing)) return;
  if (why == told_ && now - told_at_ < kRemindEvery) return;
  told_ = why;
  told_at_ = now;
  if (listed_.size() == 1) return log_warning("joining at {}: {}; trying again", list_text_, why);
  log_warning(
      "this node's data folder is empty, so it waits until one of {} has a leader, or "
      "all of them have confirmed that they are empty: {}",
      list_text_, why);
  // The operator may start the next machine only after this start has returned.
  notify_service_manager("READY=1");
}

Result<std::optional<std::string>> FirstStart::run(const GoOnWaiting& go_on) {
  for (Monotonic last_answer = clock_.monotonic();; std::this_thread::sleep_for(kAskAgain)) {
    certificates_.reload_if_requested();
    certificates_.look(static_cast<int64_t>(clock_.wall_ms() / 1000));
    const std::vector<Founding::Answer> answers = ask_all();
    const Founding::Verdict verdict = founding_.end_round(answers);
    port_.publish(founding_.own());
    if (const auto* member = std::get_if<Founding::InCluster>(&verdict)) {
      if (Status s = check_level(answers); !s) return tl::unexpected(s.error());
      return member->cluster;
    }
    if (std::holds_alternative<Founding::Found>(verdict)) {
      log_info("founding a cluster, because all of {} are empty", list_text_);
      return std::nullopt;
    }
    const std::string& why = std::get<Founding::Wait>(verdict).why;
    const bool all_answer = !founding_.own().circle.empty();
    tell_operator(why, all_answer);
    if (all_answer || answers.size() > 1) {
      last_answer = clock_.monotonic();
      if (go_on && !go_on()) return fail("the node was closed before it had found its cluster");
    } else if (clock_.monotonic() - last_answer >= kPatienceForOne) {
      return fail("can't join the cluster at {}: {}", list_text_, why);
    }
  }
}

}  // namespace

Result<std::optional<std::string>> find_cluster(const Config& config, const GoOnWaiting& go_on) {
  if (access_of(config).closed()) {
    return fail("can't join the cluster at {}: {}. {}", config.raft.join, kWhyClosed, kHowToOpen);
  }
  if (config.raft.join.empty()) {
    return fail("a replica can't found a cluster: list the members in raft.join");
  }
  for (const std::string& listed : listed_addresses(config)) {
    const Result<net::Address> address = net::parse_address(listed);
    if (!address) return fail("raft.join: {}", address.error().message);
  }
  Certificates certificates;
  if (Status s = certificates.configure(config); !s) return tl::unexpected(s.error());
  FirstStart start(config, certificates);
  if (Status s = start.listen(); !s) return tl::unexpected(s.error());
  return start.run(go_on);
}

}  // namespace kvorum::server

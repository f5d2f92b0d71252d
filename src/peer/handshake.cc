#include "peer/handshake.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <set>
#include <sstream>
#include <utility>

#include "base/file_text.h"
#include "base/parse_number.h"
#include "base/split.h"
#include "peer/codec.h"

namespace kvorum::peer {

namespace {

constexpr std::string_view kMagic = "kvorum";
constexpr std::string_view kNoCluster = "-";
constexpr size_t kGreetingWords = 7;
constexpr std::string_view kChallenge = "PROVE";
constexpr std::string_view kProof = "prove";
constexpr size_t kQuotedMax = 64;

// In the order of Purpose.
constexpr std::array<std::string_view, 4> kPurposes{"link", "bulk", "snapshot", "ask"};

// Makes text from another node safe to show to an operator.
std::string printable(std::string_view text) {
  std::string result;
  for (const char c : text) result.push_back(c < ' ' || c > '~' ? '?' : c);
  return result;
}

std::string in_quotes(std::string_view text) {
  return fmt::format("'{}{}'", printable(text.substr(0, kQuotedMax)),
                     text.size() > kQuotedMax ? "..." : "");
}

Refusal refused(std::string why) {
  return {"REFUSED", std::move(why)};
}

// Checks that need no knowledge about the dialler.
std::optional<Refusal> judge_access(const Access& access, bool same_machine) {
  if (access.closed()) {
    return refused(
        "clients of this node need a password and it has no peer secret, so its peer port is "
        "closed: set the same raft.secret on all nodes");
  }
  if (access.secret.empty() && !access.admits_anonymous(same_machine)) {
    return refused(
        "this node has no peer secret, so in protected mode it only talks to nodes on its own "
        "machine: give all nodes the same secret, or turn protected mode off if the network is "
        "trusted");
  }
  return std::nullopt;
}

// A dialler proves meant_secret(). A member of 1.1 proves the secret with the byte order mark and
// the line end of its own file or variable.
std::set<std::string> provable_as(const std::string& secret) {
  if (secret.empty()) return {secret};
  std::set<std::string> texts;
  for (const std::string_view mark : {std::string_view(), kByteOrderMark}) {
    texts.insert(fmt::format("{}{}", mark, secret));
    for (const std::string_view end : {"", "\r", "\n", "\r\n"}) {
      texts.insert(fmt::format("{}{}{}", mark, meant_secret(secret), end));
    }
  }
  return texts;
}

Refusal no_secret_given(const Access& access) {
  if (access.is_provisional) {
    return refused("this node is starting, and needs the peer secret until it is ready: try again");
  }
  return refused(
      "wrong peer secret, because none was given: configure the same secret in raft.secret. If the "
      "members do not have that option, RAFT SECRET shows the secret that they have generated");
}

std::optional<Refusal> judge_node(const Greeting& greeting, const Identity& identity) {
  if (greeting.purpose == Purpose::kAsk) return std::nullopt;
  if (identity.cluster.empty()) {
    return refused("the node here has an empty data folder, and is looking for its cluster");
  }
  // Both sides log this, so it names the node that has to change.
  if (greeting.cluster != identity.cluster) {
    return refused(fmt::format(
        "node {0} belongs to cluster {1}, not to {2}: if it should replace member {3}, start node "
        "{0} with an empty data folder and --join; otherwise remove member {3} or correct its "
        "address. The members of {2} keep their data folders",
        identity.node, identity.cluster, in_quotes(greeting.cluster), greeting.to));
  }
  if (greeting.from == identity.node) {
    return refused(fmt::format(
        "this is node {} itself: the address leads back to its own node, or two nodes run on "
        "copies of one data folder; correct the address, or give one an empty folder and join",
        identity.node));
  }
  if (greeting.to != raft::kNoNode && greeting.to != identity.node) {
    return refused(fmt::format(
        "node {} is here, not node {}: another node uses this address now. If this lasts, remove "
        "the member that is gone, or correct its address",
        identity.node, greeting.to));
  }
  return std::nullopt;
}

// Everything both sides have said before the dialler gives its proof.
std::vector<std::string> said(const Greeting& greeting, std::string_view nonce) {
  std::vector<std::string> words = greeting.words();
  words.emplace_back(kChallenge);
  words.emplace_back(nonce);
  return words;
}

// The words covered by each proof.
std::vector<std::string> about_dialler() {
  return {"dialler"};
}
std::vector<std::string> about_acceptor(raft::NodeId node) {
  return {"acceptor", fmt::to_string(node.value())};
}
std::vector<std::string> about_removal(std::string_view why) {
  return {"removed", std::string(why)};
}
std::vector<std::string> about_question(std::vector<std::string> words) {
  words.emplace(words.begin(), "question");
  return words;
}
std::vector<std::string> about_answer(std::string_view ok, std::string_view text) {
  return {"answer", std::string(ok), std::string(text)};
}

std::string status_line(std::string_view text) {
  return fmt::format("+{}\r\n", text);
}

}  // namespace

const std::string_view kNotAPeer =
    "this is the port where kvorum nodes talk to each other: clients connect to server.port";

bool is_about_secret(std::string_view refusal) {
  return refusal.find("peer secret") != std::string_view::npos;
}

std::vector<std::string> Greeting::words() const {
  return {std::string(kMagic),
          fmt::to_string(version),
          std::string(kPurposes[static_cast<size_t>(purpose)]),
          cluster,
          fmt::to_string(from.value()),
          fmt::to_string(to.value()),
          nonce};
}

Result<Greeting> decode_greeting(const Frame& frame) {
  const auto& words = frame.words;
  if (frame.kind != Frame::Kind::kWords || words.front() != kMagic) return fail("{}", kNotAPeer);
  Greeting greeting;
  if (words.size() < 2 || !parse_number(words[1], greeting.version)) {
    return fail("the greeting has no protocol version");
  }
  // The rest may have another format in other versions.
  if (greeting.version != kProtocolVersion) return greeting;
  uint64_t from = 0;
  uint64_t to = 0;
  if (words.size() != kGreetingWords || !parse_number(words[4], from) ||
      !parse_number(words[5], to)) {
    return fail("not a greeting: kvorum <version> <purpose> <cluster> <from> <to> <nonce>");
  }
  const auto known = std::find(kPurposes.begin(), kPurposes.end(), words[2]);
  if (known == kPurposes.end())
    return fail("a greeting for link, bulk, snapshot or ask is expected");
  greeting.purpose = static_cast<Purpose>(known - kPurposes.begin());
  greeting.cluster = words[3];
  greeting.from = raft::NodeId(from);
  greeting.to = raft::NodeId(to);
  greeting.nonce = words[6];
  if ((greeting.purpose == Purpose::kAsk) != (greeting.from == raft::kNoNode)) {
    return fail("only a question can come from node 0");
  }
  return greeting;
}

// The dialler

DiallerHandshake::DiallerHandshake(const Identity& identity, Purpose purpose, raft::NodeId to,
                                   bool with_spare_secret)
    : secret_(
          meant_secret(with_spare_secret ? identity.access.spare_secret : identity.access.secret)),
      has_spare_secret_(!with_spare_secret && !identity.access.spare_secret.empty()),
      greeting_{kProtocolVersion, purpose, identity.cluster, identity.node, to, random_nonce()} {}

DiallerHandshake::DiallerHandshake(const std::string& secret)
    : DiallerHandshake({raft::kNoNode, std::string(kNoCluster), {secret}}, Purpose::kAsk,
                       raft::kNoNode) {}

std::string DiallerHandshake::greeting() const {
  return encode_command(greeting_.words());
}

HandshakeStep DiallerHandshake::take(const Frame& answer) {
  if (answer.kind != Frame::Kind::kStatus) return refusal_in(answer);
  if (welcomed_) return Refusal{"ERR", "it sent a second welcome"};
  return take_status(answer.words.front());
}

HandshakeStep DiallerHandshake::take_status(const std::string& text) {
  std::istringstream words(text);
  std::string first, magic, version, proof;
  uint64_t node = 0;
  words >> first >> magic;
  if (!proof_ && first == kChallenge) {
    const std::string& nonce = magic;
    proof_.emplace(secret_, said(greeting_, nonce));
    return encode_command({std::string(kProof), proof_->of(about_dialler())});
  }
  words >> version >> node >> proof;
  if (first != "OK" || magic != kMagic || version != fmt::to_string(greeting_.version) ||
      (greeting_.to != raft::kNoNode && greeting_.to.value() != node)) {
    return Refusal{"ERR", fmt::format("it answered {}, which is not the answer of a kvorum node",
                                      in_quotes(text))};
  }
  if (!proof_ || !proof_->holds(proof, about_acceptor(raft::NodeId(node)))) {
    return Refusal{
        "ERR",
        "it does not know the peer secret, so it is not a member of this cluster: correct "
        "the address, or remove the member that is gone"};
  }
  welcomed_ = true;
  return Welcome{};
}

Refusal DiallerHandshake::refusal_in(const Frame& answer) {
  const std::string_view text = answer.words.front();
  // The client port does not know the greeting.
  if (answer.kind != Frame::Kind::kError || text.starts_with("ERR unknown command")) {
    return {"ERR",
            "this is not the peer port of a kvorum node: use its peer port, by default its client "
            "port + 1000"};
  }
  std::string_view why = text;
  const std::string_view code = take_until(why, ' ');
  if (code == "REMOVED") {
    std::string_view sentence = why;
    const std::string_view proof = take_until(sentence, ' ');
    if (proof_ && proof_->holds(proof, about_removal(sentence))) {
      return {"REMOVED", printable(sentence)};
    }
  }
  needs_spare_secret_ = has_spare_secret_ && proof_ && !welcomed_ && is_about_secret(why);
  return {code == "REFUSED" ? "REFUSED" : "ERR", printable(why)};
}

std::string DiallerHandshake::question(const std::vector<std::string>& words) const {
  std::vector<std::string> proven = words;
  proven.insert(proven.begin(), proof_->of(about_question(words)));
  return encode_command(proven);
}

Result<std::string> DiallerHandshake::answer_in(const Frame& frame) const {
  const std::vector<std::string>& words = frame.words;
  // An error line only means that the connection ended, because anyone could have sent it.
  if (frame.kind == Frame::Kind::kError) return fail("there is no answer: {}", words.front());
  if (!proof_ || frame.kind != Frame::Kind::kWords || words.size() != 3 ||
      !proof_->holds(words[2], about_answer(words[0], words[1]))) {
    return fail("the answer is not from a member of this cluster");
  }
  if (words[0] != "1") return fail("{}", words[1]);
  return words[1];
}

// The acceptor

HandshakeStep AcceptorHandshake::take(const Frame& frame, const AcceptorContext& context) {
  return proof_ ? proven(frame, context) : greeted(frame, context);
}

HandshakeStep AcceptorHandshake::greeted(const Frame& frame, const AcceptorContext& context) {
  const Access& access = context.identity.access;
  auto greeting = decode_greeting(frame);
  if (!greeting) return Refusal{"ERR", greeting.error().message};
  greeting_ = std::move(*greeting);
  if (greeting_.version != kProtocolVersion) {
    return refused(fmt::format(
        "this node speaks version {} of the peer protocol, not {}: run versions of kvorum that "
        "share one",
        kProtocolVersion, greeting_.version));
  }
  // Protected mode does not apply to a dialler that goes on to prove the spare secret.
  const bool may_use_spare = !access.spare_secret.empty();
  if (auto refusal = judge_access(access, context.same_machine || may_use_spare)) {
    return std::move(*refusal);
  }
  const std::string nonce = random_nonce();
  for (const std::string& secret :
       provable_as(may_use_spare ? access.spare_secret : access.secret)) {
    candidates_.emplace_back(secret, said(greeting_, nonce));
  }
  anonymous_.emplace("", said(greeting_, nonce));
  proof_.emplace(candidates_.front());
  return status_line(fmt::format("{} {}", kChallenge, nonce));
}

HandshakeStep AcceptorHandshake::proven(const Frame& frame, const AcceptorContext& context) {
  if (frame.kind != Frame::Kind::kWords || frame.words.size() != 2 || frame.words[0] != kProof) {
    return Refusal{"ERR", "a proof of the peer secret is expected: prove <proof>"};
  }
  const auto holds = [&](const Proof& each) { return each.holds(frame.words[1], about_dialler()); };
  const Access& access = context.identity.access;
  is_anonymous_ = holds(*anonymous_);
  if (is_anonymous_) {
    if (!access.secret.empty()) return no_secret_given(access);
    if (auto refusal = judge_access(access, context.same_machine)) return std::move(*refusal);
    proof_.emplace(*anonymous_);
  } else {
    const auto used = std::ranges::find_if(candidates_, holds);
    if (used == candidates_.end()) {
      return refused("wrong peer secret: configure the same secret on all nodes");
    }
    proof_.emplace(*used);
  }
  knows_secret_ = true;
  if (auto refusal = judge_node(greeting_, context.identity)) return std::move(*refusal);
  return Welcome{};
}

bool AcceptorHandshake::wants_member_of_other_cluster(const Identity& identity) const {
  return greeting_.purpose != Purpose::kAsk && greeting_.cluster != identity.cluster &&
         greeting_.to != raft::kNoNode;
}

std::string AcceptorHandshake::welcome(raft::NodeId node) const {
  return status_line(fmt::format("OK {} {} {} {}", kMagic, kProtocolVersion, node,
                                 proof_->of(about_acceptor(node))));
}

std::string AcceptorHandshake::refusal(const Refusal& refusal) const {
  const std::string why = one_line(refusal.why);
  const bool proves = knows_secret_ && refusal.code == "REMOVED";
  return encode_error(proves ? fmt::format("REMOVED {} {}", proof_->of(about_removal(why)), why)
                             : fmt::format("{} {}", refusal.code, why));
}

bool AcceptorHandshake::check_question(std::vector<std::string>& words) const {
  const std::string proof = std::move(words.front());
  words.erase(words.begin());
  return !words.empty() && proof_->holds(proof, about_question(words));
}

std::string AcceptorHandshake::answer(bool ok, const std::string& text) const {
  const std::string said = ok ? text : one_line(text);
  const std::string flag = ok ? "1" : "0";
  return encode_command({flag, said, proof_->of(about_answer(flag, said))});
}

}  // namespace kvorum::peer

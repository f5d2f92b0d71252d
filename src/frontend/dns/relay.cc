#include "frontend/dns/relay.h"

#include <algorithm>
#include <list>
#include <map>
#include <utility>

#include "frontend/dns/consul/consul_names.h"
#include "frontend/dns/consul/recursion.h"
#include "frontend/dns/consul/relayed_replies.h"
#include "frontend/dns/guard.h"
#include "frontend/dns/knot.h"
#include "frontend/dns/settings.h"
#include "frontend/dns/tcp_clients.h"
#include "net/datagram_socket.h"
#include "net/listener.h"

namespace kvorum::dns {

namespace {

constexpr std::chrono::milliseconds kRelayTickPeriod{100};
constexpr std::chrono::seconds kRelayWarningPeriod{60};
constexpr size_t kRelayedQueryBytesMax = 1500;
constexpr size_t kRelayOutputBytesMax = 1 << 20;

}  // namespace

class Relay::Parts : public std::enable_shared_from_this<Parts> {
 public:
  Parts(net::EventLoop& loop, Ask ask, Warn warn)
      : loop_(loop),
        ask_(std::move(ask)),
        warn_(std::move(warn)),
        tcp_(loop, kRelayOutputBytesMax,
             [this](const Request& request, uint64_t client, std::string& out) {
               return receive_tcp(request, client, out);
             }),
        timer_(loop, [this] { tick(); }) {}

  Status configure(const Options& options);
  Status listen(const net::Address& address);
  void close() { tcp_.close_all(); }

 private:
  struct Job {
    std::string query;
    net::ReturnPath path;
    net::DatagramSocket* socket = nullptr;  // null for TCP
    uint64_t tcp_client = 0;
    bool is_exempt = true;  // from the rate limit
    Monotonic deadline{0};  // for the owner's reply
    std::unique_ptr<Recursion> recursion{};
    std::optional<std::string> alias_reply{};  // whose last CNAME the recursion follows
  };

  // What a query is, before any records are looked for.
  struct Reading {
    uint16_t objection = 0;
    bool edns = false;
    Guard::Cookie cookie = Guard::Cookie::kNone;
    std::string options;  // for the reply
  };

  TcpClients::Progress receive_tcp(const Request& request, uint64_t client, std::string& out);
  void begin(Job job);
  void take_answer(uint64_t id, std::optional<std::string> reply);
  void recurse(uint64_t id, std::string query);
  void take_recursion(uint64_t id, std::optional<std::string> reply);
  // Without a reply, the client gets `code`.
  void finish(uint64_t id, std::optional<std::string> reply, uint16_t code = KNOT_RCODE_SERVFAIL);
  void send(const Job& job, std::optional<std::string> reply, uint16_t code);
  Reading read(const Job& job);
  size_t bytes_max(const Job& job) const;
  void tick();

  net::EventLoop& loop_;
  const Ask ask_;
  const Warn warn_;
  ConsulDomains domains_{ConsulDnsOptions()};
  std::shared_ptr<const Recursors> recursors_ = std::make_shared<Recursors>();
  std::chrono::milliseconds ask_timeout_ = Options().ask_timeout;
  RateLimit limit_{Options().rate_limit, {}};
  Guard guard_{limit_.answers_per_second};
  Query query_;  // of the last read()
  Query reply_;
  Message message_;
  TcpClients tcp_;
  net::Timer timer_;
  std::list<net::DatagramSocket> sockets_;
  std::vector<std::unique_ptr<net::Listener>> listeners_;
  std::map<uint64_t, Job> asking_;
  std::map<uint64_t, Job> recursing_;
  uint64_t last_id_ = 0;
  bool is_receiving_ = false;  // replies are flushed after the batch
  Monotonic next_warning_{0};
};

Status Relay::Parts::configure(const Options& options) {
  if (Status s = options.consul.check(); !s) return s;
  Result<RateLimit> limit = RateLimit::from(options.rate_limit, options.trusted_networks);
  if (!limit) return tl::unexpected(limit.error());
  Recursors recursors{{}, options.recursor_timeout, options.shuffles_recursors};
  if (recursors.timeout.count() <= 0) recursors.timeout = Options().recursor_timeout;
  for (const std::string& text : options.recursors) {
    const auto addresses = resolve_server(text, false);
    if (!addresses) {
      return fail("cannot use the recursor '{}' ({}); write it as ip or ip:port", text,
                  addresses.error().message);
    }
    recursors.addresses.push_back(addresses->front());
  }
  domains_ = ConsulDomains(options.consul);
  recursors_ = std::make_shared<Recursors>(std::move(recursors));
  ask_timeout_ = options.ask_timeout;
  limit_ = std::move(*limit);
  guard_.set_limit(limit_.answers_per_second);
  return ok();
}

Status Relay::Parts::listen(const net::Address& address) {
  auto listener = net::Listener::open(
      loop_, address, [this](net::Fd socket) { tcp_.accept(std::move(socket)); }, warn_);
  if (!listener) return tl::unexpected(listener.error());
  Result<net::Fd> socket = net::bound_datagram_socket(address);
  if (!socket) return tl::unexpected(socket.error());
  listeners_.push_back(std::move(*listener));
  sockets_.emplace_back(loop_, std::move(*socket),
                        [this](net::DatagramSocket& from, std::span<const net::Datagram> batch) {
                          is_receiving_ = true;
                          for (const auto& [bytes, path] : batch) {
                            if (is_request(bytes)) begin({std::string(bytes), path, &from});
                          }
                          is_receiving_ = false;
                        });
  timer_.every(kRelayTickPeriod);
  return ok();
}

TcpClients::Progress Relay::Parts::receive_tcp(const Request& request, uint64_t client,
                                               std::string& /*out*/) {
  if (!is_request(request.bytes)) return TcpClients::Progress::kAnswered;
  // A longer query is cut, and therefore malformed.
  begin({std::string(request.bytes.substr(0, kRelayedQueryBytesMax)),
         {request.peer},
         nullptr,
         client});
  return TcpClients::Progress::kRelayed;
}

Relay::Parts::Reading Relay::Parts::read(const Job& job) {
  Reading reading;
  const bool is_valid = query_.parse(job.query);
  reading.edns = is_valid && knot_pkt_has_edns(query_.packet());
  if (reading.edns) reading.cookie = guard_.check_cookie(query_, job.path.peer, reading.options);
  if (knot_wire_get_opcode(octets_of(job.query)) != KNOT_OPCODE_QUERY) {
    reading.objection = KNOT_RCODE_NOTIMPL;
  } else if (!is_valid || reading.cookie == Guard::Cookie::kMalformed) {
    reading.objection = KNOT_RCODE_FORMERR;
  } else {
    reading.objection = query_.is_transfer() ? uint16_t{KNOT_RCODE_NOTIMPL} : query_.objection();
  }
  return reading;
}

size_t Relay::Parts::bytes_max(const Job& job) const {
  if (job.socket == nullptr) return kMessageBytesMax;
  return job.is_exempt ? query_.offered_udp_bytes() : query_.udp_bytes_max();
}

void Relay::Parts::begin(Job job) {
  const Reading reading = read(job);
  job.is_exempt = job.socket == nullptr || reading.cookie == Guard::Cookie::kValid ||
                  !limit_.applies_to(job.path.peer);
  if (reading.objection != 0) return send(job, {}, reading.objection);
  if (!job.is_exempt && guard_.is_exhausted(job.path.peer, loop_.now())) {
    return send(job, {}, KNOT_RCODE_SERVFAIL);
  }
  const bool is_ours = !domains_.of(query_.name()).empty() || is_reverse_name(query_.name());
  if (!is_ours && recursors_->addresses.empty()) return send(job, {}, KNOT_RCODE_REFUSED);
  if ((is_ours ? asking_ : recursing_).size() >= kWaitingMax) {
    return send(job, {}, KNOT_RCODE_SERVFAIL);
  }
  const ReplyLimit limit{job.socket == nullptr, static_cast<uint16_t>(bytes_max(job))};
  std::string query = job.query;
  job.deadline = loop_.now() + ask_timeout_;
  const uint64_t id = ++last_id_;
  asking_.emplace(id, std::move(job));
  if (!is_ours) return take_answer(id, std::string());
  ask_(std::move(query), limit, [weak = weak_from_this(), id](std::optional<std::string> reply) {
    if (reply && reply->empty()) reply.reset();
    if (const auto self = weak.lock()) self->take_answer(id, std::move(reply));
  });
}

// An empty reply stands for a name that is not Consul's.
void Relay::Parts::take_answer(uint64_t id, std::optional<std::string> reply) {
  const auto found = asking_.find(id);
  if (found == asking_.end()) return;
  Job& job = found->second;
  if (!reply) return finish(id, {});
  const bool edns = read(job).edns;
  if (!reply->empty() && !is_reply_to(query_, *reply, reply_)) return finish(id, {});
  const bool is_foreign =
      reply->empty() || knot_wire_get_rcode(octets_of(*reply)) == KNOT_RCODE_REFUSED;
  if (recursors_->addresses.empty() || recursing_.size() >= kWaitingMax) {
    if (!is_foreign) return finish(id, std::move(reply));
    return finish(id, {}, recursors_->addresses.empty() ? KNOT_RCODE_REFUSED : KNOT_RCODE_SERVFAIL);
  }
  if (is_foreign) return recurse(id, plain_query(query_, edns ? bytes_max(job) : 0));
  const std::string target = unresolved_alias(reply_);
  if (target.empty() || !domains_.of(target).empty()) return finish(id, std::move(reply));
  job.alias_reply = std::move(reply);
  recurse(id, query_for(target, query_.type()));
}

void Relay::Parts::recurse(uint64_t id, std::string query) {
  Job& job = recursing_.insert(asking_.extract(id)).position->second;
  const size_t question_bytes =
      knot_dname_size(octets_of(query) + KNOT_WIRE_HEADER_SIZE) + 2 * sizeof(uint16_t);
  job.recursion = std::make_unique<Recursion>(
      loop_, recursors_, std::move(query), question_bytes, job.socket == nullptr,
      [this, id](std::optional<std::string> reply) { take_recursion(id, std::move(reply)); });
}

void Relay::Parts::take_recursion(uint64_t id, std::optional<std::string> reply) {
  Job& job = recursing_.at(id);
  if (!job.alias_reply) return finish(id, std::move(reply));
  const Reading reading = read(job);
  message_.begin_reply(query_, bytes_max(job) - reading.options.size(),
                       reading.edns ? std::optional<std::string_view>("") : std::nullopt);
  message_.set_authoritative();
  if (reply_.parse(*job.alias_reply)) copy_answers(reply_, message_);
  if (reply && reply_.parse(*reply)) copy_answers(reply_, message_);
  finish(id, std::string(message_.finish(KNOT_RCODE_NOERROR)));
}

void Relay::Parts::finish(uint64_t id, std::optional<std::string> reply, uint16_t code) {
  const auto job = (asking_.contains(id) ? asking_ : recursing_).extract(id);
  send(job.mapped(), std::move(reply), code);
}

// The limit is applied to the reply, because many queries may be admitted before the first long
// reply is counted.
void Relay::Parts::send(const Job& job, std::optional<std::string> reply, uint16_t code) {
  using enum Guard::Verdict;
  const Reading reading = read(job);
  const Guard::Verdict verdict = job.is_exempt ? kAnswer : guard_.admit(job.path.peer, loop_.now());
  if (verdict != kAnswer && loop_.now() >= next_warning_) {
    next_warning_ = loop_.now() + kRelayWarningPeriod;
    warn_(fmt::format("DNS drops or truncates answers to {} beyond {} a second",
                      ip_text(job.path.peer), limit_.answers_per_second));
  }
  if (verdict == kDrop) return;
  if (reply) add_options(*reply, reading.options, bytes_max(job), reply_);
  if (!reply || verdict == kChallenge || reply->size() > bytes_max(job)) {
    message_.begin_reply(
        query_, KNOT_WIRE_MIN_PKTSIZE,
        reading.edns ? std::optional<std::string_view>(reading.options) : std::nullopt);
    if (verdict == kChallenge && reading.cookie == Guard::Cookie::kUnverified) {
      code = KNOT_RCODE_BADCOOKIE;
    } else if (reply || verdict == kChallenge) {
      code = KNOT_RCODE_NOERROR;
      message_.set_truncated();
    }
    reply = message_.finish(code);
  }
  if (!recursors_->addresses.empty()) knot_wire_set_ra(reinterpret_cast<uint8_t*>(reply->data()));
  if (job.socket == nullptr) return tcp_.finish_relayed(job.tcp_client, *reply);
  if (!job.is_exempt) guard_.count_answer(job.path.peer, reply->size(), loop_.now());
  job.socket->reply(job.path, *reply);
  if (!is_receiving_) job.socket->flush();
}

void Relay::Parts::tick() {
  tcp_.close_idle();
  std::vector<uint64_t> late;
  for (const auto& [id, job] : asking_) {
    if (job.deadline <= loop_.now()) late.push_back(id);
  }
  for (const uint64_t id : late) finish(id, {});
}

Relay::Relay(net::EventLoop& loop, Ask ask, Warn warn)
    : parts_(std::make_shared<Parts>(loop, std::move(ask), std::move(warn))) {}

Relay::~Relay() {
  parts_->close();
}

Status Relay::configure(const Options& options) {
  return parts_->configure(options);
}

Status Relay::listen(const net::Address& address) {
  return parts_->listen(address);
}

}  // namespace kvorum::dns

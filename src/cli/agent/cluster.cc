#include "cli/agent/cluster.h"

#include <algorithm>
#include <utility>

#include "base/logger.h"
#include "frontend/consul/logins.h"
#include "net/base64.h"

namespace kvorum::cli::agent {

namespace {

using std::chrono::milliseconds;

// Since the last heartbeat. The holder of a lock must learn that its machine is cut off before the
// node fails, because that ends its session.
constexpr milliseconds kFailoverTime{7000};
constexpr milliseconds kLeastPatience{500};
constexpr milliseconds kRetryPause{250};
constexpr unsigned kAttemptsMax = 40;
// For a write whose member has fallen silent.
constexpr milliseconds kLastChance{2000};
// A member closes a connection after 75 seconds without a request.
constexpr milliseconds kIdleLinkStays{8000};
constexpr size_t kIdleLinksMax = 32;
constexpr size_t kShortReplyBytesMax = 64 << 10;

bool had_no_effect(const Reply& reply) {
  constexpr std::string_view kWords[] = {"No cluster leader", "TRYAGAIN", "LOADING", "CLUSTERDOWN"};
  return reply.head.status == 500 && std::ranges::any_of(kWords, [&](std::string_view word) {
           return reply.body.starts_with(word);
         });
}

std::vector<std::string> texts_of(const std::vector<net::Address>& addresses) {
  std::vector<std::string> texts;
  texts.reserve(addresses.size());
  for (const net::Address& each : addresses) texts.push_back(each.text());
  return texts;
}

Reply failure(std::string message) {
  return {{500, message.size(), {{"Content-Type", "text/plain; charset=utf-8"}}},
          std::move(message)};
}

}  // namespace

class Cluster::Pending final : public Call,
                               private Link::Reader,
                               public std::enable_shared_from_this<Pending> {
 public:
  Pending(Cluster& cluster, CallOptions options, Done done)
      : cluster_(cluster),
        options_(std::move(options)),
        done_(std::move(done)),
        began_(cluster.loop_.now()),
        timer_(cluster.loop_, [this] { on_timer(); }) {}
  ~Pending() override {
    if (link_) link_->close();
  }

  void resume() override {
    if (link_) link_->set_paused(false);
  }

  bool is_waiting() const { return state_ == State::kWaiting; }
  bool blocks() const { return options_.blocks; }

  void wait_for_link() {
    state_ = State::kWaiting;
    auto& line = cluster_.waiting_;
    line.insert(options_.is_heartbeat ? line.begin() : line.end(), weak_from_this());
    cluster_.dispatch_timer_.once({});
    if (!options_.is_heartbeat) timer_.once(std::max(time_left(), milliseconds(0)));
  }

  void send(std::shared_ptr<Link> link) {
    state_ = State::kSent;
    link_ = std::move(link);
    ++attempts_;
    reply_ = {.head = {}, .member = link_->member(), .peer = link_->peer()};
    const std::string body = options_.body ? options_.body() : "";
    std::string text = fmt::format("{} {} HTTP/1.1\r\nHost: localhost\r\nContent-Length: {}\r\n{}",
                                   options_.method, options_.target, body.size(), options_.headers);
    if (const consul::Token token = options_.token.value_or(link_->login()); token.given) {
      text += fmt::format("Authorization: Basic {}\r\n",
                          net::encode_base64(token.user + ":" + token.password));
    }
    timer_.once(options_.reply_timeout);
    link_->send(std::move(text.append("\r\n").append(body)), *this);
  }

  void on_no_member(const std::string& why) {
    const std::string message = "No known Consul servers: " + why;
    options_.is_heartbeat ? finish(failure(message)) : retry(failure(message));
  }

  void on_member_left(const std::string& member, bool is_silent, const std::string& why) {
    if (!link_ || link_->member() != member) return;
    if (!options_.is_repeatable || streams_) {
      if (is_silent) timer_.once(kLastChance);
    } else if (is_silent || !options_.is_stale) {
      std::exchange(link_, nullptr)->close();
      retry(failure(why));
    }
  }

  // Nothing would notice any more that the former member has fallen silent.
  void on_moved() {
    if (!link_ || !options_.blocks || streams_) return;
    std::exchange(link_, nullptr)->close();
    wait_for_link();
  }

 private:
  enum class State : uint8_t { kWaiting, kSent, kPausing, kDone };

  milliseconds time_left() const {
    const Monotonic end =
        options_.patience ? began_ + *options_.patience
                          : std::max(began_ + kLeastPatience, cluster_.healthy_at_ + kFailoverTime);
    return std::chrono::ceil<milliseconds>(end - cluster_.loop_.now());
  }

  void on_head(net::HttpReplyHead head) override {
    reply_.head = std::move(head);
    streams_ = options_.on_piece && reply_.head.status == 200 &&
               reply_.head.body_bytes > kShortReplyBytesMax;
    const std::shared_ptr<Pending> self = shared_from_this();
    if (streams_) options_.on_long_reply(reply_.head);
  }

  void on_body(std::string_view bytes) override {
    if (!streams_) {
      reply_.body.append(bytes);
      return;
    }
    const std::shared_ptr<Pending> self = shared_from_this();
    timer_.once(options_.reply_timeout);
    if (!options_.on_piece(bytes) && link_) link_->set_paused(true);
  }

  void on_end(const Status& status) override {
    const std::shared_ptr<Pending> self = shared_from_this();
    if (!status) return lose_link(status.error().message);
    const std::string member = link_->member();
    std::shared_ptr<Link> link = std::exchange(link_, nullptr);
    // The password in its login may have been replaced.
    if (options_.token || reply_.head.status != 403) cluster_.keep(std::move(link));
    if (options_.is_heartbeat ? !reply_.is_verdict()
                              : reply_.body.starts_with("LOADING") && had_no_effect(reply_)) {
      cluster_.leave_member(member, false, reply_.body);
    }
    const bool may_repeat =
        had_no_effect(reply_) || (options_.is_repeatable && !reply_.is_verdict() &&
                                  reply_.body.starts_with("UNCERTAIN the"));
    may_repeat ? retry(std::move(reply_)) : finish(reply_);
  }

  void lose_link(const std::string& why) {
    const std::string member = link_->member();
    std::exchange(link_, nullptr)->close();
    const std::string message = fmt::format("No known Consul servers: {}: {}", member, why);
    if (options_.is_heartbeat) cluster_.leave_member(member, true, message);
    if (options_.is_repeatable && !streams_) return retry(failure(message));
    finish(failure(
        fmt::format("UNCERTAIN {}: {}; check whether the request took effect", member, why)));
  }

  void retry(Reply otherwise) {
    last_failure_ = std::move(otherwise);
    if (options_.is_heartbeat || attempts_ >= kAttemptsMax || time_left() <= kRetryPause) {
      return finish(last_failure_);
    }
    state_ = State::kPausing;
    timer_.once(kRetryPause);
  }

  void on_timer() {
    const std::shared_ptr<Pending> self = shared_from_this();
    if (state_ == State::kSent) return lose_link("it does not answer");
    if (state_ == State::kPausing) return wait_for_link();
    if (const milliseconds left = time_left(); left.count() > 0) return timer_.once(left);
    finish(last_failure_);
  }

  void finish(const Reply& reply) {
    state_ = State::kDone;
    timer_.cancel();
    if (options_.is_heartbeat) cluster_.is_reachable_ = reply.is_verdict();
    if (options_.is_heartbeat && reply.is_verdict()) {
      cluster_.healthy_at_ = cluster_.loop_.now();
      if (std::exchange(cluster_.named_member_, reply.member) != reply.member) {
        log_info("uses the member {}", reply.member);
      }
    }
    std::exchange(done_, nullptr)(reply);
  }

  Cluster& cluster_;
  const CallOptions options_;
  Done done_;
  const Monotonic began_;
  State state_ = State::kWaiting;
  unsigned attempts_ = 0;
  bool streams_ = false;
  std::shared_ptr<Link> link_;
  Reply reply_;
  Reply last_failure_ = failure("No known Consul servers: no member answers");
  net::Timer timer_;
};

Cluster::Cluster(net::EventLoop& loop, client::Remote remote,
                 const std::vector<std::string>& remembered)
    : loop_(loop),
      members_(texts_of(remote.nodes()), remembered),
      healthy_at_(loop.now()),
      dispatch_timer_(loop, [this] { dispatch(); }),
      tidy_timer_(loop,
                  [this] {
                    std::erase_if(idle_, [this](const auto& each) {
                      return loop_.now() - each.second > kIdleLinkStays;
                    });
                    std::erase_if(calls_, [](const auto& each) { return each.expired(); });
                  }),
      dialer_(loop, std::move(remote), [this](Result<Dialed> one) { on_dialed(std::move(one)); }) {
  tidy_timer_.every(std::chrono::seconds(1));
}

std::shared_ptr<Cluster::Call> Cluster::call(CallOptions options, Done done) {
  auto pending = std::make_shared<Pending>(*this, std::move(options), std::move(done));
  calls_.push_back(pending);
  pending->wait_for_link();
  return pending;
}

// Links are dialed one by one, so short requests share a few of them.
void Cluster::dispatch() {
  std::erase_if(idle_, [](const auto& each) { return !each.first->is_open(); });
  for (auto each = waiting_.begin(); each != waiting_.end();) {
    const std::shared_ptr<Pending> next = each->lock();
    if (!next || !next->is_waiting()) {
      each = waiting_.erase(each);
    } else if (idle_.empty()) {
      break;
    } else if (next->blocks() && idle_.size() == 1) {
      ++each;
    } else {
      each = waiting_.erase(each);
      std::shared_ptr<Link> link = std::move(idle_.back().first);
      idle_.pop_back();
      next->send(std::move(link));
    }
  }
  if (waiting_.empty() || std::exchange(is_dialing_, true)) return;
  dialer_.dial(members_.order(member_, std::exchange(avoided_, {})));
}

void Cluster::rebalance() {
  if (is_dialing_ || member_.empty()) return;
  if (const std::optional<std::string> preferred = members_.take_move(member_, loop_.now())) {
    is_dialing_ = is_moving_ = true;
    dialer_.dial({*preferred});
  }
}

void Cluster::on_dialed(Result<Dialed> dialed) {
  is_dialing_ = false;
  dispatch_timer_.once({});
  if (std::exchange(is_moving_, false)) {
    if (!dialed) return log_debug("cannot move to another member: {}", dialed.error().message);
    idle_.clear();
    for (const std::shared_ptr<Pending>& call : open_calls()) call->on_moved();
    return use_member(std::move(*dialed));
  }
  if (!dialed) {
    for (const std::weak_ptr<Pending>& each : std::exchange(waiting_, {})) {
      const std::shared_ptr<Pending> call = each.lock();
      if (call && call->is_waiting()) call->on_no_member(dialed.error().message);
    }
    return;
  }
  // It was left while this connection was being made.
  if (dialed->member == avoided_) return;
  if (dialed->member != member_ && !member_.empty()) {
    leave_member(std::string(member_), true,
                 fmt::format("No known Consul servers: {} accepts no connection", member_));
  }
  use_member(std::move(*dialed));
}

void Cluster::use_member(Dialed dialed) {
  member_ = dialed.member;
  avoided_.clear();
  const std::string local = net::local_text(dialed.transport->fd());
  const bool is_unix = member_.starts_with('/');
  local_host_ = is_unix ? "127.0.0.1" : net::host_of(local);
  keep(std::make_shared<Link>(loop_, std::move(dialed)));
}

void Cluster::keep(std::shared_ptr<Link> link) {
  if (!link->is_open() || link->member() != member_ || idle_.size() >= kIdleLinksMax) return;
  idle_.emplace_back(std::move(link), loop_.now());
  if (!waiting_.empty()) dispatch_timer_.once({});
}

void Cluster::leave_member(const std::string& member, bool is_silent, const std::string& why) {
  members_.note_failure(member, loop_.now());
  if (member == member_) {
    avoided_ = std::exchange(member_, {});
    idle_.clear();
  }
  for (const std::shared_ptr<Pending>& call : open_calls()) {
    call->on_member_left(member, is_silent, why);
  }
}

std::vector<std::shared_ptr<Cluster::Pending>> Cluster::open_calls() {
  std::vector<std::shared_ptr<Pending>> open;
  for (const std::weak_ptr<Pending>& each : calls_) {
    if (std::shared_ptr<Pending> call = each.lock()) open.push_back(std::move(call));
  }
  return open;
}

}  // namespace kvorum::cli::agent

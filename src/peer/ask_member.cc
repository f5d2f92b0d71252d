#include <hiredis/hiredis.h>
#include <poll.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <memory>

#include "base/clock.h"
#include "net/address.h"
#include "peer/handshake.h"
#include "peer/network.h"

namespace kvorum::peer {

namespace {

constexpr FrameLimits kAnswerLimits{.bytes_max = size_t{16} << 20, .words_max = 16};

timeval to_timeval(Monotonic time) {
  const auto us = std::chrono::duration_cast<std::chrono::microseconds>(time).count();
  return {static_cast<time_t>(us / 1'000'000), static_cast<suseconds_t>(us % 1'000'000)};
}

// A connection with one deadline for everything done on it. hiredis only connects. If it read, it
// would restart the timeout for each byte and allocate as much memory as a header demands.
class Caller {
 public:
  Caller(const std::string& address, std::chrono::milliseconds timeout)
      : address_(address), deadline_(clock_.monotonic() + timeout) {}

  Status connect(const net::TlsContext* tls) {
    const auto address = net::parse_address(address_);
    if (!address) return tl::unexpected(address.error());
    const timeval left = to_timeval(time_left());
    errno = 0;
    std::unique_ptr<redisContext, FreeContext> context(
        address->is_unix() ? redisConnectUnixWithTimeout(address->path.c_str(), left)
                           : redisConnectWithTimeout(address->host.c_str(), address->port, left));
    // Without a socket, nothing was asked.
    silent_ = context != nullptr && errno != EMFILE && errno != ENFILE && errno != ENOBUFS &&
              errno != ENOMEM;
    if (context == nullptr) return fail("out of memory for a connection to {}", address_);
    if (context->err == REDIS_ERR_OTHER) {
      return fail("can't find the host of {} ({}): correct the address", address_, context->errstr);
    }
    if (context->err != 0) {
      return fail(
          "can't connect to {} ({}): check that a kvorum node is running there and that this is "
          "its peer port, by default its client port + 1000",
          address_, context->errstr);
    }
    socket_ =
        net::Socket(net::Fd(redisFreeKeepFd(context.release())), tls, net::TlsRole::kConnects);
    return ok();
  }

  tl::expected<Frame, AskError> call(std::string_view command) {
    while (true) {
      auto frame = reader_.next(input_);
      if (!frame) return fail("{} is not the peer port of a kvorum node", address_);
      if (*frame) {
        input_.erase(0, reader_.frame_bytes());
        return std::move(**frame);
      }
      if (clock_.monotonic() >= deadline_) {
        return failure({fmt::format("{} did not answer in time", address_)}, AskError::Kind::kLate);
      }
      if (Status s = exchange(command); !s) return failure(s.error());
    }
  }

  tl::unexpected<AskError> failure(Error error,
                                   AskError::Kind kind = AskError::Kind::kOther) const {
    return tl::unexpected(AskError(std::move(error), silent_ ? AskError::Kind::kSilence : kind));
  }

 private:
  struct FreeContext {
    void operator()(redisContext* context) const { redisFree(context); }
  };

  Monotonic time_left() const {
    // Zero would mean no timeout.
    return std::max<Monotonic>(deadline_ - clock_.monotonic(), std::chrono::milliseconds(1));
  }
  // Waits once, then receives if there is input, and otherwise sends from `unsent`.
  Status exchange(std::string_view& unsent) {
    pollfd entry{socket_.fd(), socket_.events(!unsent.empty()), 0};
    const auto wait = std::chrono::ceil<std::chrono::milliseconds>(time_left());
    if (::poll(&entry, 1, static_cast<int>(wait.count())) <= 0) return ok();
    net::Socket::Moved moved;
    if (entry.revents == POLLOUT) {
      moved = socket_.send(unsent);
      unsent.remove_prefix(moved.bytes);
    } else {
      std::array<char, net::Socket::kRoomBytesMin> buffer;
      moved = socket_.receive(buffer);
      input_.append(buffer.data(), moved.bytes);
      // A step of the TLS handshake yields no bytes, and its failure is EPROTO.
      if (!moved.ended && (moved.error == 0 || moved.error == EPROTO)) silent_ = false;
    }
    if (moved.ended) return fail("{} closed the connection without an answer", address_);
    if (moved.error == 0) return ok();
    return fail("the connection to {} broke: {}", address_, socket_.error_text(moved.error));
  }

  const std::string address_;
  const SystemClock clock_;
  const Monotonic deadline_;
  net::Socket socket_;
  FrameReader reader_{kAnswerLimits};
  std::string input_;
  bool silent_ = false;  // the address was tried, and nothing has come back
};

}  // namespace

bool is_node_at(const std::string& address, std::chrono::milliseconds timeout) {
  Caller caller(address, timeout);
  return caller.connect(nullptr) && caller.call(DiallerHandshake("").greeting()).has_value();
}

AskResult ask_member(const std::string& address, const std::string& secret,
                     const std::vector<std::string>& words, std::chrono::milliseconds timeout,
                     const net::TlsContext* tls) {
  Caller caller(address, timeout);
  if (const auto connected = caller.connect(tls); !connected) {
    return caller.failure(connected.error());
  }
  DiallerHandshake handshake(secret);
  for (std::string next = handshake.greeting(); !next.empty();) {
    const auto answer = caller.call(next);
    if (!answer) return tl::unexpected(answer.error());
    const HandshakeStep step = handshake.take(*answer);
    if (const auto* refusal = std::get_if<Refusal>(&step)) {
      return fail("{} refuses: {}", address, refusal->why);
    }
    const auto* proof = std::get_if<std::string>(&step);
    next = proof != nullptr ? *proof : std::string();
  }
  const auto answer = caller.call(handshake.question(words));
  if (!answer) return tl::unexpected(answer.error());
  return handshake.answer_in(*answer);
}

}  // namespace kvorum::peer

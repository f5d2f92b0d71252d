#include "peer/incoming.h"

#include <utility>
#include <variant>

#include "net/address.h"
#include "net/connection_set.h"
#include "peer/codec.h"

namespace kvorum::peer {

namespace {

// Most words are entries of an append. The core counts at least 64 bytes for each, so the limit in
// bytes is reached first.
constexpr size_t kMessageWordsMax = size_t{1} << 20;
constexpr FrameLimits kQuestionLimits{.bytes_max = size_t{1} << 20, .words_max = 1024};
// The asker has its own timeout; this one is for an asker that vanished.
constexpr std::chrono::milliseconds kAnswerTimeout{60'000};
constexpr std::string_view kTlsHandshakeRecord = "\x16\x03";

}  // namespace

Incoming::Incoming(uint64_t id, NetworkContext& context, IncomingOwner& owner, net::Fd socket)
    : id_(id),
      context_(context),
      owner_(owner),
      connection_(&context.loop.connections().add(
          net::Socket(std::move(socket), context.identity.tls().get(), net::TlsRole::kAccepts),
          *this, {.no_delay = true, .keepalive_s = kKeepaliveSeconds})),
      host_(net::without_port(connection_->peer())),
      deadline_(context.loop, [this] { connection_->close_now(); }) {
  deadline_.once(context_.options.greeting_timeout);
}

Incoming::~Incoming() {
  if (connection_ == nullptr) return;
  connection_->set_handler(context_.null_handler);
  connection_->close_now();
}

size_t Incoming::on_input(net::Connection& connection, std::string_view input) {
  if (stage_ == Stage::kHandOver) {
    hand_over(input);
    return input.size();
  }
  if (stage_ == Stage::kStranger && input.starts_with(kTlsHandshakeRecord)) {
    warn(fmt::format("{} uses TLS: set tls.peers on all members or on none", name()));
    end_with(handshake_.refusal({"ERR", std::string(kNotAPeer)}));
    return input.size();
  }
  size_t used = 0;
  while (reads_frames() && !connection.closing()) {
    auto frame = frames_.next(input.substr(used));
    if (!frame) {
      break_off(frame.error().message);
      return input.size();
    }
    if (!*frame) {
      const size_t released = frames_.release_input();
      used += released;
      if (released > 0 && frames_.reads_huge_word() && stage_ == Stage::kLink)
        context_.handler.peer_sends_much();
      connection.want_input(frames_.wanted_bytes());
      break;
    }
    used += frames_.frame_bytes();
    take(std::move(**frame));
  }
  return used;
}

void Incoming::take(Frame frame) {
  if (stage_ == Stage::kStranger) return greet(frame);
  if (frame.kind != Frame::Kind::kWords) return break_off("an answer without a question");
  if (stage_ == Stage::kLink) return take_message(std::move(frame));
  if (!handshake_.check_question(frame.words)) return break_off("a question without a valid proof");
  stage_ = Stage::kAnswering;
  connection_->pause_reading();
  deadline_.once(kAnswerTimeout);
  owner_.asked(*this, std::move(frame.words));
}

void Incoming::greet(const Frame& frame) {
  const HandshakeStep step = handshake_.take(frame, {context_.identity, is_on_this_machine()});
  // Notes name only nodes that have proved their identity. Others could claim any number of names.
  if (handshake_.knows_secret()) from_ = handshake_.greeting().from;
  const bool wants_other = handshake_.wants_member_of_other_cluster(context_.identity);
  if (wants_other && !handshake_.knows_secret()) {
    context_.handler.greeted_by_other_cluster(handshake_.greeting(), is_on_this_machine());
  }
  if (const auto* challenge = std::get_if<std::string>(&step)) {
    connection_->out().append(*challenge);
  } else if (const auto* refusal = std::get_if<Refusal>(&step)) {
    // Members of an open cluster meet this at each start, and then give their spare secret.
    const bool is_usual = handshake_.is_anonymous() && context_.identity.access.is_provisional;
    if (is_usual) return end_with(handshake_.refusal(*refusal));
    if (!wants_other || !handshake_.knows_secret()) return refuse(*refusal);
    refuse(context_.handler.dialled_by_other_cluster(handshake_.greeting(), *refusal));
  } else {
    welcome_if_member();
  }
}

bool Incoming::is_on_this_machine() const {
  return connection_->peer_is_loopback() || host_ == net::without_port(connection_->local());
}

void Incoming::welcome_if_member() {
  if (purpose() != Purpose::kAsk) {
    std::string why = context_.handler.refusal_of(from_);
    if (!why.empty()) return refuse({"REMOVED", std::move(why)});
  }
  connection_->out().append(handshake_.welcome(context_.identity.node));
  context_.notes.forget(name());
  switch (purpose()) {
    case Purpose::kLink:
    case Purpose::kBulk:
      stage_ = Stage::kLink;
      is_link_ = true;
      deadline_.cancel();
      frames_.set_limits({context_.options.frame_bytes_max, kMessageWordsMax});
      return owner_.joined(*this);
    case Purpose::kSnapshot:
      stage_ = Stage::kHandOver;
      connection_->pause_reading();
      return connection_->want_drained();
    case Purpose::kAsk:
      stage_ = Stage::kQuestion;
      frames_.set_limits(kQuestionLimits);
      return;
  }
}

void Incoming::take_message(Frame frame) {
  auto message = decode(std::move(frame.words));
  if (!message) return break_off(message.error().message);
  const auto* envelope = std::get_if<raft::Envelope>(&*message);
  if (envelope != nullptr && (envelope->from != from_ || envelope->to != context_.identity.node)) {
    return break_off(
        fmt::format("a message from node {} to node {}", envelope->from, envelope->to));
  }
  context_.handler.peer_message(from_, std::move(*message));
}

// The welcome has been sent. Request on_input, to pass input read with the greeting to hand_over.
void Incoming::on_drained(net::Connection& connection) {
  if (stage_ == Stage::kHandOver) connection.process_again();
}

void Incoming::hand_over(std::string_view input) {
  std::string already_read(input);
  context_.handler.snapshot_stream(from_, connection_->release(), std::move(already_read));
}

void Incoming::answer(bool ok, const std::string& text) {
  if (stage_ == Stage::kAnswering) end_with(handshake_.answer(ok, text));
}

void Incoming::refuse(const Refusal& refusal) {
  warn(fmt::format("refused {}: {}", name(), refusal.why));
  end_with(handshake_.refusal(refusal));
}

// If the old connection is still alive and its node reads this, two nodes run under one id.
void Incoming::replaced(const std::string& host) {
  end_with(handshake_.refusal(
      {"ERR", fmt::format("node {} has connected again, from {}", from_, host)}));
}

void Incoming::break_off(const std::string& why) {
  if (stage_ == Stage::kStranger) {
    warn(fmt::format("{} is not a kvorum node: {}", name(), why));
    return end_with(handshake_.refusal({"ERR", std::string(kNotAPeer)}));
  }
  warn(fmt::format("closed the connection of {}, which sent {}", name(), why));
  end_with(handshake_.refusal({"ERR", fmt::format("received {}", why)}));
}

void Incoming::end_with(const std::string& line) {
  if (stage_ == Stage::kOver) return;
  stage_ = Stage::kOver;
  connection_->out().append(line);
  connection_->close_when_flushed();
  deadline_.once(context_.options.greeting_timeout);
}

void Incoming::on_closed(net::Connection& connection, net::CloseReason reason) {
  if (stage_ == Stage::kStranger && connection.encrypted() && reason == net::CloseReason::kFailed) {
    warn(fmt::format("refused {}: {}", name(), connection.error_text()));
  }
  connection_ = nullptr;
  owner_.gone(*this);
}

std::string Incoming::name() const {
  return from_ == raft::kNoNode ? fmt::format("a connection from {}", host_)
                                : fmt::format("node {} from {}", from_, host_);
}

void Incoming::warn(std::string text) {
  context_.notes.say(name(), NoteSeverity::kWarning, std::move(text));
}

}  // namespace kvorum::peer

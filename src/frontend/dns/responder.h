// Responder: turns the bytes of a query into the bytes of its reply, without I/O.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "frontend/dns/consul/joint_lookup.h"
#include "frontend/dns/counters.h"
#include "frontend/dns/guard.h"
#include "frontend/dns/request.h"
#include "frontend/dns/serial_steps.h"
#include "frontend/dns/tsig.h"
#include "frontend/dns/updates/update.h"

namespace kvorum::dns {

class Responder {
 public:
  explicit Responder(const Settings& settings, const SerialSteps* steps = nullptr)
      : settings_(settings),
        steps_(steps),
        guard_(settings.rate_limit.answers_per_second),
        lookup_(settings, message_),
        signer_(settings.key.get(), settings.update_key.get()) {}

  // Appends the reply, if any, to `out`; for TCP, each message follows its length. Returns false to
  // defer the request until the catalog's checks are done, or the view is whole.
  bool respond(const Request& request, const View& view, Monotonic now, std::string& out);
  // If the deferred request is an update: execute this, and repeat the request with the outcome.
  std::optional<Update> take_update() { return std::exchange(update_, std::nullopt); }
  void set_own_host(std::string host) { lookup_.set_own_host(std::move(host)); }
  void note_failed_update(const net::SocketAddress& peer, std::string_view why);
  // Why a secondary or an update was last refused, if one was since the last call.
  std::string take_refusal() { return std::exchange(refusal_, {}); }
  const std::shared_ptr<Counters>& counters() const { return counters_; }
  const net::SocketAddress& last_limited() const { return last_limited_; }

 private:
  Guard::Verdict admit(const Request& request, Monotonic now);
  void note_refusal(const Request& request, uint16_t signature_error);
  // Nothing if the update has yet to be executed.
  std::optional<uint16_t> update(const Request& request);
  void begin(const Request& request, bool may_be_large = false);
  void finish(const Request& request, uint16_t code, std::string& out);
  std::optional<uint32_t> step_for(const Request& request) const;
  uint16_t transfer(const Request& request, const NameTree& tree, std::string& out);

  const Settings& settings_;
  const SerialSteps* steps_;
  const std::shared_ptr<Counters> counters_ = std::make_shared<Counters>();
  Guard guard_;
  net::SocketAddress last_limited_;
  Query query_;
  Message message_;
  JointLookup lookup_;
  Signer signer_;
  std::optional<Update> update_;
  std::string refusal_;
  std::string signed_;
  bool edns_ = false;
  std::string options_;
};

}  // namespace kvorum::dns

// Exchange: one request from its route's point of view, on the port's thread. Its callbacks are not
// called after it was answered or its client has left, so they may refer to it.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "frontend/consul/logins.h"
#include "frontend/consul/machine.h"
#include "frontend/consul/part.h"
#include "frontend/consul/replier.h"

namespace kvorum::consul {

class Exchange final : public Replier, public std::enable_shared_from_this<Exchange> {
 public:
  using OnReply = std::function<void(const resp::Value&)>;

  Exchange(Context& context, net::HttpConnection& connection);
  ~Exchange() override { context_.waits.remove(wait_id_); }

  // Serves the request. If `is_head` of an upload, it only lets the body be read.
  void begin(net::HttpRequest http, bool is_head);

  // The path after that of the route.
  std::string_view argument() const;
  // Only if the route uses it.
  const Machine& machine() const { return *machine_; }
  // Whatever is answered from memory must be checked with these.
  const Rights& rights() const { return login_->rights; }

  // These run as the token's user. After an error reply, they refuse the request.
  void call(std::vector<client::Request> requests, OnReply on_last_reply);
  void eval(const client::Script& script, const client::Request& keys,
            const client::Request& arguments, OnReply on_reply);
  // The same treatment for a call on another link.
  client::LoginLink::Done unless_failed(OnReply on_reply);
  // A LEASE read on the own link. Whatever is answered from it must be checked with rights().
  void fetch_as_port(const std::string& key, OnReply on_reply);
  // Serves the request again with fresh copies, as after a conflict with another write.
  void start_over();

  [[nodiscard]] bool blocks(uint64_t revision, const std::vector<Awaited>& awaited) override;
  [[nodiscard]] bool waits_for(const std::vector<Awaited>& awaited) override;

  using Replier::refuse;
  void refuse(const client::Error& error);

 private:
  // Wraps a callback so that it is dropped if the exchange has ended.
  template <class Callback>
  auto while_open(Callback callback);
  void on_answered() override;
  void refuse_long_reply() override;
  bool choose_route();
  bool fails_at_once() const;
  bool check_scope();
  void log_in(std::function<void()> then);
  void catch_up_and_serve(client::Freshness level);
  void bypass_copies();
  bool take_place();
  bool find_machine();
  void wake(client::Freshness level);
  bool takes_cache() const;
  bool refuses_when_cut_off();
  void set_deadline();
  void on_timer();
  client::LoginLink& link();

  Context& context_;
  const Route* route_ = nullptr;
  std::shared_ptr<Login> login_;
  std::optional<Machine> machine_;
  net::Timer timer_;
  std::optional<net::Timer> bypass_timer_;
  bool has_foreign_host_ = false;
  bool has_place_ = false;
  bool awaits_load_ = false;
  Monotonic waits_until_{0};
  std::optional<uint64_t> blocked_at_;  // the revision of the result that the client knows
  uint64_t wait_id_ = 0;
};

}  // namespace kvorum::consul

#include "frontend/dns/service.h"

#include "frontend/dns/knot.h"

namespace kvorum::dns {

namespace {

constexpr std::chrono::milliseconds kTickPeriod{200};
constexpr std::chrono::seconds kRefusalWarningPeriod{10};
constexpr std::chrono::seconds kDropWarningPeriod{60};
constexpr size_t kDeferredMax = 4096;

}  // namespace

Service::Service(net::EventLoop& loop, Backend& backend, Settings settings,
                 client::LiveRegistry* shared)
    : backend_(backend),
      settings_(std::move(settings)),
      loop_(loop),
      live_(loop_, settings_, backend, shared, [this] { retry_deferred(); }),
      stale_(loop_, settings_, backend),
      updater_(loop_, settings_, backend, live_),
      steps_(settings_, backend),
      responder_(settings_, &steps_),
      notifier_(settings_, steps_),
      tcp_(loop_, settings_.options.cache_bytes,
           [this](const Request& request, uint64_t client, std::string& out) {
             return answer_tcp(request, client, out);
           }),
      timer_(loop_, [this] { tick(); }) {
  timer_.every(kTickPeriod);
}

Service::~Service() {
  close();
}

void Service::close() {
  tcp_.close_all();
  deferred_.clear();
  listeners_.clear();
  sockets_.clear();
}

Status Service::listen(const net::Address& address) {
  auto listener = net::Listener::open(
      loop_, address, [this](net::Fd socket) { tcp_.accept(std::move(socket)); },
      [this](const std::string& error) { backend_.warn(error); });
  if (!listener) return tl::unexpected(listener.error());
  Result<net::Fd> socket = net::bound_datagram_socket(address);
  if (!socket) return tl::unexpected(socket.error());
  listeners_.push_back(std::move(*listener));
  sockets_.emplace_back(loop_, std::move(*socket),
                        [this](auto& from, auto batch) { this->receive(from, batch); });
  return ok();
}

View Service::usable_view(Monotonic now) {
  View view = live_.view();
  view.is_stale = !settings_.options.serve_stale && !backend_.fresh(now);
  if (view.registry == nullptr) view.registry = stale_.get();
  return view;
}

void Service::receive(net::DatagramSocket& socket, std::span<const net::Datagram> batch) {
  const Monotonic now = clock_.monotonic();
  for (const auto& [bytes, path] : batch) {
    notifier_.receive(path.peer, bytes, now);
    answer(socket, path, {bytes, path.peer, false, now}, now);
  }
  live_.start_checks();
}

void Service::answer(net::DatagramSocket& socket, const net::ReturnPath& path,
                     const Request& request, Monotonic now) {
  reply_.clear();
  if (responder_.respond(request, usable_view(now), now, reply_)) {
    if (!reply_.empty()) socket.reply(path, reply_);
  } else if (std::optional<Update> update = responder_.take_update()) {
    const auto done = [this, &socket, path, now,
                       bytes = std::string(request.bytes)](uint16_t code) {
      answer(socket, path, {bytes, path.peer, false, now, 0, code}, clock_.monotonic());
      socket.flush();
    };
    // The sender will repeat it. SERVFAIL would be wrong if an earlier copy is waiting.
    if (!submit(std::move(*update), path.peer, done))
      responder_.counters()->dropped_by_overload.add();
  } else if (deferred_.size() < kDeferredMax) {
    deferred_.push_back(
        {&socket, path, std::string(request.bytes), request.arrived, request.deferrals + 1});
  } else {
    responder_.counters()->dropped_by_overload.add();
  }
}

TcpClients::Progress Service::answer_tcp(Request request, uint64_t client, std::string& out) {
  const Monotonic now = clock_.monotonic();
  const bool answered = responder_.respond(request, usable_view(now), now, out);
  live_.start_checks();
  if (answered) return TcpClients::Progress::kAnswered;
  std::optional<Update> update = responder_.take_update();
  if (!update) return TcpClients::Progress::kDeferred;
  const auto done = [this, client](uint16_t code) { tcp_.finish_update(client, code); };
  if (submit(std::move(*update), request.peer, done)) return TcpClients::Progress::kUpdating;
  responder_.note_failed_update(request.peer, "too many updates are waiting");
  request.update_code = KNOT_RCODE_SERVFAIL;
  return answer_tcp(request, client, out);
}

bool Service::submit(Update update, const net::SocketAddress& peer,
                     std::function<void(uint16_t)> done) {
  auto finish = [this, peer, then = std::move(done)](uint16_t code, std::string_view why) {
    if (!why.empty()) responder_.note_failed_update(peer, why);
    then(code);
  };
  return updater_.submit(std::move(update), std::move(finish));
}

void Service::retry_deferred() {
  const Monotonic now = clock_.monotonic();
  if (usable_view(now).is_changing) return;
  for (const auto& [socket, path, bytes, arrived, deferrals] : std::exchange(deferred_, {})) {
    answer(*socket, path, {bytes, path.peer, false, arrived, deferrals}, now);
  }
  for (net::DatagramSocket& socket : sockets_) socket.flush();
  tcp_.retry_deferred();
  live_.start_checks();
}

void Service::report_drops() {
  Counters& counters = *responder_.counters();
  uint32_t kernel_drops = 0;
  for (const net::DatagramSocket& socket : sockets_) kernel_drops += socket.dropped();
  counters.dropped_by_overload.add(kernel_drops - kernel_drops_);
  kernel_drops_ = kernel_drops;
  const uint64_t limited = counters.limited.get() - logged_limited_;
  const uint64_t overload = counters.dropped_by_overload.get() - logged_overload_;
  if (limited + overload == 0 || loop_.now() < next_drop_warning_) return;
  next_drop_warning_ = loop_.now() + kDropWarningPeriod;
  logged_limited_ += limited;
  logged_overload_ += overload;
  if (limited > 0) {
    backend_.warn(fmt::format(
        "DNS dropped or truncated {} answers beyond dns.rate_limit, most recently to {}; "
        "if that is your resolver, list it in dns.trusted_networks",
        limited, ip_text(responder_.last_limited())));
  }
  if (overload > 0) {
    backend_.warn(
        fmt::format("DNS dropped {} queries that arrived faster than it could answer; "
                    "spread them over more nodes, or raise the sysctl net.core.rmem_max for bursts",
                    overload));
  }
}

void Service::tick() {
  report_drops();
  if (settings_.consul_datacenter) {
    responder_.set_own_host(backend_.own_host());
    stale_.tick(live_.view().registry != nullptr);
  }
  live_.wake();
  updater_.wake();
  tcp_.close_idle();
  if (const std::string refusal = responder_.take_refusal();
      !refusal.empty() && loop_.now() >= next_refusal_warning_) {
    backend_.warn(refusal);
    next_refusal_warning_ = loop_.now() + kRefusalWarningPeriod;
  }
  const View view = usable_view(loop_.now());
  if (view.catalog == nullptr || view.is_changing || view.is_stale) return;
  const auto send = [this](const net::SocketAddress& peer, std::string_view bytes) {
    for (net::DatagramSocket& socket : sockets_) {
      if (socket.send_to(peer, bytes)) return;
    }
  };
  notifier_.send_due(view.catalog->tree(), loop_.now(), send);
}

}  // namespace kvorum::dns

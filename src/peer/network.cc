#include "peer/network.h"

#include <pthread.h>

#include <algorithm>
#include <map>
#include <thread>
#include <utility>
#include <variant>

#include "base/check.h"
#include "base/compartment.h"
#include "base/mailbox.h"
#include "net/event_loop.h"
#include "net/listener.h"
#include "peer/codec.h"
#include "peer/incoming.h"
#include "peer/link.h"
#include "peer/network_context.h"

namespace kvorum::peer {

namespace {

// Connections that are not links (yet). If there are more, an old one is closed: a legitimate peer
// has completed the handshake by then.
constexpr size_t kStrangersMax = 256;

// Messages to all peers wait in one mailbox before they are distributed to the links. An entry that
// goes to several peers is counted several times, but is in memory only once.
constexpr size_t kUnsentOrders = 8;

// Up to this size, the posting thread sends a message itself while the loop sleeps, because a lone
// client may be waiting for it. Larger messages combine the work of many clients, and the posting
// thread is needed for others.
constexpr size_t kAtOnceBytesMax = 1024;

}  // namespace

class Network::Impl final : public Stage,
                            public IncomingOwner,
                            public std::enable_shared_from_this<Network::Impl> {
 public:
  struct Send {
    raft::NodeId to;
    Message message;
  };
  using Task = std::function<void(Impl&)>;
  using Order = std::variant<Send, Task>;

  Impl(Identity identity, NetworkOptions options, Handler& handler)
      : orders_(kUnsentOrders * options.unsent_bytes_max, loop_.waker()),
        context_{.loop = loop_,
                 .identity = std::move(identity),
                 .options = std::move(options),
                 .handler = handler} {
    const auto now = static_cast<uint64_t>(SystemClock().monotonic().count());
    context_.random = context_.identity.node.value() ^ now;
    loop_.host(*this);
  }

  Status listen();
  void start();
  void stop();
  uint16_t port() const { return listeners_.empty() ? uint16_t{0} : listeners_.front()->port(); }

  void post(Task task) { orders_.post(std::move(task)); }
  // Sends a small message immediately if the loop is asleep. Returns false and leaves `order`
  // untouched if it must be posted.
  bool send_at_once(Send& order, size_t bytes);
  void try_post(Order order, size_t bytes) {
    // Dropped if too much is waiting already. As on a connection, a long message counts less.
    (void)orders_.try_post(std::move(order),
                           std::min(bytes, context_.options.unsent_bytes_max / 2));
  }

  bool drain() override;
  void set_members(const std::vector<raft::Member>& members);
  void set_access(const Access& access);

  void joined(Incoming& incoming) override;
  void asked(Incoming& incoming, std::vector<std::string> words) override;
  void gone(Incoming& incoming) override;

 private:
  void carry_out(Send& order);
  void carry_out(Task& task) { task(*this); }
  void accept(net::Fd socket);
  void make_room_for_stranger();

  net::EventLoop loop_;
  Mailbox<Order> orders_;
  std::vector<Order> batch_;
  NetworkContext context_;
  std::vector<std::unique_ptr<net::Listener>> listeners_;
  std::map<raft::NodeId, Link> links_;
  // By id, so the oldest comes first.
  std::map<uint64_t, std::unique_ptr<Incoming>> incoming_;
  uint64_t last_incoming_ = 0;
  // The links among them: two connections for each node.
  std::map<std::pair<raft::NodeId, Purpose>, Incoming*> joined_;
  std::thread thread_;
};

// Start and stop

Status Network::Impl::listen() {
  if (context_.options.port == 0) return ok();
  for (std::string host : context_.options.bind) {
    // As in server.bind, an address with a leading minus may be missing.
    const bool optional = host.starts_with('-');
    if (optional) host.erase(0, 1);
    auto listener = net::Listener::open(
        loop_, net::Address{host, context_.options.port, {}},
        [this](net::Fd socket) { accept(std::move(socket)); },
        [this](const std::string& why) {
          context_.notes.say("accept", NoteSeverity::kWarning,
                             fmt::format("the peer port can't accept connections: {}", why));
        });
    if (listener) {
      listeners_.push_back(std::move(*listener));
    } else if (!optional) {
      return tl::unexpected(listener.error());
    } else {
      context_.handler.peer_note(NoteSeverity::kInfo, fmt::format("no peer port on {}: {}", host,
                                                                  listener.error().message));
    }
  }
  if (!listeners_.empty()) return ok();
  return fail("there is no address to bind the peer port {} to", context_.options.port);
}

void Network::Impl::start() {
  CHECK(!thread_.joinable());
  thread_ = start_thread([this] { loop_.run(); });
  pthread_setname_np(thread_.native_handle(), "peers");
}

void Network::Impl::stop() {
  if (!thread_.joinable()) return;
  loop_.stop();
  thread_.join();
  // A stopped loop neither answers nor accepts. Close everything, so that others notice
  // immediately.
  links_.clear();
  joined_.clear();
  incoming_.clear();
  listeners_.clear();
}

// Orders

bool Network::Impl::drain() {
  if (!orders_.drain(batch_)) return false;
  for (Order& order : batch_) {
    std::visit([this](auto& each) { carry_out(each); }, order);
  }
  batch_.clear();
  return true;
}

void Network::Impl::set_members(const std::vector<raft::Member>& members) {
  std::map<raft::NodeId, std::string> wanted;
  for (const raft::Member& member : members) {
    if (member.id != context_.identity.node) wanted[member.id] = member.peer_address;
  }
  std::erase_if(links_, [&](const auto& link) { return !wanted.contains(link.first); });
  for (const auto& [id, address] : wanted) {
    links_.try_emplace(id, context_, id).first->second.set_address(address);
  }
  std::erase_if(joined_, [&](const auto& joined) {
    std::string why = context_.handler.refusal_of(joined.first.first);
    if (why.empty()) return false;
    joined.second->refuse({"REMOVED", std::move(why)});
    return true;
  });
}

void Network::Impl::carry_out(Send& order) {
  const auto link = links_.find(order.to);
  if (link != links_.end()) link->second.send(std::move(order.message));
}

bool Network::Impl::send_at_once(Send& order, size_t bytes) {
  if (bytes > kAtOnceBytesMax || urgent_part(order.message)) return false;
  return loop_.borrow([&] {
    // Earlier orders must be executed first.
    if (!orders_.empty()) return false;
    carry_out(order);
    return true;
  });
}

void Network::Impl::set_access(const Access& access) {
  context_.identity.access = access;
  for (auto& [id, link] : links_) link.hurry();
  if (access.admits_anonymous(/*same_machine=*/true) || access.is_provisional) return;
  // A member that has just joined gets the generated secret over the links that it has.
  for (const auto& [id, incoming] : incoming_) {
    if (incoming->is_link() && links_.contains(incoming->from())) continue;
    if (!incoming->is_anonymous() && !(access.closed() && incoming->is_link())) continue;
    incoming->refuse({"REFUSED", "the peer port was closed to nodes that are not members"});
  }
}

// Connections from others

void Network::Impl::accept(net::Fd socket) {
  make_room_for_stranger();
  const uint64_t id = ++last_incoming_;
  incoming_[id] = std::make_unique<Incoming>(id, context_, *this, std::move(socket));
}

// Closes the oldest stranger of the host that has the most, so a host that floods the port only
// displaces itself.
void Network::Impl::make_room_for_stranger() {
  if (incoming_.size() - joined_.size() < kStrangersMax) return;
  std::map<std::string, size_t> strangers;
  for (const auto& [id, each] : incoming_) strangers[each->host()] += each->is_link() ? 0 : 1;
  const auto most =
      std::ranges::max_element(strangers, {}, [](const auto& of) { return of.second; });
  const auto oldest = std::ranges::find_if(incoming_, [&](const auto& each) {
    return !each.second->is_link() && each.second->host() == most->first;
  });
  if (oldest != incoming_.end()) incoming_.erase(oldest);
}

void Network::Impl::joined(Incoming& incoming) {
  Incoming*& current = joined_[{incoming.from(), incoming.purpose()}];
  // The node has dialled again, so its old connection is dead or obsolete.
  if (current != nullptr) current->replaced(incoming.host());
  current = &incoming;
  const auto link = links_.find(incoming.from());
  if (link != links_.end()) link->second.hurry();
}

void Network::Impl::asked(Incoming& incoming, std::vector<std::string> words) {
  // The handler may answer at any time, even after the network has been destroyed.
  auto answer = [weak = weak_from_this(), id = incoming.id()](bool ok, std::string text) {
    const auto impl = weak.lock();
    if (!impl) return;
    impl->post([id, ok, text = std::move(text)](Impl& network) {
      if (network.incoming_.contains(id)) network.incoming_.at(id)->answer(ok, text);
    });
  };
  context_.handler.outsider_request(std::move(words), std::move(answer));
}

void Network::Impl::gone(Incoming& incoming) {
  const auto joined = joined_.find({incoming.from(), incoming.purpose()});
  if (joined != joined_.end() && joined->second == &incoming) joined_.erase(joined);
  incoming_.erase(incoming.id());
}

// Network

Result<std::unique_ptr<Network>> Network::open(Identity identity, NetworkOptions options,
                                               Handler& handler) {
  CHECK(identity.node != raft::kNoNode);
  auto impl = std::make_shared<Impl>(std::move(identity), std::move(options), handler);
  const auto listening = impl->listen();
  if (!listening) return tl::unexpected(listening.error());
  return std::unique_ptr<Network>(new Network(std::move(impl)));
}

Network::Network(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}

Network::~Network() {
  stop();
}

void Network::start() {
  impl_->start();
}
void Network::stop() {
  impl_->stop();
}
uint16_t Network::port() const {
  return impl_->port();
}

void Network::post_access(Access access) {
  impl_->post([access = std::move(access)](Impl& impl) { impl.set_access(access); });
}

void Network::post_members(std::vector<raft::Member> members) {
  impl_->post([members = std::move(members)](Impl& impl) { impl.set_members(members); });
}

void Network::post_send(raft::NodeId to, Message message) {
  const size_t bytes = wire_bytes(message);
  Impl::Send order{to, std::move(message)};
  if (impl_->send_at_once(order, bytes)) return;
  impl_->try_post(std::move(order), bytes);
}

void Network::post_send_later(raft::NodeId to, Message message) {
  const size_t bytes = wire_bytes(message);
  impl_->try_post(Impl::Send{to, std::move(message)}, bytes);
}

}  // namespace kvorum::peer

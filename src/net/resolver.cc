#include "net/resolver.h"

#include <event2/event.h>
#include <netdb.h>

#include <algorithm>
#include <array>
#include <thread>

#include "base/check.h"

namespace kvorum::net {

namespace {

// Whoever owns an address chooses its reverse name, so that name alone proves nothing.
std::string confirmed_name_of(const std::string& ip) {
  const Resolver::Addresses given = resolve({ip, 0, {}}, true);
  std::array<char, NI_MAXHOST> name{};
  if (!given || getnameinfo(given->front().get(), given->front().size, name.data(), name.size(),
                            nullptr, 0, NI_NAMEREQD) != 0) {
    return {};
  }
  const Resolver::Addresses found = resolve({name.data(), 0, {}}, false);
  const bool leads_back =
      found && std::ranges::count(*found, given->front().text(), &SocketAddress::text) > 0;
  return leads_back ? name.data() : "";
}

}  // namespace

Resolver::Resolver(EventLoop& loop)
    : loop_(loop),
      answers_(std::make_shared<Answers>()),
      event_(event_new(loop.base(), answers_->waker.fd(), EV_READ | EV_PERSIST | EV_ET, answered,
                       this)) {
  CHECK(event_ != nullptr && event_add(event_.get(), nullptr) == 0);
  answers_->waker.prepare_sleep();
}

uint64_t Resolver::lookup(const Address& address, Done done) {
  return start(
      address.text(),
      [address] {
        return Answer{{}, resolve(address, false)};
      },
      [then = std::move(done)](const Answer& answer) { then(answer.addresses); });
}

uint64_t Resolver::lookup_name(const std::string& ip,
                               std::function<void(const std::string&)> done) {
  return start(
      "name of " + ip,
      [ip] {
        return Answer{{}, {}, confirmed_name_of(ip)};
      },
      [then = std::move(done)](const Answer& answer) { then(answer.host_name); });
}

uint64_t Resolver::start(const std::string& name, std::function<Answer()> find,
                         std::function<void(const Answer&)> done) {
  const uint64_t id = ++last_id_;
  waiting_.emplace(id, Waiting{name, std::move(done)});
  if (running_.insert(name).second) {
    std::thread([answers = answers_, run = std::move(find), name] {
      Answer answer = run();
      answer.name = name;
      answers->mailbox.post(std::move(answer));
    }).detach();
  }
  return id;
}

void Resolver::answered(int, short, void* self) {
  Resolver* resolver = static_cast<Resolver*>(self);
  resolver->loop_.enter_callback();
  do {
    resolver->answers_->waker.cancel_sleep();
    while (resolver->deliver()) {
    }
    resolver->answers_->waker.prepare_sleep();
  } while (resolver->deliver());
}

bool Resolver::deliver() {
  std::vector<Answer> batch;
  if (!answers_->mailbox.drain(batch)) return false;
  for (const Answer& answer : batch) {
    running_.erase(answer.name);
    // A callback may cancel other lookups or start new ones.
    std::vector<uint64_t> ids;
    for (const auto& [id, waiting] : waiting_) {
      if (waiting.name == answer.name) ids.push_back(id);
    }
    for (uint64_t id : ids) {
      auto node = waiting_.extract(id);
      if (!node.empty()) node.mapped().done(answer);
    }
  }
  return true;
}

}  // namespace kvorum::net

#include "frontend/consul/logins.h"

#include <utility>

namespace kvorum::consul {

namespace {

constexpr std::chrono::seconds kIdleLinkTime{2};
constexpr std::chrono::seconds kIdleLoginTime{60};
// Beyond it, unused logins are dropped without a delay.
constexpr size_t kIdleLoginsMax = 10'000;

client::LocalAccess access_with(Backend& backend, const Token& token, const net::Endpoints& from,
                                Backend::Purpose purpose) {
  client::Request hello{"HELLO", "3", "SETNAME", "consul"};
  if (token.given) hello.insert(hello.begin() + 2, {"AUTH", token.user, token.password});
  return {[&backend, from, purpose](net::Fd end) { backend.accept(std::move(end), from, purpose); },
          [hello] { return hello; }};
}

}  // namespace

Login::Login(net::EventLoop& loop, Backend& backend, const Token& token, const net::Endpoints& from)
    : users_version(backend.users_version()),
      reading(loop, access_with(backend, token, from, Backend::Purpose::kReading)),
      writing(loop, access_with(backend, token, from, Backend::Purpose::kWriting)) {}

Logins::Logins(net::EventLoop& loop, Backend& backend)
    : loop_(loop), backend_(backend), timer_(loop, [this] { drop_unused(); }) {
  timer_.every(std::chrono::seconds(1));
}

void Logins::log_in(const Token& token, const net::Endpoints& from, Login::Done done) {
  std::shared_ptr<Login>& current = current_[{std::string(net::host_of(from.peer)), token}];
  const bool is_usable = current && current->users_version == backend_.users_version() &&
                         (current->accepted || !current->waiting.empty());
  if (!is_usable) {
    if (current) outdated_.push_back(current);
    current = std::make_shared<Login>(loop_, backend_, token, from);
  }
  const std::shared_ptr<Login> login = current;
  login->used_at = loop_.now();
  if (login->accepted) return done(login);
  login->waiting.push_back(std::move(done));
  if (!is_usable) check(login, token.user);
}

void Logins::check(const std::shared_ptr<Login>& login, const std::string& user) {
  const auto accept = [weak = std::weak_ptr(login)](Rights rights) {
    const std::shared_ptr<Login> checked = weak.lock();
    checked->rights = std::move(rights);
    checked->accepted = true;
    for (const Login::Done& done : std::exchange(checked->waiting, {})) done(checked);
  };
  login->reading.call({}, [this, &waiting = login->waiting, user, accept](const auto& outcome) {
    if (outcome) return backend_.find_rights(user, accept);
    for (const auto& done : std::exchange(waiting, {})) done(tl::unexpected(outcome.error()));
  });
}

void Logins::drop_unused() {
  const Monotonic now = loop_.now();
  const auto is_unused = [now](const std::shared_ptr<Login>& login) {
    login->reading.close_if_idle_since(now - kIdleLinkTime);
    login->writing.close_if_idle_since(now - kIdleLinkTime);
    return login.use_count() == 1 && login->waiting.empty() && !login->reading.is_busy() &&
           !login->writing.is_busy();
  };
  std::erase_if(outdated_, is_unused);
  const bool crowded = current_.size() > kIdleLoginsMax;
  std::erase_if(current_, [&](const auto& each) {
    const Login& login = *each.second;
    return is_unused(each.second) &&
           (crowded || !login.accepted || now - login.used_at > kIdleLoginTime);
  });
}

}  // namespace kvorum::consul

#include "cli/agent/dialer.h"

#include <utility>
#include <vector>

namespace kvorum::cli::agent {

Dialer::Dialer(net::EventLoop& loop, client::Remote remote, Done done)
    : remote_(std::move(remote)), results_(loop, std::move(done)) {
  loop.host(results_);
  thread_.host(*this);
  thread_.start();
}

bool Dialer::Results::drain() {
  std::vector<Result<Dialed>> all;
  if (!mailbox.drain(all)) return false;
  for (Result<Dialed>& each : all) done(std::move(each));
  return true;
}

bool Dialer::drain() {
  std::vector<std::vector<std::string>> all;
  if (!requests_.drain(all)) return false;
  for (const std::vector<std::string>& members : all) {
    results_.mailbox.post(connect(members).map_error([](Error why) {
      const auto has = [&](const char* words) {
        return why.message.find(words) != std::string::npos;
      };
      if (has("malformed reply") || has("no reply in time")) {
        why.message +=
            ". Check that --nodes has client ports, such as 6379, and whether they need --tls";
      }
      return why;
    }));
  }
  return true;
}

Result<Dialed> Dialer::connect(const std::vector<std::string>& members) {
  std::vector<net::Address> addresses;
  addresses.reserve(members.size());
  for (const std::string& member : members) addresses.push_back(net::parse_address(member).value());
  remote_.set_nodes(std::move(addresses));
  std::string failures;
  for (size_t tried = 0; tried < remote_.nodes().size(); ++tried) {
    if (const auto connected = remote_.connect(); !connected) {
      return fail("{}{}", failures, connected.error().message);
    }
    const std::string member = remote_.node().text();
    const client::Expected<resp::Value> reply = remote_.call({"CLIENT", "CONSUL"});
    if (reply) {
      const client::Login& login = remote_.login();
      consul::Token token{login.user.empty() ? "default" : login.user, login.password,
                          login.needs_auth()};
      std::string peer = net::peer_text(remote_.fd());
      return Dialed{remote_.release(), member, std::move(peer), std::move(token)};
    }
    const std::string& message = reply.error().message;
    if (!message.starts_with(member)) failures += member + ": ";
    failures.append(message).append("; ");
    remote_.disconnect();
  }
  failures.resize(failures.size() - 2);
  return fail("{}", failures);
}

}  // namespace kvorum::cli::agent

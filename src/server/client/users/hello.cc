#include "server/client/users/hello.h"

#include <fmt/format.h>

#include <string>

#include "resp/decimal.h"
#include "server/client/text.h"
#include "server/client/users/users.h"
#include "server/session/authentication.h"
#include "server/topology/replication.h"

namespace kvorum::server {

namespace {

using command::Args;

constexpr std::string_view kNotAuthenticated =
    "NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO "
    "<proto> AUTH <user> <pass> option can be used to authenticate the client and select the RESP "
    "protocol version at the same time";

struct Hello {
  resp::Protocol protocol = resp::Protocol::kResp2;
  std::optional<Credentials> login;
  std::optional<std::string_view> name;
  std::string error;  // empty if the arguments are valid
};

Hello parse_hello(resp::Protocol current, Args args) {
  Hello request;
  request.protocol = current;
  auto refuse = [&](std::string error) {
    request.error = std::move(error);
    return request;
  };
  if (args.size() >= 2) {
    const std::optional<int64_t> version = resp::parse_integer(args[1]);
    if (!version) return refuse("ERR Protocol version is not an integer or out of range");
    if (*version != 2 && *version != 3) return refuse("NOPROTO unsupported protocol version");
    request.protocol = static_cast<resp::Protocol>(*version);
  }
  for (size_t i = 2; i < args.size();) {
    if (same_word(args[i], "auth") && i + 2 < args.size()) {
      request.login = Credentials{args[i + 1], args[i + 2]};
      i += 3;
    } else if (same_word(args[i], "setname") && i + 1 < args.size()) {
      request.name = args[i + 1];
      if (!valid_client_name(args[i + 1])) return refuse(std::string(kBadClientName));
      i += 2;
    } else {
      return refuse(fmt::format("ERR Syntax error in HELLO option '{}'", args[i]));
    }
  }
  return request;
}

// Why this HELLO is refused; empty if it is accepted.
std::string_view refusal(const Session& session, const Users& users, const Hello& request) {
  if (!request.error.empty()) return request.error;
  if (!request.login) return must_authenticate(session) ? kNotAuthenticated : std::string_view();
  const bool is_right = users.is_right(session, request.login->user, request.login->password);
  return is_right ? std::string_view() : users.login_refusal(session);
}

void describe_server(ClientContext& client,
                     FunctionRef<std::shared_ptr<const Topology>()> topology) {
  // The reply is in the protocol that HELLO has just chosen.
  resp::ReplyWriter reply(client.reply().buffer(), client.session().protocol);
  const std::string_view own_mode = client.session().port->mode;
  const std::string& zone = client.config().announce.availability_zone;
  reply.map(size_t{6} + size_t{own_mode.empty()} + size_t{!zone.empty()});
  reply.bulk("server");
  reply.bulk("redis");
  reply.bulk("version");
  reply.bulk(kRedisVersion);
  reply.bulk("proto");
  reply.integer(static_cast<int64_t>(client.session().protocol));
  reply.bulk("id");
  reply.integer(static_cast<int64_t>(client.session().id));
  reply.bulk("mode");
  if (!own_mode.empty()) {
    reply.bulk(own_mode);
  } else {
    reply.bulk(client.config().server.mode == ServerMode::kCluster ? "cluster" : "standalone");
    reply.bulk("role");
    reply.bulk(appears_as_replica(*topology(), client.config()) ? "replica" : "master");
  }
  reply.bulk("modules");
  reply.array(0);
  if (zone.empty()) return;
  reply.bulk("availability_zone");
  reply.bulk(zone);
}

}  // namespace

void hello(ClientContext& client, Args args, Users& users,
           FunctionRef<std::shared_ptr<const Topology>()> topology) {
  Session& session = client.session();
  const Hello request = parse_hello(session.protocol, args);
  const std::string_view error = refusal(session, users, request);
  if (request.error.empty() && request.login)
    users.log_in(session, request.login->user, request.login->password);
  if (!error.empty()) return client.reply().error(error);
  if (request.name) session.info.name = *request.name;
  session.protocol = request.protocol;
  describe_server(client, topology);
}

std::optional<Credentials> hello_credentials(Args args) {
  const Hello request = parse_hello(resp::Protocol::kResp2, args);
  return request.error.empty() ? request.login : std::nullopt;
}

resp::Protocol protocol_after_hello(const Session& session, resp::Protocol current,
                                    const Users& users, Args args) {
  const Hello request = parse_hello(current, args);
  return refusal(session, users, request).empty() ? request.protocol : current;
}

}  // namespace kvorum::server

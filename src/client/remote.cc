#include "cli/client.h"

#include <algorithm>
#include <cstdlib>

#include "config/read_file.h"

namespace kvorum::cli {

namespace {

constexpr Millis kPauseBetweenCalls{100};
constexpr std::string_view kErrorsOfOneNode[] = {
    "CLUSTERDOWN", "LOADING", "STALE", "TRYAGAIN", "UNCERTAIN", "ERR max number of clients"};

bool calls_for_another_node(const resp::Value& reply) {
  return reply.is_error() && std::ranges::any_of(kErrorsOfOneNode, [&](std::string_view start) {
           return reply.text.starts_with(start);
         });
}

Result<std::vector<net::Address>> parse_nodes(std::string_view list) {
  std::vector<net::Address> nodes;
  while (true) {
    const size_t comma = list.find(',');
    auto address = net::parse_address(list.substr(0, comma));
    if (!address) return fail("--nodes: {}", address.error().message);
    nodes.push_back(std::move(*address));
    if (comma == std::string_view::npos) return nodes;
    list.remove_prefix(comma + 1);
  }
}

Result<std::string> read_password(const std::string& file) {
  if (file.empty()) {
    const char* password = std::getenv("KVORUM_PASSWORD");
    return password == nullptr ? "" : password;
  }
  const auto content = config::read_file(file);
  if (!content) return fail("--password-file: {}", content.error().message);
  return content->substr(0, content->find('\n'));
}

}  // namespace

void ClientOptions::add_to(Flags& flags) {
  flags.add("--nodes", &nodes, "Client addresses of the nodes, separated by commas");
  flags.add("--user", &user, "User to log in as");
  flags.add("--password-file", &password_file, "File with the password; or set KVORUM_PASSWORD");
  flags.add("--db", &db, "Database number");
  flags.add("--timeout", &timeout, "How long to wait for a node before trying the next");
  flags.add("--tls", &tls.enabled, "Connect with TLS; implied by --cacert and --cert");
  flags.add("--cacert", &tls.ca_file, "Authorities to trust instead of the system's (PEM)");
  flags.add("--cert", &tls.cert_file, "Client certificate (PEM)");
  flags.add("--key", &tls.key_file, "Private key of the client certificate (PEM)");
}

Result<Client> Client::create(const ClientOptions& options) {
  if (options.timeout <= Millis(0)) return fail("--timeout must be greater than zero");
  auto nodes = parse_nodes(options.nodes);
  if (!nodes) return tl::unexpected(nodes.error());
  const auto password = read_password(options.password_file);
  if (!password) return tl::unexpected(password.error());
  auto tls = load_tls(options.tls);
  if (!tls) return tl::unexpected(tls.error());

  Client client;
  client.nodes_ = std::move(*nodes);
  client.timeout_ = options.timeout;
  client.tls_ = std::move(*tls);
  if (!options.user.empty() || !password->empty()) {
    client.greeting_.push_back(
        {"AUTH", options.user.empty() ? "default" : options.user, *password});
  }
  if (options.db != 0) client.greeting_.push_back({"SELECT", std::to_string(options.db)});
  return client;
}

Status Client::connect(Deadline deadline) {
  if (transport_) return ok();
  rejected_ = false;
  std::string failures;
  for (size_t tried = 0; tried < nodes_.size(); ++tried) {
    const Status connected = connect_to_current(std::min(deadline, now() + timeout_));
    if (connected) {
      rejected_ = false;
      return ok();
    }
    failures.append(tried == 0 ? "" : "; ").append(connected.error().message);
    if (now() >= deadline) break;
  }
  return fail("{}", failures);
}

Status Client::connect_to_current(Deadline deadline) {
  transport_ = std::make_unique<Transport>();
  parser_ = std::make_unique<resp::ReplyParser>();
  if (const Status opened = transport_->connect(nodes_[current_], tls_, deadline); !opened) {
    if (transport_->certificate_invalid()) rejected_ = true;
    return abandon_node(opened.error().message);
  }
  for (const Request& request : greeting_) {
    const auto reply = exchange(request, deadline);
    if (!reply) return tl::unexpected(reply.error());
    if (reply->is_error()) {
      rejected_ = true;
      return abandon_node(reply->text);
    }
  }
  return ok();
}

void Client::disconnect() {
  if (transport_) current_ = (current_ + 1) % nodes_.size();
  transport_.reset();
}

tl::unexpected<Error> Client::abandon_node(const std::string& message) {
  const std::string node = nodes_[current_].text();
  disconnect();
  return fail("{}: {}", node, message);
}

Result<resp::Value> Client::call(const Request& request, Deadline deadline) {
  if (const Status connected = connect(deadline); !connected) {
    return tl::unexpected(connected.error());
  }
  return exchange(request, std::min(deadline, now() + timeout_));
}

Result<resp::Value> Client::call_with_retries(const Request& request, Deadline deadline) {
  while (true) {
    auto reply = call(request, deadline);
    const Deadline again = now() + kPauseBetweenCalls;
    if (reply || rejected_ || again >= deadline) return reply;
    wait_readable({}, again);
  }
}

Result<resp::Value> Client::exchange(const Request& request, Deadline deadline) {
  if (const Status sent = send(request, deadline); !sent) return tl::unexpected(sent.error());
  auto reply = receive(deadline);
  if (!reply) return tl::unexpected(reply.error());
  if (!*reply) return abandon_node("no reply in time");
  if (calls_for_another_node(**reply)) return abandon_node((*reply)->text);
  return std::move(**reply);
}

std::string encode_request(const Request& request) {
  std::string bytes = fmt::format("*{}\r\n", request.size());
  for (const std::string& word : request) bytes += fmt::format("${}\r\n{}\r\n", word.size(), word);
  return bytes;
}

Status Client::send(const Request& request, Deadline deadline) {
  if (!transport_) return fail("not connected to a node");
  const Status written =
      transport_->write(encode_request(request), std::min(deadline, now() + timeout_));
  if (!written) return abandon_node(written.error().message);
  return ok();
}

Result<std::optional<resp::Value>> Client::receive(Deadline deadline) {
  if (!transport_) return fail("not connected to a node");
  while (true) {
    auto reply = parser_->next();
    if (!reply) return abandon_node(reply.error().message);
    if (*reply) return reply;
    const auto bytes = transport_->read(deadline);
    if (!bytes) return abandon_node(bytes.error().message);
    if (bytes->empty()) return reply;
    parser_->feed(*bytes);
  }
}

}  // namespace kvorum::cli

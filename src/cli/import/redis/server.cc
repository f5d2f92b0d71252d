#include "cli/import/redis/server.h"

#include <algorithm>
#include <sstream>

#include "base/parse_number.h"
#include "cli/import/redis/shards.h"
#include "cli/subcommands.h"
#include "net/address.h"
#include "resp/request_writer.h"

namespace kvorum::import::redis {

namespace {

// Empty if INFO has no such field.
std::string info_text(std::string_view info, const std::string& name) {
  const size_t start = info.find("\n" + name + ":");
  if (start == std::string_view::npos) return "";
  info.remove_prefix(start + name.size() + 2);
  return std::string(info.substr(0, info.find_first_of(" \r\n")));
}

// The digits at the start of a field of INFO.
std::optional<uint64_t> info_number(std::string_view info, const std::string& name) {
  const std::string text = info_text(info, name);
  return parse_number<uint64_t>(text.substr(0, text.find_first_not_of("0123456789")));
}

// Some hosted servers have none.
std::string run_id_in(const std::string& info) {
  const std::string id = info_text(info, "run_id");
  return id.empty() ? "?" : id;
}

// `info` comes from a server on `host`.
ReplicationState replication_in(const std::string& info, const std::string& host) {
  ReplicationState state;
  state.id = info_text(info, "master_replid");
  const auto offset = info_number(info, "master_repl_offset");
  state.has_offset = offset.has_value();
  state.offset = offset.value_or(0);
  state.received = info_number(info, "slave_read_repl_offset").value_or(0);
  state.former_id = info_text(info, "master_replid2");
  state.former_end = info_number(info, "second_repl_offset").value_or(0);
  while (true) {
    std::string replica = info_text(info, fmt::format("slave{}", state.replicas.size()));
    if (replica.empty()) break;
    state.replicas.push_back(std::move(replica));
  }
  const std::string link = info_text(info, "master_link_status");
  if (link.empty()) return state;
  state.detached = link != "up" || info_number(info, "master_sync_in_progress") == 1U;
  net::Address& master = state.master.emplace();
  master.host = info_text(info, "master_host");
  if (net::is_loopback_host(master.host) && !net::is_loopback_host(host)) master.host = host;
  master.port = static_cast<uint16_t>(info_number(info, "master_port").value_or(0));
  return state;
}

// The host is written as in --nodes. curl_url would accept mistakes such as redis:///name.
Result<net::Address> address_in(const std::string& url) {
  std::string host = url.substr(url.find("://") + 3);
  // They may contain a password, so the URL is not printed.
  if (host.find('?') != std::string::npos) {
    return fail("the URL cannot have parameters; use redis://[user:password@]host:port");
  }
  if (host.ends_with('/')) host.pop_back();
  if (host.find('/') != std::string::npos) {
    return fail("remove the path from {}; --map chooses databases", url);
  }
  if (host.ends_with(']') || host.find(':') == std::string::npos) host += ":6379";
  return net::parse_address(host);
}

Status check_not_busy(const Request& request, const resp::Value& reply) {
  // INFO works meanwhile, and lists only the databases that are loaded so far.
  if (request[0] == "INFO" && info_number(reply.text, "loading") == 1U) {
    return fail("it is loading its data");
  }
  if (!reply.is_error()) return ok();
  const client::ErrorKind kind = client::classify(reply.text).kind;
  const bool busy = kind == client::ErrorKind::kLoading || kind == client::ErrorKind::kBusy ||
                    reply.text.starts_with("MASTERDOWN ");
  return busy ? fail("{}", reply.text) : ok();
}

}  // namespace

Status Server::open(const SourceOptions& options) {
  if (Status opened = open_node(options); !opened || !in_cluster_) return opened;
  auto shards = std::make_shared<Shards>();
  return shards->open(*this, address_.host, options).map([&] { shards_ = std::move(shards); });
}

Status Server::open_node(const SourceOptions& options) {
  options_ = options;
  connect_timeout_ = options.timeout;
  const auto address = address_in(options.location);
  if (!address) return tl::unexpected(address.error());
  address_ = *address;
  auto transport = connect();
  if (!transport) return fail("{}: {}", options.location, transport.error().message);
  transport_ = std::move(*transport);

  const auto text = info("default");
  if (!text) return tl::unexpected(text.error());
  // It might be the target itself, which --replace would empty.
  if (info_number(*text, "kvorum_version")) {
    return fail("{} is a kvorum node; restore a backup of it instead", options.location);
  }
  // It looks like an empty server, so --repair would delete every key.
  if (info_number(*text, "sentinel_masters")) {
    return fail("{} is a Sentinel; use the address of its master", options.location);
  }
  in_cluster_ = info_number(*text, "cluster_enabled") == 1U;
  old_ = info_number(*text, "redis_version") < 7U;
  return ok();
}

Result<client::Transport> Server::connect() const {
  client::Transport transport;
  const auto failure = options_.credentials->log_in(
      [&](const client::Login& login) { return try_login(transport, login); });
  if (failure) return fail("{}", failure->message);
  return transport;
}

std::optional<client::LoginFailure> Server::try_login(client::Transport& transport,
                                                      const client::Login& login) const {
  using client::LoginFailure;
  transport = client::Transport();
  const Status connected = transport.connect(address_, login.tls, cli::now() + connect_timeout_);
  if (!connected) return LoginFailure{connected.error().message};
  if (!login.needs_auth() && !login.needs_reply) return std::nullopt;
  Request auth{"AUTH", login.password};
  if (!login.user.empty()) auth.insert(auth.begin() + 1, login.user);
  const auto replies = exchange(transport, {login.needs_auth() ? auth : Request{"PING"}});
  if (!replies) return LoginFailure{replies.error().message};
  if (!login.needs_auth() || !replies->front().is_error()) return std::nullopt;
  return LoginFailure{replies->front().text, LoginFailure::Cause::kPassword};
}

Result<Replies> Server::exchange(client::Transport& transport, const Requests& requests) const {
  constexpr size_t kDumpBytesMax = size_t{16} << 30;
  std::string bytes;
  for (const Request& request : requests) resp::append_request(bytes, request);
  const Status sent = transport.write(bytes, cli::now() + options_.timeout);
  if (!sent) return tl::unexpected(sent.error());
  resp::ReplyParser parser({.bulk_bytes_max = kDumpBytesMax});
  Replies replies;
  while (replies.size() < requests.size()) {
    auto reply = parser.next();
    if (!reply) return tl::unexpected(reply.error());
    if (*reply) {
      const Status ready = check_not_busy(requests[replies.size()], **reply);
      if (!ready) return tl::unexpected(ready.error());
      replies.push_back(std::move(**reply));
      continue;
    }
    const auto received = transport.read(cli::now() + options_.timeout);
    if (!received) return tl::unexpected(received.error());
    if (received->empty()) return fail("no reply in time");
    parser.feed(*received);
  }
  return replies;
}

Result<Replies> Server::read(const Requests& requests) {
  if (shards_) return shards_->read(requests);
  const cli::Deadline deadline = cli::now() + options_.timeout;
  while (true) {
    const bool check_process = !transport_ && !pinned_run_id_.empty();
    Status connected = transport_ ? ok() : connect().map([&](client::Transport&& fresh) {
      transport_ = std::move(fresh);
    });
    if (connected && check_process) {
      const auto about = exchange(*transport_, {{"INFO", "server"}});
      if (!about) {
        connected = tl::unexpected(about.error());
      } else if (run_id_in(about->front().text) != pinned_run_id_) {
        transport_.reset();
        return fail("{}", kSourceRestarted);
      }
    }
    auto replies = connected.and_then([&] { return exchange(*transport_, requests); });
    if (replies) return replies;
    transport_.reset();
    const std::string& reason = replies.error().message;
    if (cli::now() >= deadline) return fail("the source is unavailable: {}", reason);
    cli::report("waiting for the source: " + reason);
    cli::wait_readable({}, cli::now() + cli::Millis(500));
  }
}

Result<std::string> Server::pin_process() {
  if (shards_) return shards_->pin_process();
  const auto text = info("server");
  if (!text) return tl::unexpected(text.error());
  pinned_run_id_ = run_id_in(*text);
  return pinned_run_id_;
}

Status Server::scan(uint64_t db, const Target::VisitKeys& visit) {
  if (shards_) return shards_->scan(db, visit);
  std::string cursor = "0";
  do {
    const auto replies = read({{"SELECT", std::to_string(db)}, {"SCAN", cursor, "COUNT", "200"}});
    if (!replies) return tl::unexpected(replies.error());
    const Replies& page = replies->back().elements;
    if (page.size() != 2) return fail("the source refuses SCAN: {}", replies->back().text);
    cursor = page[0].text;
    std::vector<std::string> keys;
    for (const resp::Value& key : page[1].elements) keys.push_back(key.text);
    if (Status visited = visit(keys); !visited) return visited;
  } while (cursor != "0");
  return ok();
}

Result<std::string> Server::info(const std::string& section) {
  // The first request makes read() wait while the server loads.
  const auto replies = read({{"INFO", "persistence"}, {"INFO", section}});
  if (!replies) return tl::unexpected(replies.error());
  const resp::Value& reply = replies->back();
  if (reply.is_error()) return fail("the source refuses INFO: {}", reply.text);
  return reply.text;
}

Result<KeyCounts> Server::key_counts() {
  if (shards_) return shards_->key_counts();
  const auto text = info("keyspace");
  if (!text) return tl::unexpected(text.error());
  KeyCounts counts;
  std::istringstream lines(*text);
  for (std::string line; std::getline(lines, line);) {
    uint64_t db = 0;
    if (line.starts_with("db") && parse_number(line.substr(2, line.find(':') - 2), db)) {
      const size_t start = line.find('=') + 1;  // db0:keys=1,expires=0
      const std::string keys = line.substr(start, line.find_first_of(",\r") - start);
      counts[db] = parse_number<uint64_t>(keys).value_or(0);
    }
  }
  return counts;
}

Result<ReplicationState> Server::replication() {
  if (shards_) return ReplicationState();
  return info("replication").map([this](const std::string& text) {
    return replication_in(text, address_.host);
  });
}

Result<ReplicationState> Server::replication_of(const net::Address& address,
                                                cli::Millis patience) const {
  Server other;
  other.options_ = options_;
  other.options_.timeout = patience;
  other.address_ = address;
  Result<client::Transport> transport = client::Transport();
  if (options_.credentials->uses_tls()) {
    transport = other.connect();
  } else if (const auto failure = other.try_login(*transport, client::Login())) {
    return fail("{}", failure->message);
  }
  if (!transport) return tl::unexpected(transport.error());
  const auto replies = other.exchange(*transport, {{"INFO", "replication"}});
  if (!replies) return tl::unexpected(replies.error());
  return replication_in(replies->front().text, address.host);
}

}  // namespace kvorum::import::redis

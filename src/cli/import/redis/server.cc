#include "cli/import/redis/server.h"

#include <algorithm>
#include <sstream>

#include "base/parse_number.h"
#include "cli/import/redis/shards.h"
#include "cli/subcommands.h"
#include "resp/request_writer.h"

namespace kvorum::import::redis {

namespace {

// The digits at the start of a field of INFO.
std::optional<uint64_t> info_number(std::string_view info, const std::string& name) {
  const size_t start = info.find("\n" + name + ":");
  if (start == std::string_view::npos) return std::nullopt;
  info.remove_prefix(start + name.size() + 2);
  return parse_number<uint64_t>(info.substr(0, info.find_first_not_of("0123456789")));
}

// Some hosted servers have none.
std::string run_id_in(const std::string& info) {
  constexpr std::string_view kField = "run_id:";
  std::istringstream words(info);
  for (std::string word; words >> word;) {
    if (word.starts_with(kField) && word != kField) return word.substr(kField.size());
  }
  return "?";
}

Result<net::Address> address_in(const std::string& url) {
  std::string host = url.substr(url.find("://") + 3);
  // They may contain a password, so the URL is not printed.
  if (host.find('?') != std::string::npos) {
    return fail("the URL cannot have parameters; use redis://[user:password@]host:port");
  }
  if (host.ends_with('/')) host.pop_back();
  if (host.find('/') != std::string::npos) {
    return fail("all databases are copied; remove the path from {}", url);
  }
  if (host.ends_with(']') || host.find(':') == std::string::npos) host += ":6379";
  return net::parse_address(host);
}

bool is_busy(const resp::Value& reply) {
  if (!reply.is_error()) return false;
  const client::ErrorKind kind = client::classify(reply.text).kind;
  return kind == client::ErrorKind::kLoading || kind == client::ErrorKind::kBusy;
}

}  // namespace

Status Server::open(const SourceOptions& options) {
  if (Status opened = open_node(options); !opened || !in_cluster_) return opened;
  auto shards = std::make_shared<Shards>();
  return shards->open(*this, address_.host, options).map([&] { shards_ = std::move(shards); });
}

Status Server::open_node(const SourceOptions& options) {
  options_ = options;
  options_.tls.enabled = options.location.starts_with("rediss:");
  const auto address = address_in(options.location);
  if (!address) return tl::unexpected(address.error());
  address_ = *address;
  const auto tls = client::load_tls(options_.tls);
  if (!tls) return tl::unexpected(tls.error());
  tls_ = *tls;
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
  const Status connected = transport.connect(address_, tls_, cli::now() + options_.timeout);
  if (!connected) return tl::unexpected(connected.error());
  if (options_.user.empty() && options_.password.empty()) return transport;
  Request login{"AUTH", options_.password};
  if (!options_.user.empty()) login.insert(login.begin() + 1, options_.user);
  auto replies = exchange(transport, {login});
  if (replies && replies->front().is_error() && !options_.verbatim_password.empty()) {
    login.back() = options_.verbatim_password;
    replies = exchange(transport, {login});
  }
  if (!replies) return tl::unexpected(replies.error());
  if (replies->front().is_error()) return fail("{}", replies->front().text);
  return transport;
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
      if (is_busy(**reply)) return fail("{}", (*reply)->text);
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
  const auto replies = read({{"INFO", section}});
  if (!replies) return tl::unexpected(replies.error());
  const resp::Value& reply = replies->front();
  if (reply.is_error()) return fail("the source refuses INFO: {}", reply.text);
  return reply.text;
}

Result<std::set<uint64_t>> Server::used_databases() {
  if (shards_) return shards_->used_databases();
  const auto text = info("keyspace");
  if (!text) return tl::unexpected(text.error());
  std::set<uint64_t> databases;
  std::istringstream lines(*text);
  for (std::string line; std::getline(lines, line);) {
    uint64_t db = 0;
    if (line.starts_with("db") && parse_number(line.substr(2, line.find(':') - 2), db)) {
      databases.insert(db);
    }
  }
  return databases;
}

Result<uint64_t> Server::replication_offset() {
  const auto text = info("replication");
  if (!text) return tl::unexpected(text.error());
  if (const auto offset = info_number(*text, "master_repl_offset")) return *offset;
  return fail("the source does not tell its replication offset; add --scan");
}

}  // namespace kvorum::import::redis

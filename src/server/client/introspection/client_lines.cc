#include "server/client/introspection/client_lines.h"

#include <fmt/format.h>

#include <chrono>

#include "net/connection.h"

namespace kvorum::server {

namespace {

int64_t seconds(Monotonic time) {
  return std::chrono::duration_cast<std::chrono::seconds>(time).count();
}

// What the loop waits for on this connection: r for readable, w for writable.
std::string events(const net::Connection& connection) {
  std::string letters;
  if (!connection.reading_paused()) letters.push_back('r');
  if (connection.output_bytes() > 0) letters.push_back('w');
  return letters;
}

int64_t queued_commands(const Session& session) {
  return session.transaction.open ? static_cast<int64_t>(session.transaction.commands.size()) : -1;
}

std::string_view last_command(const Session& session, const AskingClient& asker) {
  if (session.id != asker.id) return session.info.last_command;
  return session.running ? "exec" : asker.command;
}

}  // namespace

bool is_unix_socket(std::string_view address) {
  return address.starts_with('/') || address.ends_with(":0");
}

std::string client_flags(const Session& session, bool asks) {
  const bool paused = session.requests.awaited() == Awaited::kEndOfPause;
  std::string letters;
  if (session.monitor) letters.push_back('O');
  if (session.subscribed()) letters.push_back('P');
  if (session.transaction.open) letters.push_back('x');
  if ((session.requests.is_held_up() || paused) && !asks) letters.push_back('b');
  if (session.tracking != nullptr) {
    letters.push_back('t');
    if (session.tracking->redirect_broken) letters.push_back('R');
    if (session.tracking->options.broadcast) letters.push_back('B');
  }
  if (session.closing) letters.push_back('c');
  if (is_unix_socket(session.info.address)) letters.push_back('U');
  if (session.consistency == Consistency::kEventual) letters.push_back('r');
  if (session.no_evict) letters.push_back('e');
  if (session.info.no_touch) letters.push_back('T');
  return letters.empty() ? "N" : letters;
}

std::string client_line(const Session& session, Monotonic now, const AskingClient& asker) {
  const net::Connection& connection = *session.connection;
  const bool asks = session.id == asker.id;
  const size_t input = connection.input_bytes();
  const size_t output = connection.output_bytes();
  const size_t queued = session.transaction.bytes;
  const size_t memory = sizeof(Session) + sizeof(net::Connection) + input + output + queued +
                        session.info.name.size() + session.info.library_name.size() +
                        session.info.library_version.size();
  return fmt::format(
      "id={} addr={} laddr={} fd={} name={} age={} idle={} flags={} db={} sub={} psub={} ssub={} "
      "multi={} watch={} qbuf={} qbuf-free=0 argv-mem={} multi-mem={} rbs=0 rbp=0 obl={} oll=0 "
      "omem={} tot-mem={} events={} cmd={} user={} redir={} resp={} lib-name={} lib-ver={}\n",
      session.id, session.info.address, session.info.local_address, connection.fd(),
      session.info.name, seconds(now - session.info.connected_at),
      asks ? 0 : seconds(now - connection.active_at()), client_flags(session, asks),
      session.database, session.subscriptions.channels.size(),
      session.subscriptions.patterns.size(), session.subscriptions.shard_channels.size(),
      queued_commands(session), session.watched.size(), input, asks ? asker.argument_bytes : 0,
      queued, output, output, memory, events(connection), last_command(session, asker),
      session.account->user.name, session.redirect(), static_cast<int>(session.protocol),
      session.info.library_name, session.info.library_version);
}

}  // namespace kvorum::server

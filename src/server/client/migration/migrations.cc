#include "server/client/migration/migrations.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "command/keys/dumped_types.h"
#include "resp/request_writer.h"
#include "server/client_memory.h"
#include "server/session/authentication.h"
#include "server/writes/auditing.h"
#include "state/database.h"

namespace kvorum::server {

namespace {

constexpr std::string_view kTooMuch =
    "ERR all values that are being migrated would take more than half of server.max_pending_bytes: "
    "migrate fewer keys at once";

void add_request(const std::vector<std::string>& words, MigrationTarget::Requests& requests) {
  resp::append_request(requests.bytes, words);
  ++requests.count;
}

MigrationTarget::Requests greeting(const MigrationRequest& request) {
  MigrationTarget::Requests requests;
  if (!request.auth.empty()) {
    std::vector<std::string> words = {"AUTH"};
    words.insert(words.end(), request.auth.begin(), request.auth.end());
    add_request(words, requests);
  }
  add_request({"SELECT", std::to_string(request.target_database)}, requests);
  return requests;
}

// The rest of a key's life in milliseconds; 0: it does not expire. The target's clock may differ
// from ours, so this is not a point in time.
uint64_t time_to_live(const command::Keyspace& keys, const storage::KeyHeader& header) {
  if (header.deadline == 0) return 0;
  return header.deadline - std::min(header.deadline - 1, keys.now());
}

}  // namespace

void Migrations::start(ClientContext& client, const MigrationRequest& request) {
  const size_t bytes_max = reply_bytes_max(loop_.config());
  Copies copies;
  const bool whole = reader_.look([&](const command::DataView& view) {
    command::Keyspace keys(view, reader_.now(loop_.now()), 0);
    copies = read(request, keys, bytes_max - std::min(bytes_max, bytes_));
  });
  if (!whole) return client.reply().error(why_view_is_lost(loop_.node.state));
  if (copies.too_long) return client.reply().error(kTooMuch);
  if (copies.keys.empty()) return client.reply().simple("NOKEY");
  const uint64_t number = ++last_number_;
  const size_t bytes = copies.requests.bytes.size();
  bytes_ += bytes;
  Migration migration{.responder = client.reply_later(),
                      .session = client.session().reference(),
                      .author = author_of_keys(client.node(), client.session()),
                      .caller = std::string(caller_of(client.session())),
                      .copy = request.copy,
                      .bytes = bytes,
                      .keys = std::move(copies.keys),
                      .target = std::make_unique<MigrationTarget>(loop_.events, request.timeout),
                      .removals = {},
                      .error = {}};
  Migration& added = running_.emplace(number, std::move(migration)).first->second;
  added.target->call(
      request.target, greeting(request), std::move(copies.requests),
      [this, number](const MigrationTarget::Answer& answer) { answered(number, answer); });
}

Migrations::Copies Migrations::read(const MigrationRequest& request, command::Keyspace& keys,
                                    size_t bytes_max) const {
  Copies copies;
  resp::ReplyWriter writer(copies.requests.bytes, resp::Protocol::kResp2, bytes_max);
  for (const std::string& name : request.keys) {
    const std::string key = command::qualify(request.database, name);
    const std::optional<storage::Record> record =
        keys.find_stored(key, command::Keyspace::Miss::kQuiet);
    if (!record) continue;
    const storage::KeyHeader header = record->header;
    const std::optional<std::string> payload = command::dump(keys, *record, writer);
    if (writer.incomplete()) break;
    if (!payload) continue;
    writer.array(request.replace ? 5 : 4);
    writer.bulk("RESTORE");
    writer.bulk(name);
    writer.bulk(std::to_string(time_to_live(keys, header)));
    writer.bulk(*payload);
    if (request.replace) writer.bulk("REPLACE");
    ++copies.requests.count;
    copies.keys.push_back({key, header.modified});
  }
  copies.too_long = writer.incomplete();
  return copies;
}

void Migrations::answered(uint64_t number, const MigrationTarget::Answer& answer) {
  const auto found = running_.find(number);
  Migration& migration = found->second;
  bytes_ -= migration.bytes;
  for (size_t i = 0; i < answer.errors.size(); ++i) {
    const std::string& error = answer.errors[i];
    if (!error.empty()) {
      if (migration.error.empty()) {
        migration.error = "ERR Target instance replied with error: " + error;
      }
    } else if (!migration.copy) {
      remove_key(number, migration, migration.keys[i]);
    }
  }
  if (migration.error.empty()) migration.error = answer.failure;
  if (!migration.removals.empty()) writes_.flush();  // this turn's writes were already sent
  finish_if_done(found);
}

void Migrations::remove_key(uint64_t number, Migration& migration, const command::Watched& key) {
  WriteTarget target{.slot = migration.session.slot, .session_id = migration.session.session_id};
  target.migration = number;
  const std::vector<std::string> removal = {"DEL", key.key};
  migration.removals.push_back(key.key);
  writes_.sign(migration.author);
  writes_.set_caller(migration.caller);
  writes_.add_transaction(target, resp::Protocol::kResp2, {&key, 1}, {&removal, 1}, {});
}

void Migrations::removed(uint64_t number, const WriteReply& reply) {
  const auto found = running_.find(number);
  CHECK(found != running_.end() && !found->second.removals.empty(), "nobody waits for removal {}",
        number);
  Migration& migration = found->second;
  const std::string key = std::move(migration.removals.front());
  migration.removals.pop_front();
  if (migration.error.empty() && reply.bytes.starts_with('-')) {
    migration.error = reply.bytes.substr(1, reply.bytes.find('\r') - 1);
  } else if (migration.error.empty() && is_null_reply(reply.bytes)) {
    migration.error = fmt::format(
        "ERR '{}' has changed while it was copied, so it was not removed here. The target has its "
        "earlier value: migrate it again with REPLACE",
        command::shown_key(key));
  }
  finish_if_done(found);
}

void Migrations::finish_if_done(Running::iterator migration) {
  if (!migration->second.removals.empty()) return;
  const Responder responder = migration->second.responder;
  const std::string error = std::move(migration->second.error);
  running_.erase(migration);
  responder.reply(
      [&error](resp::ReplyWriter& reply) { error.empty() ? reply.ok() : reply.error(error); });
}

}  // namespace kvorum::server

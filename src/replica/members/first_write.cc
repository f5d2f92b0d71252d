#include "replica/members/first_write.h"

#include <fmt/format.h>

#include <utility>

#include "base/own_keys.h"
#include "command/acl/shared_password.h"
#include "command/batch.h"
#include "command/parse.h"
#include "command/settings/settings_ledger.h"
#include "etcd/commands.h"
#include "state/database.h"

namespace kvorum::replica {

namespace {

constexpr std::string_view kMarkBegin = "writes ";
constexpr std::string_view kMarkNone = "writes none;";
constexpr std::string_view kMarkAccepted = "writes accepted;";
constexpr std::string_view kMarkYielded = "writes yielded ";
// The key that an agent renews, or sets last in its script (src/frontend/consul/agents/claims.h).
constexpr std::string_view kHeartbeatState = "/serfHealth";

// What is not known to be a node's own counts as a client's, because that stops no cluster.
bool is_nodes_own(const command::BatchCommand& logged) {
  const std::vector<std::string_view>& args = logged.args;
  if (args.size() < 2) return false;
  const auto is = [name = command::shown_key(args[0])](std::string_view word) {
    return command::is_word(name, word);
  };
  if (is("reporter") || is("reportcounts")) return true;
  if (is(etcd::kAnnounce) || is(etcd::kAutoCompact)) return true;
  if (is("users") && args[1] == "PASSWORD" && args.size() == 3) {
    const auto report = command::acl::decode_password_report(args[2]);
    return report && !report->wanted;
  }
  if (is("settings")) {
    const auto report = command::SettingsReport::decode(args[1]);
    return report && report->wanted.empty();
  }
  if (is("users")) return args[1] == "INITIAL";
  if (is("renew")) return args[1].ends_with(kHeartbeatState);
  if ((!is("eval") && !is("evalsha")) || args.size() < 4) return false;
  const bool ends_with_heartbeat =
      args[args.size() - 4].ends_with(kHeartbeatState) && args[args.size() - 2] == "PX";
  // The fence is the first argument of the health checker's script.
  return ends_with_heartbeat || (args[2] == "0" && args[3].ends_with(kFencePath));
}

}  // namespace

WriteMark WriteMark::of(std::string_view lineage) {
  if (lineage.ends_with(kMarkAccepted)) return {State::kAccepted};
  if (lineage.ends_with(kMarkNone)) return {State::kNone};
  const size_t at = lineage.rfind(kMarkYielded);
  if (at == std::string_view::npos) return {};
  lineage.remove_prefix(at + kMarkYielded.size());
  return {State::kYielded, std::string(lineage.substr(0, lineage.find(';')))};
}

std::string WriteMark::put_on(std::string_view lineage) const {
  std::string text(lineage.substr(0, lineage.rfind(kMarkBegin)));
  if (state == State::kNone) text += kMarkNone;
  if (state == State::kAccepted) text += kMarkAccepted;
  if (state == State::kYielded) text += fmt::format("{}{};", kMarkYielded, winner);
  return text;
}

bool has_client_write(std::string_view batch) {
  command::BatchReader reader(batch);
  for (command::BatchItem item; reader.next(item);) {
    if (std::holds_alternative<command::BatchTransaction>(item)) return true;
    const auto* logged = std::get_if<command::BatchCommand>(&item);
    if (logged != nullptr && !is_nodes_own(*logged)) return true;
  }
  return !reader.ok();
}

// The mark need not be committed: the write follows it in the log.
bool admit_client_write(raft::Core& core, UnixMillis now) {
  const WriteMark::State state = WriteMark::of(core.configuration().lineage).state;
  if (state != WriteMark::State::kNone) return state != WriteMark::State::kYielded;
  raft::Configuration target = core.configuration();
  target.lineage = WriteMark{WriteMark::State::kAccepted}.put_on(target.lineage);
  return core.propose_configuration(std::move(target), now).has_value();
}

bool admit_batch(raft::Core& core, std::string_view batch, UnixMillis now) {
  const WriteMark::State state = WriteMark::of(core.configuration().lineage).state;
  if (state == WriteMark::State::kUnknown || state == WriteMark::State::kAccepted) return true;
  return !has_client_write(batch) || admit_client_write(core, now);
}

}  // namespace kvorum::replica

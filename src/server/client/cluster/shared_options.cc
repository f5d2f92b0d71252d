#include "server/client/cluster/shared_options.h"

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/logger.h"
#include "config/options.h"
#include "server/client/cluster/cluster_share.h"
#include "server/client/delivery/subscribers.h"
#include "server/client/loops.h"
#include "server/session/authentication.h"

namespace kvorum::server {

namespace {

constexpr std::string_view kNotifyOption = "notify-keyspace-events";

std::optional<std::string_view> shared_value_in(command::Args args) {
  const config::Option* shared = config::find_config_name(kNotifyOption);
  for (size_t i = 2; i + 1 < args.size(); i += 2) {
    if (config::find_config_name(args[i]) == shared) return args[i + 1];
  }
  return std::nullopt;
}

NotifyFlags shared_flags_in(command::Args args) {
  return NotifyFlags::parse(shared_value_in(args).value_or("")).value_or(NotifyFlags());
}

void reply_not_shared(const Responder& responder) {
  responder.reply([](resp::ReplyWriter& reply) {
    reply.error(
        "UNCERTAIN the options were set on this node, but notify-keyspace-events could not be "
        "stored for the others: repeat the command once writes work");
  });
}

}  // namespace

bool sets_shared_option(const command::CommandSpec& spec, command::Args args) {
  return spec.role == command::Role::kSetsOptions && shared_value_in(args).has_value();
}

SharedOptions::SharedOptions(ClusterParts& loop)
    : loop_(loop), configured_(loop.context.config().watch.notify_keyspace_events) {}

void SharedOptions::share(ClientContext& client, command::Args args) {
  const Responder responder = client.reply_later();
  const replica::NodeState& state = loop_.context.node.state;
  const NotifyFlags flags = shared_flags_in(args);
  const FeatureLevel level = state.feature_level.load();
  // A member that does not know a letter would turn all of its notifications off.
  const bool older =
      flags.has(NotifyFlags::kOfRedis8) ? !level.has_later_options() : !level.has_one_server();
  if (older || state.refuses_writes()) {
    return update_loops([responder, enough = older || !state.has_peers.load()] {
      enough ? responder.complete("+OK\r\n") : reply_not_shared(responder);
    });
  }
  store(client.session(), flags, [this, responder](std::string_view reply) {
    reply.starts_with('-') ? reply_not_shared(responder) : spread(responder);
  });
}

void SharedOptions::share_unanswered(const Session& session, command::Args args) {
  store(session, shared_flags_in(args), [](std::string_view /*reply*/) {});
}

void SharedOptions::store(const Session& session, NotifyFlags flags,
                          std::function<void(std::string_view reply)> done) {
  update_loops([] {});
  loop_.cluster.writes().send({"shareoption", std::string(kNotifyOption), flags.to_string()},
                              std::move(done), caller_of(session));
}

void SharedOptions::spread(const Responder& responder) {
  const SurveyWords question{survey::kOptionSet,
                             std::to_string(loop_.context.node.state.applied_index.load())};
  loop_.cluster.surveys().ask_others(question, [this, responder](const SurveyWords&) {
    loop_.context.loops.post_to<ClusterParts>(0, [responder](ClusterParts& first) {
      first.cluster.options().adopt([responder] { responder.complete("+OK\r\n"); });
    });
  });
}

command::StoredOption SharedOptions::read(storage::View& view) {
  return command::read_option(view, kNotifyOption);
}

void SharedOptions::follow(command::StoredOption stored) {
  if (stored.changes == stored_.changes) return;
  stored_ = std::move(stored);
  if (caught_up_) configured_ = NotifyFlags();
  apply();
  update_loops([] {});
}

void SharedOptions::adopt(std::function<void()> done) {
  configured_ = NotifyFlags();
  loop_.cluster.refresh();
  if (stored_.changes > 0) apply();
  update_loops(std::move(done));
}

void SharedOptions::apply() {
  const NotifyFlags stored = NotifyFlags::parse(stored_.value).value_or(NotifyFlags());
  const NotifyFlags wanted(stored.bits() | configured_.bits());
  if (wanted == loop_.context.config().watch.notify_keyspace_events) return;
  const std::string letters = wanted.to_string();
  const RuntimeSettings::Pair pair{kNotifyOption, letters};
  if (const Status set = loop_.context.node.settings.set({&pair, 1}); !set) {
    log_warning("the cluster's {} does not apply here: {}", kNotifyOption, set.error().message);
  }
}

void SharedOptions::update_loops(std::function<void()> done) {
  const auto listen = [](ClusterParts& loop) {
    loop.subscribers.update_listening();
    return char{};
  };
  loop_.context.loops.collect<ClusterParts, char>(
      loop_.context.number, listen, [done = std::move(done)](const std::vector<char>&) { done(); });
}

}  // namespace kvorum::server

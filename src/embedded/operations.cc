#include "embedded/operations.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "client/error.h"
#include "command/parse.h"
#include "replica/members/feature_levels.h"
#include "server/command_limits.h"
#include "server/reads/read_rules.h"
#include "server/topology/topology.h"
#include "state/database.h"

namespace kvorum::embedded {

namespace {

using command::CommandSpec;

// A session closes its connection if it gets such a command.
bool is_too_long(command::Args words, const Config::Server& limits) {
  constexpr size_t kFrameBytesMax = 16;
  size_t bytes = kFrameBytesMax;
  for (std::string_view word : words) {
    if (word.size() > limits.max_bulk_bytes) return true;
    bytes += kFrameBytesMax + word.size();
  }
  return bytes > limits.max_command_bytes || words.size() > resp::RequestLimits().arguments_max;
}

// Stream commands may wait, or read the history of changes.
bool is_plain_read(const CommandSpec& spec) {
  return std::holds_alternative<command::Read>(spec.handler) && !runs_script(spec) &&
         spec.group != "stream";
}

// For commands that keep what they wrote before an error.
Done with_partial_errors(Done done) {
  return [done = std::move(done)](Outcome outcome) {
    const bool refused =
        !outcome.ok() && outcome.code != KVORUM_UNCERTAIN && outcome.code != KVORUM_CLOSED;
    if (refused && client::classify(outcome.reply.text, client::Execution::kStepwise).written !=
                       client::Written::kNothing) {
      outcome.code = KVORUM_PARTIAL;
    }
    done(std::move(outcome));
  };
}

tl::unexpected<Outcome> refuse(std::string error) {
  return tl::unexpected(outcome_of({.type = resp::Value::Type::kError, .text = std::move(error)}));
}

}  // namespace

Operations::Operations(server::NodeServices& node, Links& links, Compartment& compartment)
    : node_(node),
      first_config_(node.settings.snapshot()),
      direct_(node, compartment),
      default_consistency_(first_config_->reads.default_consistency),
      pool_(links) {}

void Operations::read_settings() {
  default_consistency_.store(node_.settings.snapshot()->reads.default_consistency);
}

tl::expected<LinkOptions, Outcome> Operations::admit(const kvorum_access& access) const {
  const Consistency levels[] = {default_consistency_.load(), Consistency::kLinearizable,
                                Consistency::kLease, Consistency::kEventual};
  if (access.consistency < 0 || access.consistency >= std::ssize(levels))
    return refuse("ERR there is no such consistency level");
  const LinkOptions options{access.database, levels[access.consistency]};
  if (!server::is_database(*first_config_, access.database))
    return refuse(std::string(command::errors::kNoDatabase));
  if (access.max_stale_ms != 0 && options.consistency == Consistency::kEventual) {
    std::string error = server::staleness(access.max_stale_ms, node_.state, node_.clock);
    if (!error.empty()) return refuse(std::move(error));
  }
  return options;
}

tl::expected<const CommandSpec*, Outcome> Operations::find(command::Args words) const {
  if (words.empty()) return refuse("ERR the command is empty");
  const CommandSpec* spec = command::is_qualified(words[0]) ? nullptr : node_.table.find(words);
  if (spec != nullptr && !is_public(*spec)) spec = nullptr;
  std::string error = node_.table.refusal(spec, words);
  if (error.empty()) error = replica::level_refusal(*spec, words, node_.state);
  if (!error.empty()) return refuse(std::move(error));
  if (changes_connection(*spec)) {
    return refuse(
        fmt::format("ERR '{}' needs a connection; use the library's transactions, watches and "
                    "access parameter instead",
                    spec->name));
  }
  if (is_too_long(words, node_.settings.snapshot()->server)) {
    return refuse("ERR the command exceeds server.max_bulk_bytes or server.max_command_bytes");
  }
  return spec;
}

Done Operations::counted(Done done) {
  unfinished_writes_.fetch_add(1);
  return [this, done = std::move(done)](Outcome outcome) {
    unfinished_writes_.fetch_sub(1);
    done(std::move(outcome));
  };
}

// Calls `use(link, done)`. That `done` ends the loan.
template <class Use>
void Operations::borrow_link(LinkOptions options, Done done, const Use& use) {
  const std::shared_ptr<Link> link = pool_.borrow(options);
  if (link == nullptr) {
    return done(
        failure(KVORUM_UNAVAILABLE, fmt::format("TRYAGAIN {} transactions, scripts and blocking "
                                                "commands are running already; nothing was written",
                                                LinkPool::kLoansMax)));
  }
  use(link, [this, options, link, done = std::move(done)](Outcome outcome) {
    pool_.give_back(options, link);
    done(std::move(outcome));
  });
}

std::optional<Outcome> Operations::try_get(std::string_view key, const kvorum_access& access) {
  const auto options = admit(access);
  return options ? direct_.get(key, *options) : options.error();
}

void Operations::execute(command::Args words, const kvorum_access& access, Done done) {
  const auto options = admit(access);
  if (!options) return done(options.error());
  const auto found = find(words);
  if (!found) return done(found.error());
  const CommandSpec& spec = **found;
  Request request;
  if (is_plain_read(spec)) {
    if (auto outcome = direct_.run(spec, words, *options)) return done(std::move(*outcome));
    return pool_.for_reads(*options)->send(request.add(words), std::move(done));
  }
  request.add(words).writes = !std::holds_alternative<command::Read>(spec.handler);
  const auto* write = std::get_if<command::Write>(&spec.handler);
  if (write != nullptr && write->blocking == nullptr) {
    done = counted(std::move(done));
    if (!runs_script(spec))
      return pool_.for_writes(options->database)->send(request, std::move(done));
  }
  if (request.writes && (runs_script(spec) || spec.name == "migrate"))
    done = with_partial_errors(std::move(done));
  borrow_link(*options, std::move(done),
              [&request](const std::shared_ptr<Link>& link, Done returned) {
                link->send(request, std::move(returned));
              });
}

void Operations::transact(std::vector<Condition> conditions,
                          std::span<const std::vector<std::string_view>> commands,
                          const kvorum_access& access, Done done) {
  const auto options = admit(access);
  if (!options) return done(options.error());
  Request commit;
  commit.add({"multi"});
  for (const std::vector<std::string_view>& words : commands) {
    const auto spec = find(words);
    if (!spec) return done(spec.error());
    commit.add(words).writes |= !std::holds_alternative<command::Read>((*spec)->handler);
  }
  commit.add({"exec"});
  borrow_link(
      *options, counted(std::move(done)), [&](const std::shared_ptr<Link>& link, Done returned) {
        run_transaction(link, std::move(conditions), std::move(commit), std::move(returned));
      });
}

// The topology has a term together with its leader. The lease belongs to the same term if no later
// one has begun after it was read.
uint64_t Operations::leading_term() const {
  const std::shared_ptr<const server::Topology> topology = node_.topology();
  const int64_t lease_until_ns = node_.state.lease_until_ns.load();
  const bool leads = topology->leads() && node_.state.term.load() == topology->term &&
                     node_.clock.monotonic().count() < lease_until_ns;
  return leads ? topology->term : 0;
}

}  // namespace kvorum::embedded

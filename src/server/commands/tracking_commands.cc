// CLIENT TRACKING, CACHING, GETREDIR, TRACKINGINFO.

#include <fmt/format.h>

#include <iterator>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/parse_number.h"
#include "command/parse.h"
#include "resp/decimal.h"
#include "server/client/client_context.h"
#include "server/client/cluster/cluster_share.h"
#include "server/client/delivery/client_tracking.h"
#include "server/client/text.h"
#include "server/commands/command_rows.h"

namespace kvorum::server {

namespace {

using command::Args;
using command::CommandSpec;

constexpr std::string_view kNoSuchClient = "ERR The client ID you want redirect to does not exist";

// The arguments of CLIENT TRACKING.
struct Request {
  bool on = false;
  TrackingOptions options;
  std::optional<int64_t> redirect;
  std::vector<std::string> prefixes;
  // What is wrong with the request. If the connection to redirect to does not exist, this error
  // takes precedence.
  std::string_view error;
};

// False if the request is invalid.
bool parse_redirect(std::string_view id, Request& request) {
  if (request.redirect) {
    request.error = "ERR A client can only redirect to a single other client";
    return false;
  }
  request.redirect = resp::parse_integer(id);
  if (!request.redirect) request.error = "ERR value is not an integer or out of range";
  return request.redirect.has_value();
}

Request parse(Args args) {
  Request request;
  TrackingOptions& options = request.options;
  for (size_t i = 3; i < args.size(); ++i) {
    const bool more = i + 1 < args.size();
    if (same_word(args[i], "redirect") && more) {
      if (!parse_redirect(args[++i], request)) return request;
    } else if (same_word(args[i], "prefix") && more) {
      request.prefixes.emplace_back(args[++i]);
    } else if (same_word(args[i], "bcast")) {
      options.broadcast = true;
    } else if (same_word(args[i], "optin")) {
      options.opt_in = true;
    } else if (same_word(args[i], "optout")) {
      options.opt_out = true;
    } else if (same_word(args[i], "noloop")) {
      options.no_loop = true;
    } else {
      request.error = command::errors::kSyntax;
      return request;
    }
  }
  request.on = same_word(args[2], "on");
  if (!request.on && !same_word(args[2], "off")) request.error = command::errors::kSyntax;
  return request;
}

// An element of `prefixes` that starts with `prefix`, or that `prefix` starts with. The elements do
// not overlap each other, except for the empty one, which BCAST without PREFIX may have added to
// others.
template <class Prefixes>
std::optional<std::string_view> overlapping(const Prefixes& prefixes, std::string_view prefix) {
  if (!prefixes.empty() && prefixes.begin()->empty()) return *prefixes.begin();
  auto next = prefixes.lower_bound(prefix);
  if (next != prefixes.end() && next->starts_with(prefix)) return *next;
  if (next != prefixes.begin() && prefix.starts_with(*std::prev(next))) return *std::prev(next);
  return std::nullopt;
}

std::string overlap_error(std::string_view prefix, std::string_view which, std::string_view other) {
  return fmt::format(
      "ERR Prefix '{}' overlaps with {} prefix '{}'. Prefixes for a single client must not "
      "overlap.",
      prefix, which, other);
}

// The error if a key could match two prefixes of the session; otherwise empty.
std::string overlap_of(const TrackingState* state, const std::vector<std::string>& prefixes) {
  std::set<std::string_view> provided;
  for (const std::string& prefix : prefixes) {
    if (state != nullptr) {
      const auto existing = overlapping(state->prefixes, prefix);
      if (existing) return overlap_error(prefix, "an existing", *existing);
    }
    const auto other = overlapping(provided, prefix);
    if (other) return overlap_error(*other, "another provided", prefix);
    provided.insert(prefix);
  }
  return {};
}

// Why the request contradicts itself or what the session tracks already; empty if it does not.
std::string refusal(const TrackingState* state, const Request& request) {
  const TrackingOptions& wanted = request.options;
  if (!wanted.broadcast && !request.prefixes.empty()) {
    return "ERR PREFIX option requires BCAST mode to be enabled";
  }
  if (state != nullptr && state->options.broadcast != wanted.broadcast) {
    return "ERR You can't switch BCAST mode on/off before disabling tracking for this client, and "
           "then re-enabling it with a different mode.";
  }
  if (wanted.broadcast && (wanted.opt_in || wanted.opt_out)) {
    return "ERR OPTIN and OPTOUT are not compatible with BCAST";
  }
  if (wanted.opt_in && wanted.opt_out) {
    return "ERR You can't specify both OPTIN mode and OPTOUT mode";
  }
  if (state != nullptr &&
      ((wanted.opt_in && state->options.opt_out) || (wanted.opt_out && state->options.opt_in))) {
    return "ERR You can't switch OPTIN/OPTOUT mode before disabling tracking for this client, and "
           "then re-enabling it with a different mode.";
  }
  return overlap_of(state, request.prefixes);
}

void carry_out(LoopServices& loop, Session& session, const Request& request,
               resp::ReplyWriter& reply) {
  if (!request.error.empty()) return reply.error(request.error);
  if (!request.on) {
    loop.part<ClientTracking>().stop(session);
    return reply.ok();
  }
  const std::string refused = refusal(session.tracking.get(), request);
  if (!refused.empty()) return reply.error(refused);
  loop.part<ClientTracking>().start(session, request.options, request.prefixes);
  reply.ok();
}

Request redirected(Request request, uint64_t id, std::optional<uint32_t> slot) {
  if (slot) {
    request.options.redirect = id;
    request.options.redirect_slot = *slot;
  } else {
    request.error = kNoSuchClient;
  }
  return request;
}

// A request whose receiver is not on its own loop.
struct ReceiverSearch {
  Request request;
  uint64_t id = 0;
  SessionReference tracker;
  Responder responder;
  bool on_other_nodes = false;
};

void finish_search(LoopServices& loop, const ReceiverSearch& search, std::optional<uint32_t> slot) {
  Session* tracker = loop.part<SessionTable>().find(search.tracker);
  if (tracker == nullptr) return;
  search.responder.reply([&](resp::ReplyWriter& reply) {
    carry_out(loop, *tracker, redirected(search.request, search.id, slot), reply);
  });
}

void search_other_nodes(LoopServices& loop, const ReceiverSearch& search) {
  const uint64_t relay = loop.part<ClientTracking>().redirects().new_relay_id();
  const QueryWords question{query::kRedirect, std::to_string(search.id), std::to_string(relay)};
  loop.part<ClusterShare>().scatter_gather().ask_others(
      question, [&loop, search, relay](const QueryWords& found) {
        const auto slot = found.size() == 2 ? parse_number<uint32_t>(found[1]) : std::nullopt;
        finish_search(loop, search, slot);
        if (!slot) return;
        const raft::NodeId node(parse_number<uint64_t>(found[0]).value_or(0));
        loop.part<ClientTracking>().redirects().open_relay(relay, search.tracker, node,
                                                           {*slot, search.id});
      });
}

void search_receiver(LoopServices& here, const ReceiverSearch& search) {
  here.all().post_to<LoopServices>(
      here.all().number_of(search.id), [&here, search](LoopServices& there) {
        const std::optional<uint32_t> slot =
            there.part<ClientTracking>().redirects().slot_of(search.id);
        here.post_task([search, slot](LoopServices& loop) {
          if (slot || !search.on_other_nodes) return finish_search(loop, search, slot);
          search_other_nodes(loop, search);
        });
      });
}

void tracking(ClientContext& client, Args args) {
  Request request = parse(args);
  Session& session = client.session();
  if (request.redirect) {
    const auto id = static_cast<uint64_t>(*request.redirect);
    const std::optional<uint32_t> slot =
        client.loop().part<ClientTracking>().redirects().slot_of(id);
    if (!slot) {
      const bool on_other_nodes = may_reach_other_nodes(session);
      return search_receiver(client.loop(), {std::move(request), id, session.reference(),
                                             client.reply_later(), on_other_nodes});
    }
    request = redirected(std::move(request), id, slot);
  }
  carry_out(client.loop(), session, request, client.reply());
}

void caching(ClientContext& client, Args args) {
  TrackingState* state = client.session().tracking.get();
  if (state == nullptr) {
    return client.reply().error(
        "ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or "
        "OPTOUT mode enabled");
  }
  const bool yes = same_word(args[2], "yes");
  if (!yes && !same_word(args[2], "no")) return client.reply().error(command::errors::kSyntax);
  if (yes && !state->options.opt_in) {
    return client.reply().error(
        "ERR CLIENT CACHING YES is only valid when tracking is enabled in OPTIN mode.");
  }
  if (!yes && !state->options.opt_out) {
    return client.reply().error(
        "ERR CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode.");
  }
  state->caching = true;
  client.reply().ok();
}

void getredir(ClientContext& client, Args) {
  client.reply().integer(client.session().redirect());
}

std::vector<std::string_view> flags_of(const TrackingState* state) {
  if (state == nullptr) return {"off"};
  const TrackingOptions& options = state->options;
  std::vector<std::string_view> flags = {"on"};
  if (options.broadcast) flags.push_back("bcast");
  if (options.opt_in) flags.push_back("optin");
  if (options.opt_in && state->caching) flags.push_back("caching-yes");
  if (options.opt_out) flags.push_back("optout");
  if (options.opt_out && state->caching) flags.push_back("caching-no");
  if (options.no_loop) flags.push_back("noloop");
  if (state->redirect_broken) flags.push_back("broken_redirect");
  return flags;
}

void trackinginfo(ClientContext& client, Args) {
  const TrackingState* state = client.session().tracking.get();
  resp::ReplyWriter& reply = client.reply();
  reply.map(3);
  reply.bulk("flags");
  const std::vector<std::string_view> flags = flags_of(state);
  reply.set(flags.size());
  for (std::string_view flag : flags) reply.bulk(flag);
  reply.bulk("redirect");
  reply.integer(client.session().redirect());
  reply.bulk("prefixes");
  reply.array(state != nullptr ? state->prefixes.size() : 0);
  if (state == nullptr) return;
  for (const std::string& prefix : state->prefixes) reply.bulk(prefix);
}

constexpr CommandSpec kTrackingRows[] = {
    local_row(kConnectionSetting, "client|tracking", -3, "6.0.0",
              "O(1), and O(N*log(N)) with N prefixes",
              "Choose whether the current connection is told when what it read changes",
              "<ON | OFF> [REDIRECT client-id] [PREFIX prefix [PREFIX prefix ...]] [BCAST] [OPTIN] "
              "[OPTOUT] [NOLOOP]",
              tracking),
    local_row(kConnectionSetting.independent(), "client|caching", 3, "6.0.0", "O(1)",
              "Choose whether the keys of the next command are tracked", "<YES | NO>", caching),
    local_row(kConnectionPlain, "client|getredir", 2, "6.0.0", "O(1)",
              "Get the ID of the client that invalidations are redirected to", "", getredir),
    local_row(kConnectionPlain, "client|trackinginfo", 2, "6.2.0", "O(1)",
              "Describe what is tracked for the current connection", "", trackinginfo),
};

}  // namespace

std::span<const CommandSpec> tracking_commands() {
  return kTrackingRows;
}

}  // namespace kvorum::server

// `kvorum takeover`: sends RAFT TAKEOVER, waits for the new cluster, and reports what it has.

#include <algorithm>
#include <map>
#include <string>
#include <thread>
#include <utility>

#include "base/parse_number.h"
#include "base/split.h"
#include "base/time_text.h"
#include "cli/client_options.h"
#include "cli/maintenance/subcommands.h"
#include "cli/printing.h"
#include "identity/takeover_plan.h"
#include "replica/node_state.h"

namespace kvorum::maintenance {

namespace {

// Longer than a node takes to give up a change of the cluster.
constexpr cli::Millis kRaftReplyPatience{70'000};
constexpr cli::Millis kTakeoverPoll{50};
// How often all members are asked what has become of the chosen one.
constexpr cli::Millis kSurveyEvery{5000};

using ReplyFields = std::map<std::string, std::string, std::less<>>;

// An error reply leaves the connection open.
client::Expected<ReplyFields> call_raft(client::Remote& node, const client::Request& request) {
  auto sent = node.connect();
  if (sent) sent = node.send(request);
  if (!sent) return tl::unexpected(sent.error());
  const auto reply = node.receive(cli::now() + kRaftReplyPatience);
  if (!reply) return tl::unexpected(reply.error());
  const std::optional<resp::Value>& value = *reply;
  if (!value) {
    node.disconnect();
    return tl::unexpected(client::classify("UNCERTAIN the node did not answer in time"));
  }
  if (value->is_error()) return tl::unexpected(client::classify(value->text));
  ReplyFields fields;
  for (size_t i = 0; i + 1 < value->elements.size(); i += 2) {
    fields[value->elements[i].text] = value->elements[i + 1].text;
  }
  return fields;
}

void print_now(const std::string& line) {
  (void)cli::print_line(line);
}

std::string time_in(ReplyFields& fields, const char* name) {
  return utc_text(parse_number<uint64_t>(fields[name]).value_or(0));
}

void print_takeover_plan(ReplyFields& plan) {
  for (const auto& [field, heading] :
       {std::pair("voters", "New voters"), std::pair("replicas", "Replicas"),
        std::pair("given_up", "Given up")}) {
    if (!plan[field].empty()) print_now(fmt::format("{}:\n{}", heading, plan[field]));
  }
  print_now(fmt::format("Node {} is the most advanced.", plan["leader"]));
  if (!plan["then_move_to"].empty())
    print_now(fmt::format("Its vote then moves to {}.", plan["then_move_to"]));
  if (std::ranges::count(plan["voters"], '\n') < 2)
    print_now("With fewer than three voters, the loss of one stops the cluster.");
}

// Moves on from nodes that are still joining.
client::Expected<ReplyFields> ask_for_plan(client::Remote& node, const client::Request& preview) {
  constexpr int kNodesMax = 64;
  for (int asked = 1;; ++asked, node.disconnect()) {
    auto plan = call_raft(node, preview);
    if (plan || plan.error().message != replica::kStillJoining || asked == kNodesMax) return plan;
  }
}

Status preview_takeover(client::Remote& node, const client::Request& preview) {
  auto plan = ask_for_plan(node, preview);
  if (!plan) return tl::unexpected(plan.error());
  print_takeover_plan(*plan);
  print_now(
      fmt::format("It has everything up to {}: event {}, and {} more entries of the log.\n{}.",
                  time_in(*plan, "last_time_ms"), (*plan)["last_id"], (*plan)["later_entries"],
                  (*plan)["warning"]));
  std::string flags = "--yes";
  if (!(*plan)["plan"].empty()) flags += " --plan " + (*plan)["plan"];
  if (const std::string& awaited = (*plan)["awaited"]; !awaited.empty()) {
    print_now(
        fmt::format("These members may have newer data: {}. Start them if you can.", awaited));
    flags = fmt::format("--give-up {} {}", awaited, flags);
  }
  return fail("nothing was changed. To take over, run the same command with {}", flags);
}

// Whether the chosen node runs in the former cluster, with no restart to come. If it has found
// its data damaged, it is still a member, but another one would be chosen.
bool has_given_up(client::Remote& node, const client::Request& preview, const std::string& former,
                  const std::string& chosen) {
  auto plan = ask_for_plan(node, preview);
  if (!plan) return plan.error().message.starts_with(identity::kNoIntactMember);
  const bool answers =
      ((*plan)["voters"] + "\n" + (*plan)["replicas"]).find(chosen + " at ") != std::string::npos;
  if (!answers || (*plan)["begun"] != "no") return false;
  auto status = call_raft(node, {"RAFT", "STATUS"});
  return status && (*status)["cluster"] == former;
}

// Returns RAFT STATUS of a node that is up to date in the new cluster. `chosen` is the id of its
// leader.
Result<ReplyFields> await_new_cluster(client::Remote& node, const client::Request& preview,
                                      const std::string& former, const std::string& chosen,
                                      cli::Deadline deadline) {
  bool has_explained = false;
  for (cli::Deadline survey_at = cli::now() + kSurveyEvery; cli::now() < deadline;
       std::this_thread::sleep_for(kTakeoverPoll)) {
    auto status = call_raft(node, {"RAFT", "STATUS"});
    if (status && (*status)["cluster"] != former && !(*status)["takeover_last_id"].empty() &&
        (*status)["leader"] != "0" && (*status)["staleness_ms"] != "unknown") {
      return std::move(*status);
    }
    if (cli::now() < survey_at) continue;
    if (has_given_up(node, preview, former, chosen)) {
      return fail(
          "node {} has given up the takeover, or has not begun it. Correct anything that its log "
          "names, and run this command again",
          chosen);
    }
    survey_at = cli::now() + kSurveyEvery;
    if (std::exchange(has_explained, true)) continue;
    cli::report(fmt::format(
        "waiting for node {} to restart, and for the others to copy its data. If it has stopped, "
        "read its log and start it again",
        chosen));
  }
  return fail("the new cluster has no leader yet: read the log of the most advanced node");
}

// The most advanced member may be at another site.
Status await_voters(client::Remote& node, const std::string& site, cli::Deadline deadline) {
  for (;; std::this_thread::sleep_for(kTakeoverPoll)) {
    const auto moved = call_raft(node, {"RAFT", "MOVE", site});
    if (moved) return ok();
    if (cli::now() >= deadline || (moved.error().is_reply() && !moved.error().is_temporary())) {
      return fail(
          "the new cluster serves, but not all voters are at its site; see RAFT MEMBERS: {}",
          moved.error().message);
    }
  }
}

client::Expected<ReplyFields> confirm_takeover(client::Remote& node,
                                               const client::Request& confirmed,
                                               cli::Deadline deadline) {
  for (bool first = true;; first = false, std::this_thread::sleep_for(kSurveyEvery)) {
    auto begun = call_raft(node, confirmed);
    const bool waits = !begun && begun.error().message.starts_with(identity::kVotersMayElect);
    if (!waits || cli::now() >= deadline) return begun;
    if (first)
      cli::report("a majority of the voters is running: making sure that they elect nobody");
  }
}

Status perform_takeover(client::Remote& node, const client::Request& preview, std::string plan_id,
                        cli::Deadline deadline) {
  auto before = call_raft(node, {"RAFT", "STATUS"});
  if (!before) return tl::unexpected(before.error());
  // The preview stands in for a reply that is lost, as when this node is the one that restarts.
  auto plan = ask_for_plan(node, preview);
  if (!plan) return tl::unexpected(plan.error());
  client::Request confirmed = preview;
  if (plan_id.empty()) plan_id = (*plan)["plan"];
  confirmed.insert(confirmed.end(), {"PLAN", plan_id, "YES"});
  if (auto begun = confirm_takeover(node, confirmed, deadline)) {
    plan = std::move(begun);
    print_takeover_plan(*plan);
  } else if (begun.error().is_reply() && begun.error().kind != client::ErrorKind::kUncertain) {
    return tl::unexpected(begun.error());
  } else {
    cli::report(begun.error().message);
  }
  Result<ReplyFields> status =
      await_new_cluster(node, preview, (*before)["cluster"], (*plan)["leader"], deadline);
  if (!status) return tl::unexpected(status.error());
  print_now(fmt::format(
      "Cluster {} has taken over, with everything up to event {} at {}.\n"
      "Writes that were acknowledged later are lost. Make sure that the old site stays down.",
      (*status)["cluster"], (*status)["takeover_last_id"],
      time_in(*status, "takeover_last_time_ms")));
  if ((*plan)["then_move_to"].empty()) return ok();
  return await_voters(node, (*plan)["then_move_to"], deadline);
}

// Each of `lists` has ids that are separated by commas.
Result<client::Request> preview_request(const std::vector<std::string>& lists) {
  client::Request request{"RAFT", "TAKEOVER"};
  if (!lists.empty()) request.emplace_back("GIVEUP");
  for (const std::string& list : lists) {
    for (const std::string& id : split<std::string>(list, ',', EmptyParts::kKeep)) {
      if (parse_number<uint64_t>(id).value_or(0) == 0) {
        return fail("--give-up needs ids of members, as the preview shows them, not '{}'", id);
      }
      request.push_back(id);
    }
  }
  return request;
}

}  // namespace

int run_takeover(const cli::Arguments& arguments) {
  cli::Flags flags(
      "takeover",
      "Promotes the standby site after the voters were lost. Writes that the standby site has not "
      "received are lost. List the nodes of the standby site in --nodes.");
  bool yes = false;
  std::vector<std::string> plans;
  std::vector<std::string> give_up;
  cli::Millis wait{3'600'000};
  cli::ClientOptions options;
  flags.add("--yes", &yes,
            "Confirm that the old site is down, and take over; otherwise only preview");
  flags.add("--plan", &plans,
            "With --yes: take over only if the plan still has this id from the preview");
  flags.add("--give-up", &give_up,
            "Continue without these standby members: ids, separated by commas");
  flags.add("--wait", &wait, "How long to wait for the new leader and voters");
  options.add_to(flags);
  if (const std::optional<int> status = flags.parse(arguments)) return *status;
  // An empty variable in a script must not turn the check off.
  if (plans.size() > 1 || (plans.size() == 1 && plans[0].empty())) {
    return flags.refuse("--plan needs the one id that the preview has printed");
  }
  const std::string plan_id = plans.empty() ? "" : plans[0];
  const Result<client::Request> preview = preview_request(give_up);
  if (!preview) return flags.refuse(preview.error().message);
  Result<client::Remote> node = options.make_client();
  if (!node) return flags.refuse(node.error().message);
  return cli::reported_exit_status(
      yes ? perform_takeover(*node, *preview, plan_id, cli::now() + wait)
          : preview_takeover(*node, *preview));
}

}  // namespace kvorum::maintenance

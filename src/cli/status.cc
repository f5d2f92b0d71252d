// `kvorum status`: prints a node's reply to RAFT HEALTH, for people or for scripts.

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/parse_number.h"
#include "cli/client_options.h"
#include "cli/printing.h"
#include "cli/subcommands.h"

namespace kvorum::cli {

namespace {

constexpr int kWarningStatus = 1;
constexpr int kCriticalStatus = 2;

// In RESP2, a map is an array of names and values.
const resp::Value& field_of(const resp::Value& map, std::string_view name) {
  static const resp::Value kMissing;
  for (size_t i = 0; i + 1 < map.elements.size(); i += 2) {
    if (map.elements[i].text == name) return map.elements[i + 1];
  }
  return kMissing;
}

std::string text_of(const resp::Value& map, std::string_view name) {
  return printable(field_of(map, name).text);
}

struct Answer {
  std::string node;
  resp::Value health;

  bool has_heard_leader() const {
    return std::ranges::none_of(field_of(health, "problems").elements, [](const auto& problem) {
      const std::string name = text_of(problem, "problem");
      return name == "no_leader" || name == "leader_silent";
    });
  }
};

// A node without a leader may only be cut off, so another one may know more.
Result<Answer> ask_for_health(client::Remote& remote) {
  std::vector<std::string> errors;
  std::optional<Answer> answer;
  for (const net::Address& node : std::vector(remote.nodes())) {
    remote.disconnect();
    remote.set_nodes({node});
    client::Expected<resp::Value> reply = remote.call({"RAFT", "HEALTH"});
    if (!reply && reply.error().lacks_access()) {
      return fail("{} refuses this user; see --user and --password-file: {}", node.text(),
                  reply.error().message);
    }
    if (!reply) {
      errors.push_back(reply.error().message);
      continue;
    }
    Answer next{node.text(), std::move(*reply)};
    if (next.has_heard_leader()) return next;
    if (!answer) answer = std::move(next);
  }
  if (answer) return std::move(*answer);
  return fail("{}", fmt::join(errors, "; "));
}

// Ids stay strings, because they exceed the integers of JavaScript.
std::string json_value(std::string_view name, const std::string& text) {
  constexpr std::string_view kNumbers[] = {"match_index",     "lag",
                                           "lag_ms",          "last_contact_ticks",
                                           "supports_level",  "equal_at_index",
                                           "disk_used_bytes", "disk_free_bytes"};
  if (name == "leader") return text == "yes" ? "true" : "false";
  if (std::ranges::count(kNumbers, name) == 0) return printable_json(text);
  const std::optional<uint64_t> number = parse_number<uint64_t>(text);
  return number ? std::to_string(*number) : "null";
}

std::string json_list(const resp::Value& maps) {
  std::vector<std::string> objects;
  for (const resp::Value& map : maps.elements) {
    std::vector<std::string> pairs;
    for (size_t i = 0; i + 1 < map.elements.size(); i += 2) {
      pairs.push_back(printable_json(map.elements[i].text) + ":" +
                      json_value(map.elements[i].text, map.elements[i + 1].text));
    }
    objects.push_back(fmt::format("{{{}}}", fmt::join(pairs, ",")));
  }
  return fmt::format("[{}]", fmt::join(objects, ","));
}

std::string as_json(const Answer& answer) {
  return fmt::format(R"({{"health":{},"node":{},"problems":{},"members":{}}})",
                     printable_json(field_of(answer.health, "health").text),
                     printable_json(answer.node), json_list(field_of(answer.health, "problems")),
                     json_list(field_of(answer.health, "members")));
}

std::string size_text(const std::string& bytes) {
  const std::optional<uint64_t> number = parse_number<uint64_t>(bytes);
  if (!number) return "-";
  const double mib = static_cast<double>(*number) / (1 << 20);
  return mib < 1024 ? fmt::format("{:.0f} MiB", mib) : fmt::format("{:.1f} GiB", mib / 1024);
}

std::string member_table(const resp::Value& members) {
  std::vector<std::vector<std::string>> rows{
      {"MEMBER", "ID", "ROLE", "STATE", "LAG", "USED", "FREE", "SITE"}};
  for (const resp::Value& member : members.elements) {
    const std::string lag = text_of(member, "lag");
    rows.push_back({text_of(member, "client_address"), text_of(member, "id"),
                    text_of(member, "leader") == "yes" ? "leader" : text_of(member, "kind"),
                    text_of(member, "state"), lag == "unknown" ? "-" : lag,
                    size_text(text_of(member, "disk_used_bytes")),
                    size_text(text_of(member, "disk_free_bytes")), text_of(member, "site")});
  }
  std::vector<size_t> widths(rows[0].size());
  for (const auto& row : rows) {
    for (size_t i = 0; i < row.size(); ++i) widths[i] = std::max(widths[i], row[i].size());
  }
  std::string text;
  for (const auto& row : rows) {
    for (size_t i = 0; i < row.size(); ++i) text += fmt::format("{:{}}  ", row[i], widths[i]);
    text.erase(text.find_last_not_of(' ') + 1).push_back('\n');
  }
  return text;
}

std::string for_people(const Answer& answer) {
  std::string text =
      fmt::format("Health: {} (seen from {})\n\n{}", text_of(answer.health, "health"), answer.node,
                  member_table(field_of(answer.health, "members")));
  for (const resp::Value& problem : field_of(answer.health, "problems").elements) {
    text += fmt::format("\n{}: {}\n  {}\n  {}\n", text_of(problem, "severity"),
                        text_of(problem, "summary"), text_of(problem, "consequence"),
                        text_of(problem, "remedy"));
  }
  text.pop_back();
  return text;
}

}  // namespace

int run_status(const Arguments& arguments) {
  Flags flags("status",
              "Shows the members of a cluster and its problems, each with its consequence and its "
              "remedy. The exit status is 0 if the cluster is healthy, 1 for a warning, and 2 if "
              "a problem is critical or no node answers.");
  bool json = false;
  ClientOptions options;
  flags.add("--json", &json, "Print one JSON object");
  options.add_to(flags);
  if (const std::optional<int> status = flags.parse(arguments)) return *status;
  Result<client::Remote> remote = options.make_client();
  if (!remote) return flags.refuse(remote.error().message);
  const Result<Answer> answer = ask_for_health(*remote);
  if (!answer && json) {
    (void)print_line(fmt::format(R"({{"health":"critical","error":{},"problems":[],"members":[]}})",
                                 printable_json(answer.error().message)));
  }
  const Status printed = answer.and_then([json](const Answer& found) {
    return print_line(json ? as_json(found) : for_people(found));
  });
  if (!printed) {
    report(printed.error().message);
    return kCriticalStatus;
  }
  const std::string health = text_of(answer->health, "health");
  if (health == "ok") return 0;
  return health == "warning" ? kWarningStatus : kCriticalStatus;
}

}  // namespace kvorum::cli

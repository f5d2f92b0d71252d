#include "server/health/problems.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <iterator>

#include "base/split.h"

namespace kvorum::server {

namespace {

// tools/monitoring/alerts.yml has a rule for each.
constexpr ProblemKind kProblemKinds[] = {
    {"no_leader", Severity::kCritical, "This node has no leader.",
     "Writes and consistent reads through it fail.",
     "Start the missing voters, or repair the network between the peer ports."},
    {"leader_silent", Severity::kWarning, "The leader has not described the members in time.",
     "Their health is unknown.", "Check the load of the leader's machine, and the network."},
    {"member_down", Severity::kWarning, "{} does not answer.",
     "The cluster tolerates fewer failures.",
     "Start the node, or repair its network. If its data are lost, replace the member."},
    {"member_behind", Severity::kWarning, "{} is behind the leader.",
     "It cannot lead, and its clients wait or read old data.",
     "Wait if it is catching up, or if a long write runs. Otherwise check its disk and network."},
    {"replica_behind", Severity::kWarning, "The read replica {} is behind the leader.",
     "Its clients read old data, and a takeover could lose the writes that it lacks.",
     "Check the replica's disk, and the link between the sites."},
    {"too_few_voters", Severity::kWarning, "The cluster has fewer than three voters.",
     "The loss of one node can stop it.",
     "Add nodes until three vote. RAFT MEMBERS shows why a member does not vote yet."},
    {"not_ready", Severity::kWarning, "{} runs, but is not ready.",
     "Its clients wait or get errors.",
     "Read its log. If it is loading or catching up, wait: a restart only delays it."},
    {"writes_refused", Severity::kCritical, "The disk of {} is full.",
     "Writes through that node that add data fail with -NOSPACE.",
     "Enlarge the disk, or delete keys. Writes resume automatically."},
    {"disk_low", Severity::kWarning, "{} has less free disk space than its data and 1 GiB.",
     "A snapshot or a backup may not fit.", "Enlarge the disk, or delete keys and old backups."},
    {"store_damaged", Severity::kCritical, "The store of {} is damaged.",
     "The node is rebuilt if another voter is intact. Otherwise data are at risk.",
     "Check its disk, and read its log."},
    {"lost_writes", Severity::kCritical, "A member has committed writes that the cluster lacks.",
     "Acknowledged writes are missing, because a node ran on an old copy of its disk.",
     "Keep the data folder of the member that has stopped. The log names it."},
    {"rival_clusters", Severity::kCritical, "Another cluster serves the same data.",
     "Clients may write to both, and both grant the same locks.",
     "Choose one, and stop the other with RAFT TAKEOVER YIELD."},
    {"peer_port_closed", Severity::kWarning, "{} lacks the secret between the members.",
     "Its peer port admits no other node.", "Give it the reply of RAFT SECRET as raft.secret."},
    {"audit_failing", Severity::kWarning, "{} cannot write its audit log.",
     "Records are dropped. Clients can still write.",
     "Check the disk and the permissions of audit.file."},
    {"certificate_expires", Severity::kWarning, "A certificate of {} has less than 14 days left.",
     "Once it has expired, connections with TLS fail.",
     "Replace the certificate that its log names. The node needs no restart."},
    {"too_many_clients", Severity::kWarning, "{} has more than 90% of maxclients.",
     "It will soon refuse connections.",
     "Look for leaked connections in CLIENT LIST, or raise maxclients."},
    {"keys_unreadable", Severity::kCritical, "DNS or the Consul port of {} cannot read its keys.",
     "That port answers with errors.",
     "Read the node's log. Usually dns.user or services.user lacks a permission."},
    {"archive_behind", Severity::kWarning, "The archive {} is more than a minute behind.",
     "A restore would lack the recent writes.",
     "Read the archiver's output. It may be down, or its folder may be full."},
    {"archive_damaged", Severity::kWarning, "Files of the archive {} are missing or damaged.",
     "Some points in time cannot be restored.",
     "The archiver's output names the files, and kvorum check shows what can be restored."},
};

const ProblemKind* kind_named(std::string_view name) {
  const auto* kind = std::ranges::find(kProblemKinds, name, &ProblemKind::name);
  return kind == std::end(kProblemKinds) ? nullptr : kind;
}

class Diagnosis {
 public:
  explicit Diagnosis(const Findings& findings) : findings_(findings) {
    for (const Findings::Member& member : findings.members) {
      voters_ += member.votes ? 1 : 0;
      live_voters_ += member.votes && member.state != MemberState::kNotAnswering ? 1 : 0;
    }
  }

  std::vector<Problem> run() {
    if (findings_.leader == Findings::Leader::kNone) add("no_leader");
    if (findings_.leader == Findings::Leader::kSilent) add("leader_silent");
    if (!findings_.is_listed) add("not_ready", "This node");
    if (findings_.is_budget_used_up) {
      Problem& full = add("writes_refused");
      full.summary = "The cluster is out of disk space.";
      full.consequence = "All writes that add data fail with -NOSPACE.";
    }
    for (const Findings::Member& member : findings_.members) examine(member);
    for (const std::string& name : findings_.archives_behind) add("archive_behind", name);
    for (const std::string& name : findings_.archives_damaged) add("archive_damaged", name);
    if (findings_.members.size() == 1 && !findings_.expects_others) {
      Problem& alone = add("too_few_voters");
      alone.severity = Severity::kNotice;
      alone.summary = "This is a single node, without redundancy.";
      alone.consequence = "Its data are only on one disk.";
      alone.remedy = "Take backups, or add two nodes.";
    } else if (!findings_.members.empty() && voters_ < 3) {
      add("too_few_voters");
    }
    std::ranges::stable_sort(problems_, std::greater(), &Problem::severity);
    return std::move(problems_);
  }

 private:
  Problem& add(std::string_view name, const std::string& subject = {}, raft::NodeId member = {}) {
    const ProblemKind& kind = *kind_named(name);
    problems_.push_back({kind.name, kind.severity, member, subject,
                         fmt::format(fmt::runtime(kind.summary), subject),
                         std::string(kind.consequence), kind.remedy});
    return problems_.back();
  }

  void examine(const Findings::Member& member) {
    if (member.state == MemberState::kNotAnswering) {
      explain_loss(member, add("member_down", member.address, member.id));
      return;  // its symptoms are outdated
    }
    if (member.state == MemberState::kBehind) {
      add(member.is_replica ? "replica_behind" : "member_behind", member.address, member.id);
    }
    for (const std::string_view name : split(member.symptoms, ',')) {
      const ProblemKind* kind = kind_named(name);
      if (kind == nullptr) continue;  // of a later version
      if (kind->summary.find("{}") != std::string_view::npos) {
        add(name, member.address, member.id);
      } else if (std::ranges::count(problems_, name, &Problem::name) == 0) {
        add(name);
      }
    }
  }

  void explain_loss(const Findings::Member& member, Problem& down) const {
    const size_t majority = voters_ / 2 + 1;
    if (!member.votes) {
      down.consequence = "It has no vote, so it is not needed for a majority.";
    } else if (live_voters_ < majority) {
      down.severity = Severity::kCritical;
      down.consequence = fmt::format("Writes need {} of the {} voters.", majority, voters_);
      down.remedy =
          "Start the node, or repair its network. Only if a majority is lost for good, use kvorum "
          "force-new-cluster or kvorum takeover.";
    } else if (findings_.leader == Findings::Leader::kNone) {
      down.consequence = "The other voters are a majority, if they can reach each other.";
    } else if (findings_.is_budget_used_up) {
      down.consequence = "The other voters are a majority.";
    } else if (live_voters_ == majority) {
      down.consequence = "Writes work, but one more failure of a voter stops them.";
    } else {
      down.consequence = fmt::format("Writes work, but {} more failures of voters stop them.",
                                     live_voters_ - majority + 1);
    }
  }

  const Findings& findings_;
  size_t voters_ = 0;
  size_t live_voters_ = 0;
  std::vector<Problem> problems_;
};

}  // namespace

std::string_view name_of(Severity severity) {
  constexpr std::string_view kNames[] = {"notice", "warning", "critical"};
  return kNames[static_cast<size_t>(severity)];
}

std::string_view name_of(MemberState state) {
  constexpr std::string_view kNames[] = {"unknown", "up to date", "behind", "not answering"};
  return kNames[static_cast<size_t>(state)];
}

std::span<const ProblemKind> problem_kinds() {
  return kProblemKinds;
}

std::vector<Problem> problems_in(const Findings& findings) {
  return Diagnosis(findings).run();
}

std::string_view health_with(const std::vector<Problem>& problems) {
  const bool is_ok = problems.empty() || problems.front().severity == Severity::kNotice;
  return is_ok ? "ok" : name_of(problems.front().severity);
}

}  // namespace kvorum::server

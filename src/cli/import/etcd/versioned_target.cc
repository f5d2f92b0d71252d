#include "cli/import/etcd/versioned_target.h"

#include <algorithm>
#include <random>
#include <thread>

#include "cli/subcommands.h"

namespace kvorum::import::etcd {

namespace {

constexpr cli::Millis kClearingPollPeriod{50};

}  // namespace

VersionedTarget::VersionedTarget(Target& target) : target_(target) {
  std::random_device random;
  owner_ = std::uniform_int_distribution<uint64_t>(1)(random);
}

// That id is the beginning of the cluster's own. Without permission for RAFT STATUS, it is unknown.
Status VersionedTarget::check_is_not(uint64_t cluster_id) {
  const auto replies = target_.read({{"RAFT", "STATUS"}});
  if (!replies) return tl::unexpected(replies.error());
  const Replies& fields = replies->front().elements;
  for (size_t i = 0; i + 1 < fields.size(); i += 2) {
    if (fields[i].text != "cluster") continue;
    if (fields[i + 1].text.starts_with(fmt::format("{:016x}", cluster_id))) {
      return fail("the source is the target's own etcd port; give the addresses of etcd");
    }
  }
  return ok();
}

Status VersionedTarget::claim(const std::string& source, bool replaces) {
  source_ = source;
  if (replaces) return ok();
  Status claimed = send({.kind = ImportStep::Kind::kBegin, .text = source_});
  if (claimed && !reply_.position.empty()) cli::report("resuming an unfinished import");
  return claimed;
}

Status VersionedTarget::clear() {
  if (!is_claimed_) return send({.kind = ImportStep::Kind::kReplace, .text = source_});
  return reply_.position.empty() ? ok() : send({.kind = ImportStep::Kind::kClear});
}

Status VersionedTarget::send(ImportStep step) {
  step.owner = owner_;
  if (step.kind >= ImportStep::Kind::kClear) step.sequence = ++sequence_;
  if (step.kind < ImportStep::Kind::kCompare) {
    if (Status asked = exchange(step); !asked) return asked;
    step.sequence = reply_.generation + 1;
  }
  Status status = exchange(step);
  is_claimed_ |= status.has_value();
  if (status && reply_.is_clearing) cli::report("deleting the keys that the target has");
  while (status && reply_.is_clearing) {
    std::this_thread::sleep_for(kClearingPollPeriod);
    status = exchange({.kind = ImportStep::Kind::kCompare, .owner = owner_});
  }
  return status;
}

// A step may be repeated like a read.
Status VersionedTarget::exchange(const ImportStep& step) {
  const auto replies = target_.read({{"RAFT", "IMPORT", "STEP", step.encode()}});
  if (!replies) return tl::unexpected(replies.error());
  if (replies->front().is_error()) return fail("kvorum replied: {}", replies->front().text);
  std::optional<ImportReply> reply = ImportReply::decode(replies->front().text);
  if (!reply) return fail("kvorum sent an unexpected reply to RAFT IMPORT");
  reply_ = std::move(*reply);
  return ok();
}

}  // namespace kvorum::import::etcd

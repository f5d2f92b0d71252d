#include "cli/maintenance/archive/node_link.h"

#include <algorithm>
#include <utility>

#include "base/split.h"
#include "replica/archive_record.h"

namespace kvorum::maintenance::archive {
namespace {

constexpr cli::Millis kPatienceStep{100};
// A little longer than the node waits for its disk.
constexpr cli::Millis kReplyWaitMax = std::chrono::minutes(61);
constexpr std::string_view kStrangeReply = "its reply is not what this version expects";

uint64_t unsigned_of(const resp::Value& value) {
  return static_cast<uint64_t>(value.integer);
}

raft::EntryId entry_id_of(const resp::Value& term, const resp::Value& index) {
  return {raft::Term(unsigned_of(term)), raft::Index(unsigned_of(index))};
}

std::optional<cli::Millis> staleness_of(const resp::Value& value) {
  constexpr cli::Millis kLongAgo = std::chrono::hours(10'000);
  if (value.integer < 0) return std::nullopt;
  return std::min(cli::Millis(value.integer), kLongAgo);
}

}  // namespace

Result<std::vector<NodeLink>> NodeLink::to_each(const cli::ClientOptions& options) {
  std::vector<NodeLink> links;
  for (std::string_view node : split(options.nodes, ',', EmptyParts::kKeep)) {
    cli::ClientOptions one = options;
    one.nodes = node;
    Result<client::Remote> remote = one.make_client();
    if (!remote) return tl::unexpected(remote.error());
    links.push_back(NodeLink(one.nodes, std::move(*remote)));
  }
  return links;
}

client::Expected<NodeReport> NodeLink::report(const std::string& name, const Progress& progress,
                                              UnixMillis damage_found) {
  cli::Request request = {"RAFT",
                          "ARCHIVE",
                          "REPORT",
                          name,
                          progress.cluster,
                          std::to_string(progress.index.value()),
                          std::to_string(progress.time)};
  if (damage_found != 0) request.push_back(std::to_string(damage_found));
  auto reply = remote_.call(request);
  if (!reply) {
    client::Error error = std::move(reply.error());
    if (error.is_reply()) error.message = give_up(error.message).value().message;
    return tl::unexpected(std::move(error));
  }
  const std::vector<resp::Value>& fields = reply->elements;
  if (fields.size() < 4 || !replica::is_safe_file_name(fields[0].text)) {
    return tl::unexpected(client::Error{give_up(kStrangeReply).value()});
  }
  return NodeReport{fields[0].text, fields[1].integer != 0, staleness_of(fields[2]),
                    fields[3].integer != 0};
}

Result<LogBlock> NodeLink::read_log(const std::string& cluster, std::optional<raft::EntryId> after,
                                    const Patient& patient) {
  LogBlock block;
  while (true) {
    cli::Request request = {"END", cluster};
    if (after) {
      request = {"LOG", cluster, std::to_string(after->term.value()),
                 std::to_string(after->index.value()), std::to_string(block.records.size())};
    }
    const Result<resp::Value> reply = ask(std::move(request), patient);
    if (!reply) return tl::unexpected(reply.error());
    const std::vector<resp::Value>& fields = reply->elements;
    if (fields.size() < 8) return give_up(kStrangeReply);
    block.continues = fields[0].integer != 0;
    block.applied = entry_id_of(fields[1], fields[2]);
    block.revision = unsigned_of(fields[3]);
    block.time = unsigned_of(fields[4]);
    block.staleness = staleness_of(fields[5]);
    const uint64_t total = unsigned_of(fields[6]);
    if (total > replica::kArchiveRecordBytesMax) return give_up(kStrangeReply);
    block.records.reserve(total);
    block.records.append(fields[7].text);
    if (!block.continues || block.records.size() == total) return block;
    if (fields[7].text.empty() || block.records.size() > total) return give_up(kStrangeReply);
  }
}

Result<OpenBase> NodeLink::open_base(const std::string& cluster, raft::Index at_least,
                                     const Patient& patient, bool stale) {
  constexpr size_t kFirstFile = 6;
  cli::Request request = {"BASE", cluster, std::to_string(at_least.value())};
  if (stale) request.emplace_back("STALE");
  const auto reply = ask(std::move(request), patient);
  if (!reply) return tl::unexpected(reply.error());
  const std::vector<resp::Value>& fields = reply->elements;
  if (fields.size() < kFirstFile + 2) return give_up(kStrangeReply);
  OpenBase base{unsigned_of(fields[0]), {}};
  base.backup.cluster = cluster;
  base.backup.last = entry_id_of(fields[1], fields[2]);
  base.backup.revision = unsigned_of(fields[3]);
  base.backup.keys = unsigned_of(fields[4]);
  base.backup.taken_ms = unsigned_of(fields[5]);
  for (size_t i = kFirstFile; i + 1 < fields.size(); i += 2) {
    if (!replica::is_safe_file_name(fields[i].text)) return give_up(kStrangeReply);
    base.backup.files.push_back({fields[i].text, unsigned_of(fields[i + 1]), 0});
  }
  return base;
}

Result<std::string> NodeLink::read_base(uint64_t handle, size_t file, uint64_t offset,
                                        const Patient& patient) {
  auto reply =
      ask({"FILE", std::to_string(handle), std::to_string(file), std::to_string(offset)}, patient);
  if (!reply) return tl::unexpected(reply.error());
  if (reply->text.empty()) return give_up(kStrangeReply);
  return std::move(reply->text);
}

Status NodeLink::hold_base(const OpenBase& base, const Patient& patient) {
  const std::string end = std::to_string(base.backup.files.front().bytes);
  return ask({"FILE", std::to_string(base.handle), "0", end}, patient).map([](const auto&) {});
}

Result<uint64_t> NodeLink::request_scrub(const std::string& cluster, const Patient& patient) {
  return ask({"SCRUB", cluster}, patient).map(unsigned_of);
}

Result<StoreReport> NodeLink::store_report(uint64_t scrub, const Patient& patient) {
  const auto reply = ask({"STORE", std::to_string(scrub)}, patient);
  if (!reply) return tl::unexpected(reply.error());
  const std::vector<resp::Value>& fields = reply->elements;
  if (fields.size() < 5 || !replica::is_safe_file_name(fields[0].text))
    return give_up(kStrangeReply);
  return StoreReport{fields[0].text,         staleness_of(fields[1]), fields[2].integer != 0,
                     fields[3].integer != 0, fields[4].integer != 0,  fields.size() > 5};
}

// If this does not arrive, the node closes the checkpoint a little later.
void NodeLink::close_base(uint64_t handle) {
  (void)remote_.call({"RAFT", "ARCHIVE", "DONE", std::to_string(handle)});
  remote_.disconnect();
}

Result<resp::Value> NodeLink::ask(cli::Request words, const Patient& patient) {
  words.insert(words.begin(), {"RAFT", "ARCHIVE"});
  client::Expected<void> sent = remote_.connect();
  if (sent) sent = remote_.send(words);
  if (!sent) return fail("{}", sent.error().message);
  for (const cli::Deadline end = cli::now() + kReplyWaitMax;;) {
    auto reply = remote_.receive(cli::now() + kPatienceStep);
    if (!reply) return fail("{}", reply.error().message);
    if (*reply && (*reply)->is_error()) return give_up((*reply)->text);
    if (*reply) return std::move(**reply);
    if (!patient() || cli::now() > end) return give_up("stopped waiting for its reply");
  }
}

tl::unexpected<Error> NodeLink::give_up(std::string_view why) {
  remote_.disconnect();
  return fail("{}: {}", address_, why);
}

}  // namespace kvorum::maintenance::archive

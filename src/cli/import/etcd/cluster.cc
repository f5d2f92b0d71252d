#include "cli/import/etcd/cluster.h"

#include <algorithm>

#include "cli/import/etcd/protobuf.h"

namespace kvorum::import::etcd {

namespace {

// Field numbers in etcd's rpc.proto and kv.proto.
enum HeaderTag : uint32_t { kHeaderClusterId = 1, kHeaderRevision = 3 };
enum RangeTag : uint32_t { kRangeKey = 1, kRangeEnd, kRangeLimit, kRangeRevision, kCountOnly = 9 };
enum RangeResponseTag : uint32_t { kRangeHeader = 1, kRangePairs, kRangeMore };
enum LeaseTag : uint32_t { kLeaseId = 1 };
enum LeaseResponseTag : uint32_t { kLeaseLeft = 3, kLeaseGranted };
enum WatchTag : uint32_t { kWatchCreate = 1 };
enum WatchCreateTag : uint32_t { kWatchKey = 1, kWatchEnd, kWatchRevision };
enum WatchResponseTag : uint32_t { kCanceled = 4, kCompactRevision, kCancelReason, kEvents = 11 };
enum EventTag : uint32_t { kEventPair = 2 };

constexpr int64_t kFirstPageKeys = 64;
constexpr int64_t kRangePageKeysMax = 4096;
constexpr int64_t kRangePageBytes = 4 << 20;

// The first key after all keys with the prefix. For etcd, a zero byte means that there is no end.
std::string end_of_prefix(std::string prefix) {
  while (prefix.ends_with('\xff')) prefix.pop_back();
  if (prefix.empty()) return {'\0'};
  prefix.back() = static_cast<char>(prefix.back() + 1);
  return prefix;
}

Result<KeyValue> parse_event(std::string_view bytes) {
  const auto event = Message::parse(bytes);
  if (!event) return tl::unexpected(event.error());
  return KeyValue::parse(event->bytes(kEventPair));
}

Result<std::vector<KeyValue>> parse_each(const std::vector<std::string_view>& messages,
                                         Result<KeyValue> (*parse)(std::string_view)) {
  std::vector<KeyValue> pairs;
  for (const std::string_view message : messages) {
    const auto pair = parse(message);
    if (!pair) return tl::unexpected(pair.error());
    pairs.push_back(*pair);
  }
  return pairs;
}

}  // namespace

Cluster::Cluster(Client client, const std::string& prefix)
    : client_(std::move(client)),
      has_prefix_(!prefix.empty()),
      begin_(has_prefix_ ? prefix : std::string(1, '\0')),
      end_(end_of_prefix(prefix)) {}

Result<Head> Cluster::head() {
  const auto responses =
      client_.call("KV/Range", {encode_message({{kRangeKey, begin_}, {kCountOnly, 1}})});
  if (!responses) return tl::unexpected(responses.error());
  const auto response = Message::parse(responses->front());
  if (!response) return tl::unexpected(response.error());
  const auto header = Message::parse(response->bytes(kRangeHeader));
  if (!header) return tl::unexpected(header.error());
  return Head{static_cast<uint64_t>(header->number(kHeaderClusterId)),
              header->number(kHeaderRevision)};
}

View& Cluster::at(int64_t revision) {
  revision_ = revision;
  return *this;
}

Status Cluster::scan(const VisitPage& visit) {
  std::string next = begin_;
  int64_t limit = kFirstPageKeys;
  while (true) {
    const std::string request = encode_message(
        {{kRangeKey, next}, {kRangeEnd, end_}, {kRangeLimit, limit}, {kRangeRevision, revision_}});
    const auto responses = client_.call("KV/Range", {request});
    if (!responses) return tl::unexpected(responses.error());
    const auto response = Message::parse(responses->front());
    if (!response) return tl::unexpected(response.error());
    const auto page = parse_each(response->repeated(kRangePairs), KeyValue::parse);
    if (!page) return tl::unexpected(page.error());
    if (page->empty()) return ok();
    if (Status status = visit(*page); !status || response->number(kRangeMore) == 0) return status;
    next = std::string(page->back().key) + '\0';
    // etcd limits only the number of keys, so we estimate their size from the previous page.
    limit = std::clamp<int64_t>(limit * kRangePageBytes / std::ssize(responses->front()), 1,
                                std::min(2 * limit, kRangePageKeysMax));
  }
}

Result<std::vector<int64_t>> Cluster::seconds_left(std::span<const int64_t> leases) {
  Client::Messages requests;
  for (const int64_t lease : leases) requests.push_back(encode_message({{kLeaseId, lease}}));
  const auto responses = client_.call("Lease/LeaseTimeToLive", requests);
  if (!responses) return tl::unexpected(responses.error());
  std::vector<int64_t> seconds;
  for (const std::string& bytes : *responses) {
    const auto lease = Message::parse(bytes);
    if (!lease) return tl::unexpected(lease.error());
    // etcd rounds down. It answers -1 for a lease that has ended, and centuries in an election.
    const int64_t left = std::clamp<int64_t>(lease->number(kLeaseLeft), -1, kLeaseSecondsMax) + 1;
    seconds.push_back(std::min(left, lease->number(kLeaseGranted)));
  }
  return seconds;
}

void Cluster::start_watch(int64_t first_revision) {
  const std::string create =
      encode_message({{kWatchKey, begin_}, {kWatchEnd, end_}, {kWatchRevision, first_revision}});
  client_.start_watch(encode_message({{kWatchCreate, create}}));
}

Result<std::vector<KeyValue>> Cluster::changes(cli::Deadline deadline) {
  while (true) {
    auto received = client_.receive_watch(deadline);
    if (!received) return tl::unexpected(received.error());
    if (!*received) return std::vector<KeyValue>();
    watch_response_ = std::move(**received);
    const auto response = Message::parse(watch_response_);
    if (!response) return tl::unexpected(response.error());
    if (response->number(kCompactRevision) != 0) return compacted();
    if (response->number(kCanceled) != 0) {
      return fail("etcd canceled the watch: {}", response->bytes(kCancelReason));
    }
    const auto events = response->repeated(kEvents);
    if (!events.empty()) return parse_each(events, parse_event);
  }
}

}  // namespace kvorum::import::etcd

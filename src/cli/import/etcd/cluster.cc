#include "cli/import/etcd/cluster.h"

#include <algorithm>

#include "grpc/message_view.h"
#include "grpc/protobuf.h"

namespace kvorum::import::etcd {

namespace {

// Field numbers in etcd's rpc.proto and kv.proto.
enum HeaderTag : uint32_t { kHeaderClusterId = 1, kHeaderRevision = 3 };
enum RangeTag : uint32_t { kRangeKey = 1, kRangeEnd, kRangeLimit, kRangeRevision, kCountOnly = 9 };
enum RangeResponseTag : uint32_t { kRangeHeader = 1, kRangePairs, kRangeMore, kRangeCount };
enum LeaseTag : uint32_t { kLeaseId = 1 };
enum LeaseResponseTag : uint32_t { kLeaseLeft = 3, kLeaseGranted };
enum LeasesResponseTag : uint32_t { kListedLeases = 2 };
enum WatchTag : uint32_t { kWatchCreate = 1 };
enum WatchCreateTag : uint32_t { kWatchKey = 1, kWatchEnd, kWatchRevision };
enum WatchResponseTag : uint32_t { kCanceled = 4, kCompactRevision, kCancelReason, kEvents = 11 };
enum EventTag : uint32_t { kEventPair = 2 };

constexpr int64_t kFirstPageKeys = 64;
constexpr int64_t kRangePageKeysMax = 4096;
constexpr int64_t kRangePageBytes = 4 << 20;
// Each byte of a stem costs a request, so only a long range is narrowed.
constexpr int64_t kCountedPagesMax = 8;
constexpr size_t kStemBytesMax = 128;

// The first key after all keys with the prefix. For etcd, a zero byte means that there is no end.
std::string end_of_prefix(std::string prefix) {
  while (prefix.ends_with('\xff')) prefix.pop_back();
  if (prefix.empty()) return {'\0'};
  prefix.back() = static_cast<char>(prefix.back() + 1);
  return prefix;
}

std::string_view shared_beginning(Page page) {
  const std::string_view first = page.front().key;
  return {first.begin(), std::ranges::mismatch(first, page.back().key).in1};
}

Result<KeyValue> parse_event(std::string_view bytes) {
  const auto event = grpc::MessageView::parse(bytes);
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
    : client_(std::move(client)), prefix_(prefix) {}

Result<Head> Cluster::head() {
  std::string request;
  grpc::MessageWriter(request).bytes(kRangeKey, first_key()).flag(kCountOnly, true);
  const auto responses = client_.call("KV/Range", {request});
  if (!responses) return tl::unexpected(responses.error());
  const auto response = grpc::MessageView::parse(responses->front());
  if (!response) return tl::unexpected(response.error());
  const auto header = grpc::MessageView::parse(response->bytes(kRangeHeader));
  if (!header) return tl::unexpected(header.error());
  return Head{static_cast<uint64_t>(header->number(kHeaderClusterId)),
              header->number(kHeaderRevision)};
}

Result<uint64_t> Cluster::count_keys(int64_t revision) {
  std::string request;
  grpc::MessageWriter(request)
      .bytes(kRangeKey, first_key())
      .bytes(kRangeEnd, end_of_prefix(prefix_))
      .number(kRangeRevision, revision)
      .flag(kCountOnly, true);
  const auto responses = client_.call("KV/Range", {request});
  if (!responses) return tl::unexpected(responses.error());
  const auto response = grpc::MessageView::parse(responses->front());
  if (!response) return tl::unexpected(response.error());
  return static_cast<uint64_t>(response->number(kRangeCount));
}

View& Cluster::at(int64_t revision) {
  revision_ = revision;
  return *this;
}

// For each page, etcd counts all keys up to the end of the range, so a fixed end would make a scan
// quadratic. A range therefore ends with the keys that begin with `stem`. The stem grows to what
// the keys of a page share, and shrinks again when it has no more keys.
Status Cluster::scan(const VisitPage& visit) {
  std::string next = first_key();
  std::string stem = prefix_;
  int64_t limit = kFirstPageKeys;
  while (true) {
    const std::string end = end_of_prefix(stem);
    std::string request;
    grpc::MessageWriter(request)
        .bytes(kRangeKey, next)
        .bytes(kRangeEnd, end)
        .number(kRangeLimit, limit)
        .number(kRangeRevision, revision_);
    const auto responses = client_.call("KV/Range", {request});
    if (!responses) return tl::unexpected(responses.error());
    const auto response = grpc::MessageView::parse(responses->front());
    if (!response) return tl::unexpected(response.error());
    const auto page = parse_each(response->repeated(kRangePairs), KeyValue::parse);
    if (!page) return tl::unexpected(page.error());
    if (Status status = page->empty() ? ok() : visit(*page); !status) return status;
    if (page->empty() || response->number(kRangeMore) == 0) {
      if (end == end_of_prefix(prefix_)) return ok();
      next = end;
      while (end_of_prefix(stem) == end) stem.pop_back();
      continue;
    }
    next = std::string(page->back().key) + '\0';
    const std::string_view shared = shared_beginning(*page).substr(0, kStemBytesMax);
    if (response->number(kRangeCount) > kCountedPagesMax * limit && shared.starts_with(stem)) {
      stem = shared;
    }
    // etcd limits only the number of keys, so we estimate their size from the previous page.
    limit = std::clamp<int64_t>(limit * kRangePageBytes / std::ssize(responses->front()), 1,
                                std::min(2 * limit, kRangePageKeysMax));
  }
}

Result<std::vector<int64_t>> Cluster::lease_ids() {
  const auto responses = client_.call("Lease/LeaseLeases", {std::string()});
  if (!responses) return tl::unexpected(responses.error());
  const auto response = grpc::MessageView::parse(responses->front());
  if (!response) return tl::unexpected(response.error());
  std::vector<int64_t> ids;
  for (const std::string_view bytes : response->repeated(kListedLeases)) {
    const auto lease = grpc::MessageView::parse(bytes);
    if (!lease) return tl::unexpected(lease.error());
    ids.push_back(lease->number(kLeaseId));
  }
  return ids;
}

Result<std::vector<Lease>> Cluster::leases(std::span<const int64_t> ids) {
  Client::Messages requests;
  for (const int64_t id : ids) grpc::MessageWriter(requests.emplace_back()).number(kLeaseId, id);
  const auto responses = client_.call("Lease/LeaseTimeToLive", requests);
  if (!responses) return tl::unexpected(responses.error());
  std::vector<Lease> leases;
  for (size_t i = 0; i < ids.size(); ++i) {
    const auto lease = grpc::MessageView::parse((*responses)[i]);
    if (!lease) return tl::unexpected(lease.error());
    // etcd rounds down. It answers -1 for a lease that has ended, and centuries in an election.
    const int64_t left = std::clamp<int64_t>(lease->number(kLeaseLeft), -1, kLeaseSecondsMax) + 1;
    const int64_t granted = lease->number(kLeaseGranted);
    leases.push_back({ids[i], granted, std::min(left, granted)});
  }
  return leases;
}

void Cluster::start_watch(int64_t first_revision) {
  std::string create;
  grpc::MessageWriter(create)
      .bytes(kWatchKey, first_key())
      .bytes(kWatchEnd, end_of_prefix(prefix_))
      .number(kWatchRevision, first_revision);
  std::string request;
  grpc::MessageWriter(request).nested(kWatchCreate, create);
  client_.start_watch(request);
}

Result<std::vector<KeyValue>> Cluster::changes(cli::Deadline deadline) {
  while (true) {
    auto received = client_.receive_watch(deadline);
    if (!received) return tl::unexpected(received.error());
    if (!*received) return std::vector<KeyValue>();
    watch_response_ = std::move(**received);
    const auto response = grpc::MessageView::parse(watch_response_);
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

#include "client/error.h"

#include <algorithm>
#include <utility>

namespace kvorum::client {

namespace {

constexpr std::string_view kCauseFollows = "EXECABORT Transaction discarded because of: ";

// The first match counts.
constexpr std::pair<std::string_view, ErrorKind> kKindByStart[] = {
    {"ERR max number of clients", ErrorKind::kTooManyClients},
    {"ERR unknown command", ErrorKind::kUnknownCommand},
    {"ERR backups are folders in ", ErrorKind::kOutsideBackupFolder},
    {"ERR ", ErrorKind::kInvalid},
    {"WRONGTYPE ", ErrorKind::kWrongType},
    {"NOSCRIPT ", ErrorKind::kUnknownScript},
    {"NOAUTH ", ErrorKind::kUnauthenticated},
    {"WRONGPASS ", ErrorKind::kWrongPassword},
    {"NOPERM ", ErrorKind::kDenied},
    {"DENIED ", ErrorKind::kProtectedMode},
    {"COMPACTED ", ErrorKind::kCompacted},
    {"NOSPACE ", ErrorKind::kOutOfSpace},
    {"EXECABORT ", ErrorKind::kDiscarded},
    {"LOADING ", ErrorKind::kLoading},
    {"CLUSTERDOWN ", ErrorKind::kUnavailable},
    {"TRYAGAIN ", ErrorKind::kUnavailable},
    {"STALE ", ErrorKind::kUnavailable},
    {"UNCERTAIN ", ErrorKind::kUncertain},
    {"BUSY ", ErrorKind::kBusy},
};

// A script chooses its own errors, so their first word does not show that the node has refused it.
bool was_not_run(std::string_view reply) {
  static constexpr std::string_view kPhrases[] = {"; nothing was written", "; nothing was read",
                                                  "so nothing was done", "NOSPACE the disk is full",
                                                  "NOSCRIPT No matching script"};
  return std::ranges::any_of(kPhrases, [reply](std::string_view phrase) {
    return reply.find(phrase) != std::string_view::npos;
  });
}

}  // namespace

Error classify(std::string_view reply, Execution execution) {
  Error error{{std::string(reply)}};
  error.of_transaction = reply.starts_with(kCauseFollows);
  const std::string_view cause = reply.substr(error.of_transaction ? kCauseFollows.size() : 0);
  const auto* row = std::ranges::find_if(
      kKindByStart, [cause](const auto& each) { return cause.starts_with(each.first); });
  if (row != std::end(kKindByStart)) error.kind = row->second;
  if (error.kind == ErrorKind::kUncertain && !error.of_transaction) {
    error.written = Written::kMaybe;
  } else if (execution == Execution::kStepwise && !was_not_run(reply)) {
    error.written = Written::kPartly;
  }
  return error;
}

}  // namespace kvorum::client

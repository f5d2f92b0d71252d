#include "cli/maintenance/etcd_contents.h"

#include <fmt/format.h>

#include <array>
#include <optional>
#include <variant>
#include <vector>

#include "cli/maintenance/contents.h"
#include "cli/printing.h"
#include "etcd/commands.h"
#include "state/mvcc/reader.h"

namespace kvorum::maintenance {
namespace {

// In hexadecimal digits, as etcdctl shows it.
std::string etcd_lease_text(int64_t id) {
  return fmt::format("lease {:016x}", static_cast<uint64_t>(id));
}

// A request may have numbers that name nothing.
template <class Enum, size_t size>
std::string_view enum_word(const std::array<std::string_view, size>& words, Enum value) {
  return static_cast<size_t>(value) < size ? words[static_cast<size_t>(value)] : "?";
}

struct EtcdRequestText {
  std::string operator()(etcd::KeyRange range) const {
    if (range.is_single()) return cli::printable(range.key);
    if (range.end == etcd::KeyRange::kNoEnd) return cli::printable(range.key) + " and later keys";
    return fmt::format("{} to before {}", cli::printable(range.key), cli::printable(range.end));
  }
  std::string operator()(const etcd::PutRequest& put) const {
    std::string text = cli::printable(put.key);
    if (!put.ignore_value) text += " = " + shortened(put.value);
    return put.lease != 0 ? fmt::format("{}, {}", text, etcd_lease_text(put.lease)) : text;
  }
  std::string operator()(const etcd::DeleteRequest& removal) const {
    return (*this)(removal.range);
  }
  std::string operator()(const etcd::Compare& compare) const {
    constexpr std::array<std::string_view, 5> kTargets{"version", "create", "mod", "value",
                                                       "lease"};
    constexpr std::array<std::string_view, 4> kResults{"=", ">", "<", "!="};
    const bool of_value = compare.target == etcd::Compare::Target::kValue;
    return fmt::format("{}({}) {} {}", enum_word(kTargets, compare.target), (*this)(compare.range),
                       enum_word(kResults, compare.result),
                       of_value ? shortened(compare.value) : std::to_string(compare.number));
  }
  std::string operator()(const etcd::Op& op) const {
    const auto* request = &op.request;
    if (const auto* put = std::get_if<etcd::PutRequest>(request)) return "put " + (*this)(*put);
    if (const auto* del = std::get_if<etcd::DeleteRequest>(request)) return "del " + (*this)(*del);
    if (const auto* txn = std::get_if<etcd::TxnRequest>(request)) return (*this)(*txn);
    const auto* read = std::get_if<etcd::RangeRequest>(request);
    return read != nullptr ? "get " + (*this)(read->range) : "nothing";
  }
  std::string operator()(const etcd::TxnRequest& txn) const {
    return fmt::format("if [{}] then [{}] else [{}]", list(txn.compares), list(txn.success),
                       list(txn.failure));
  }
  std::string operator()(const etcd::CompactRequest& compaction) const {
    return fmt::format("revision {}", compaction.revision);
  }
  std::string operator()(const etcd::GrantRequest& grant) const {
    return fmt::format("{} for {} s", grant.id != 0 ? etcd_lease_text(grant.id) : "a lease",
                       grant.ttl_s);
  }
  std::string operator()(const etcd::LeaseRequest& lease) const {
    return etcd_lease_text(lease.id);
  }

  template <class Part>
  std::string list(const std::vector<Part>& parts) const {
    std::string text;
    for (const Part& part : parts) text.append(text.empty() ? "" : "; ").append((*this)(part));
    return text;
  }
};

template <class Request>
std::string etcd_request_text(std::string_view argument) {
  const etcd::Checked<Request> request = etcd::decode<Request>(argument);
  return request ? EtcdRequestText{}(*request) : shortened(argument);
}

std::string etcd_argument_text(std::string_view name, std::string_view argument) {
  if (name == etcd::kPut) return etcd_request_text<etcd::PutRequest>(argument);
  if (name == etcd::kDeleteRange) return etcd_request_text<etcd::DeleteRequest>(argument);
  if (name == etcd::kTxn) return etcd_request_text<etcd::TxnRequest>(argument);
  if (name == etcd::kGrant) return etcd_request_text<etcd::GrantRequest>(argument);
  if (name == etcd::kCompact || name == etcd::kAutoCompact) {
    return etcd_request_text<etcd::CompactRequest>(argument);
  }
  if (name == etcd::kRevoke || name == etcd::kKeepAlive) {
    return etcd_request_text<etcd::LeaseRequest>(argument);
  }
  const auto own = name == etcd::kAnnounce ? etcd::Announcement::decode(argument) : std::nullopt;
  if (!own) return shortened(argument);
  std::string text = fmt::format("node {}", own->node);
  for (const std::string& url : own->urls) text.append(" ").append(cli::printable(url));
  return text;
}

}  // namespace

std::string and_etcd_state(storage::View& view) {
  const command::mvcc::State state = command::mvcc::State::read(view);
  if (state.is_importing())
    return fmt::format(", and {} etcd keys of an unfinished import", state.keys);
  if (!state.has_changes()) return {};
  return fmt::format(", and {} etcd keys at etcd revision {}", state.keys, state.revision);
}

void print_etcd_keys(storage::View& view) {
  command::Keyspace keys(view, 0, 0);
  command::mvcc::Reader reader(keys);
  reader.body().for_each(command::mvcc::kKeys, {}, [&](std::string_view key, std::string_view row) {
    const auto record = command::mvcc::Record::decode(row);
    fmt::print("  etcd {}", cli::printable(key));
    fmt::print(" = {}, revision {}{}\n", shortened(reader.value(record).value_or("")),
               record.revision(), record.lease != 0 ? ", " + etcd_lease_text(record.lease) : "");
    return true;
  });
}

std::string etcd_command_text(std::string_view name, std::string_view argument) {
  return fmt::format("{} {}", name, etcd_argument_text(name, argument));
}

}  // namespace kvorum::maintenance

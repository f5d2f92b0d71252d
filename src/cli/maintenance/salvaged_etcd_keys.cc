#include "cli/maintenance/salvaged_etcd_keys.h"

#include <fmt/format.h>

#include <set>

#include "cli/printing.h"
#include "etcd/requests.h"
#include "net/base64.h"

namespace kvorum::maintenance {
namespace {

// Like etcdctl, it omits an empty value and the lease 0.
std::string key_value_json(std::string_view key, const command::mvcc::Record& record,
                           std::string_view value) {
  std::string json = fmt::format(
      R"({{"key":"{}","create_revision":{},"mod_revision":{},"version":{})",
      net::encode_base64(key), record.create_revision, record.revision(), record.version);
  if (!value.empty()) json += fmt::format(R"(,"value":"{}")", net::encode_base64(value));
  if (record.lease != 0) json += fmt::format(R"(,"lease":{})", record.lease);
  return json + "}";
}

std::string etcd_range_text(std::string_view first, std::optional<std::string_view> end) {
  return fmt::format("from '{}' {}", cli::printable(first),
                     end ? fmt::format("to before '{}'", cli::printable(*end)) : "on");
}

}  // namespace

Status SalvagedEtcdKeys::save(storage::View& view,
                              FunctionRef<Status(std::string_view bytes)> append) {
  constexpr size_t kPieceBytes = 256 << 10;
  std::string piece =
      fmt::format(R"({{"header":{{"revision":{}}},"kvs":[)", server::salvaged_etcd_revision(view));
  Status written = ok();
  const auto add = [&](std::string_view key, const command::mvcc::Record& record,
                       std::string_view value) {
    piece.append(saved_++ == 0 ? "\n" : ",\n").append(key_value_json(key, record, value));
    if (piece.size() < kPieceBytes) return true;
    written = append(piece);
    piece.clear();
    return written.has_value();
  };
  gaps_ = server::save_etcd_keys(*salvaged_.store, salvaged_.etcd, view, add);
  return written ? append(fmt::format("{}\n],\"count\":{}}}\n", piece, saved_)) : written;
}

bool SalvagedEtcdKeys::list_losses(const std::string& path) const {
  std::set<std::string_view> outdated(gaps_.outdated.begin(), gaps_.outdated.end());
  size_t ranges = gaps_.unnamed.size();
  for (const storage::KeyRange& range : gaps_.unnamed) {
    fmt::print("lost etcd keys of unknown names, if there were any, {}\n",
               etcd_range_text(range.first, range.end));
  }
  for (const auto& [key, end] : salvaged_.etcd.outdated) {
    if (end.empty()) {
      outdated.insert(key);
      continue;
    }
    ++ranges;
    const bool is_open = end == etcd::KeyRange::kNoEnd;
    fmt::print("any etcd key may be outdated {}\n",
               etcd_range_text(key, is_open ? std::nullopt : std::optional<std::string_view>(end)));
  }
  for (const std::string& key : gaps_.lost) {
    outdated.erase(key);
    fmt::print("lost etcd {}\n", cli::printable(key));
  }
  for (const std::string_view key : outdated) fmt::print("outdated etcd {}\n", cli::printable(key));
  const bool has_losses = ranges + gaps_.lost.size() + outdated.size() > 0;
  if (saved_ == 0 && !has_losses) return false;
  fmt::print("saved {} etcd keys{}; {} lost, {} outdated, {} ranges in doubt\n", saved_,
             saved_ > 0 ? " to " + path : "", gaps_.lost.size(), outdated.size(), ranges);
  return has_losses;
}

}  // namespace kvorum::maintenance

#include "cli/import/known_own_keys.h"

#include <algorithm>
#include <utility>

#include "base/own_keys.h"
#include "client/event.h"
#include "client/instance.h"

namespace kvorum::import {

bool KnownOwnKeys::may_be_record(std::string_view key) {
  const size_t slash = key.rfind('/');
  return slash != key.npos &&
         (key.find('@') != key.npos || key.substr(0, slash + 1).ends_with(kNodesFolder));
}

// Without permission for CONFIG, the default prefix is assumed.
Status KnownOwnKeys::read_target(const ReadPipeline& read, bool with_records) {
  const auto option = read({{"CONFIG", "GET", "services.prefix"}});
  if (!option) return tl::unexpected(option.error());
  const Replies& pair = option->front().elements;
  prefixes_ = client::registry_prefixes(pair.size() == 2 ? pair[1].text : "services/");
  if (!with_records) return ok();
  for (const std::string& prefix : prefixes_) {
    const size_t before = records_.size();
    Status status = read_records(read, prefix + std::string(kNodesFolder));
    if (status && records_.size() > before) status = read_records(read, prefix);
    if (!status) return status;
  }
  target_has_some_ = !records_.empty();
  return ok();
}

Status KnownOwnKeys::read_records(const ReadPipeline& read, const std::string& prefix) {
  constexpr size_t kRecordsPerPage = 5000;
  for (std::optional<std::string> after;;) {
    const Request fetch = client::fetch_all(client::prefix_pattern(prefix), kRecordsPerPage, after);
    const auto replies = read(
        {{"SELECT", "0"}, client::limited(fetch, client::kPageBytesMax, client::kNodeBytesMax)});
    if (!replies) return tl::unexpected(replies.error());
    if (!expect_no_error(*replies)) return ok();  // the user may not read the registry
    const Result<client::Page> page = client::Page::parse(replies->back());
    if (!page) return tl::unexpected(page.error());
    if (page->entries.empty()) return ok();
    for (const client::Entry& entry : page->entries) note(entry.key, entry.value.text);
    after = page->entries.back().key;
  }
}

std::optional<std::string> KnownOwnKeys::record_for(std::string_view key) const {
  std::optional<std::string> record;
  for (const std::string& prefix : prefixes_) {
    if (!key.starts_with(prefix)) continue;
    (void)is_own_key(key.substr(prefix.size()), [&](std::string_view path) {
      record = prefix + std::string(path);
      return false;
    });
  }
  return record;
}

void KnownOwnKeys::note(std::string_view key, std::string_view value) {
  if (record_for(key) == key && is_agents_record(value)) records_.emplace(key);
}

Status KnownOwnKeys::look_up(const std::vector<std::string>& keys, uint64_t db,
                             const ReadPipeline& read) {
  Requests requests{{"SELECT", std::to_string(db)}};
  for (const std::string& key : keys) {
    const std::optional<std::string> record = record_for(key);
    if (record && !records_.contains(*record)) requests.push_back({"GET", *record});
  }
  if (requests.size() == 1) return ok();
  return read(requests).map([&](const Replies& replies) {
    for (size_t i = 1; i < requests.size(); ++i) note(requests[i][1], replies[i].text);
  });
}

bool KnownOwnKeys::contains(std::string_view key) const {
  return std::ranges::any_of(prefixes_, [&](const std::string& prefix) {
    return key.starts_with(prefix) && is_own_key(key.substr(prefix.size()), [&](auto path) {
             return records_.contains(prefix + std::string(path));
           });
  });
}

bool KnownOwnKeys::spare(Request& write) {
  if (write.size() < 2) return true;
  const std::string& name = write[0];
  if (name == "SET" && write.size() > 2) note(write[1], write[2]);
  const bool has_pairs = (name == "MSET" || name == "MSETNX") && write.size() % 2 == 1;
  if (!has_pairs && name != "DEL" && name != "UNLINK") return !contains(write[1]);
  const size_t step = has_pairs ? 2 : 1;
  size_t kept = 1;
  for (size_t at = 1; at < write.size(); at += step) {
    if (has_pairs) note(write[at], write[at + 1]);
    if (contains(write[at])) continue;
    for (size_t i = 0; i < step && kept != at; ++i) write[kept + i] = std::move(write[at + i]);
    kept += step;
  }
  write.resize(kept);
  return kept > 1;
}

}  // namespace kvorum::import

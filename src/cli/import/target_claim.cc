// How a Target is claimed: which data and which unfinished imports stand in the way.
//
//   state  = owner "-" sequence "\n" source "\n" position
//   source = location [" (append-only)"] [" --map " map]
#include <algorithm>
#include <utility>

#include "base/parse_number.h"
#include "cli/import/target.h"
#include "cli/printing.h"
#include "cli/subcommands.h"

namespace kvorum::import {
namespace {

constexpr int kClaimAttemptsMax = 10;
constexpr size_t kShownKeyBytesMax = 200;

UnfinishedImport import_in(std::string_view state) {
  state.remove_prefix(std::min(state.size(), state.find('\n') + 1));
  // A file's name may have line feeds, but a position has none.
  const size_t end = std::min(state.size(), state.rfind('\n'));
  return {std::string(state.substr(0, end)),
          std::string(state.substr(std::min(state.size(), end + 1)))};
}

}  // namespace

Status Target::claim(Claim claim) {
  claim_ = std::move(claim);
  std::set<uint64_t> mapped = map().targets();
  // Such an import lets the other databases serve, so it must hold on to its own.
  if (map().is_whole() && claim_.footprint.is_final) {
    mapped = claim_.footprint.databases;
    mapped.insert(db_);
  }
  if (!mapped.empty()) homes_.assign(mapped.begin(), mapped.end());
  // Without permission for CONFIG, the default limit is assumed.
  const auto limit = read({{"CONFIG", "GET", "proto-max-bulk-len"}});
  if (!limit) return tl::unexpected(limit.error());
  if (const Replies& pair = limit->front().elements; pair.size() == 2) {
    // A node shows a higher value as it was given, but applies only this much.
    constexpr uint64_t kAppliedBytesMax = 1 << 30;
    const uint64_t shown = parse_number<uint64_t>(pair[1].text).value_or(request_bytes_max_);
    request_bytes_max_ = std::min(shown, kAppliedBytesMax);
  }
  Status status = check_databases(mapped);
  if (status) status = own_keys_.read_target(reader(), map().source_of(0).has_value());
  if (!status) return status;
  claim_deferred_ = claim_.existing == ExistingData::kDelete;
  return claim_deferred_ ? ok() : claim_now();
}

Status Target::clear_if_replacing() {
  if (!claim_deferred_) return ok();
  Status claimed = claim_now();
  claim_deferred_ = !claimed;
  return claimed;
}

Result<UnfinishedImport> Target::unfinished_in(uint64_t db) {
  const auto found = read({{"SELECT", std::to_string(db)}, {"GET", std::string(kStateKey)}});
  if (found && found->front().text.starts_with("NOPERM")) return UnfinishedImport();
  return found.and_then(expect_no_error).map([&] { return import_in(found->back().text); });
}

Status Target::claim_now() {
  // The last write of an importer that was killed may still be on its way.
  for (int attempt = 1;; ++attempt) {
    overtaken_ = false;
    Status claimed = try_claim();
    if (claimed || !overtaken_ || attempt == kClaimAttemptsMax) return claimed;
  }
}

Status Target::try_claim() {
  Result<States> found = read_states(in_each_home({{"GET", std::string(kStateKey)}}));
  if (!found) return tl::unexpected(found.error());
  states_ = std::move(*found);
  if (claim_.existing == ExistingData::kDelete) return clear();
  const auto is_ours = [this](const State& state) {
    return import_in(state).source == claim_.source;
  };
  if (std::ranges::all_of(states_, is_ours)) {
    position_ = import_in(states_.front()).position;
    cli::report("resuming an unfinished import");
    return commit_without_errors({}, next_state(position_));
  }
  position_.clear();
  for (size_t i = 0; i < homes_.size(); ++i) {
    if (!states_[i].empty()) return refuse_for(import_in(states_[i]), homes_[i]);
  }
  return check_existing_data().and_then(
      [this] { return commit_without_errors({}, next_state(position_)); });
}

Status Target::refuse_for(const UnfinishedImport& other, uint64_t db) {
  other_position_ = other.position;
  if (other.source == claim_.source) {
    return fail("a database of this import was emptied or replaced; start again with --replace");
  }
  return fail(
      "an import of {} is unfinished in database {}; repeat its command, or delete {} with "
      "--replace",
      other.source, db, map().is_whole() ? "all data" : "its data");
}

Status Target::check_existing_data() {
  const Footprint& footprint = claim_.footprint;
  const bool refuses = claim_.existing == ExistingData::kRefuse;
  const auto used = used_databases();
  if (!used) return tl::unexpected(used.error());
  for (const uint64_t db : *used) {
    if (map().is_whole() && footprint.is_final && !footprint.databases.contains(db)) continue;
    const auto other = unfinished_in(db);
    if (!other) return tl::unexpected(other.error());
    if (!other->source.empty()) return refuse_for(*other, db);
    // A repair without its map would empty the databases of other applications.
    const bool is_foreign = claim_.repairs && map().is_whole() && !footprint.databases.contains(db);
    if (Status empty = refuses || is_foreign ? check_empty(db) : ok(); !empty) return empty;
  }
  if (!refuses || !map().is_whole() || !footprint.has_functions) return ok();
  const auto listed = read({{"FUNCTION", "LIST"}});
  if (Status valid = listed.and_then(expect_no_error); !valid) return valid;
  const Replies& libraries = listed->front().elements;
  if (libraries.empty()) return ok();
  const Replies& fields = libraries.front().elements;
  return not_empty("it has the library " + (fields.size() > 1 ? fields[1].text : ""));
}

// For a database whose size is not 0.
Status Target::check_empty(uint64_t db) {
  bool has_seen_keys = false;
  Status scanned = scan(db, [&](const std::vector<std::string>& keys) -> Status {
    has_seen_keys = true;
    if (Status known = db == 0 ? own_keys_.look_up(keys, 0, reader()) : ok(); !known) return known;
    for (const std::string& key : keys) {
      if (db == 0 && own_keys_.contains(key)) continue;
      // Its agent may have removed it since the scan, together with its record.
      const auto exists = read({{"SELECT", std::to_string(db)}, {"EXISTS", key}});
      if (!exists) return tl::unexpected(exists.error());
      if (!exists->back().is_error() && exists->back().integer == 0) continue;
      return not_empty(fmt::format("database {} has the key {}", db,
                                   cli::printable(key.substr(0, kShownKeyBytesMax))));
    }
    return ok();
  });
  if (!scanned || has_seen_keys) return scanned;
  return not_empty(fmt::format("database {} has keys that the user cannot list", db));
}

Status Target::not_empty(const std::string& finding) const {
  return fail("the target is not empty: {}. {}", finding, claim_.remedies);
}

}  // namespace kvorum::import

#include "cli/import/redis/comparison.h"

#include "base/clock.h"
#include "cli/import/redis/key_reader.h"
#include "cli/import/redis/libraries.h"
#include "cli/import/redis/pieces.h"

namespace kvorum::import::redis {

namespace {

// How far the clocks of the importer and both sides may be apart.
constexpr uint64_t kClockToleranceMs = 1000;

}  // namespace

Status Comparison::verify(Report& report) {
  report_ = &report;
  return compare_all().map([&] { report.add_compared(compared_); });
}

Result<uint64_t> Comparison::repair(Writer& writer) {
  writer_ = &writer;
  return compare_all().and_then([&] { return writer.flush(); }).map([&] { return different_; });
}

Status Comparison::compare_all() {
  const DatabaseMap& map = target_.map();
  const auto counts = server_.key_counts();
  if (!counts) return tl::unexpected(counts.error());
  auto databases = target_.used_databases();
  if (!databases) return tl::unexpected(databases.error());
  for (const auto& [db, keys] : *counts) {
    if (const std::optional<uint64_t> mapped = map.target_of(db)) databases->insert(*mapped);
  }
  if (Status fits = target_.check_databases(*databases); !fits) return fits;
  for (const uint64_t mapped : *databases) {
    const uint64_t db = *map.source_of(mapped);
    if (Status compared = compare_database(db, counts->contains(db)); !compared) return compared;
  }
  return map.is_whole() ? compare_libraries() : ok();
}

Status Comparison::compare_database(uint64_t db, bool in_source) {
  Status status = target_.scan(*target_.map().target_of(db), [&](const Keys& keys) {
    return in_source ? compare_if_only_in_target(db, keys) : compare(db, keys, false);
  });
  if (!status || !in_source) return status;
  return server_.scan(db, [&](const Keys& keys) { return compare(db, keys, true); });
}

Status Comparison::look_up_own(uint64_t db, const Keys& keys, bool source_has_database) {
  if (!target_.spares_own_keys_of(db)) return ok();
  KnownOwnKeys& own = target_.own_keys();
  Status known = own.look_up(keys, *target_.map().target_of(db), target_.reader());
  return known && source_has_database ? own.look_up(keys, db, server_.reader()) : known;
}

Status Comparison::compare_if_only_in_target(uint64_t db, const Keys& keys) {
  const auto exist = KeyReader(server_, db).ask_each("EXISTS", keys);
  if (!exist) return tl::unexpected(exist.error());
  Keys surplus;
  for (size_t i = 0; i < keys.size(); ++i) {
    if ((*exist)[i].integer == 0) surplus.push_back(keys[i]);
  }
  return compare(db, surplus, true);
}

Status Comparison::compare(uint64_t db, const Keys& keys, bool source_has_database) {
  progress_.show(report_ != nullptr ? "verifying" : "scanning",
                 fmt::format("{} keys, {} differ", compared_, different_));
  if (keys.empty()) return ok();
  Result<std::vector<Contents>> originals = std::vector<Contents>(keys.size());
  if (source_has_database) originals = KeyReader(server_, db).read(keys);
  if (!originals) return tl::unexpected(originals.error());
  // A replica that copies its master again first drops all its keys.
  if (Status same = upstream_.check_data(); !same) return same;
  // An agent may add or remove a record with its states while they are read, so ask on both ends.
  if (Status known = look_up_own(db, keys, source_has_database); !known) return known;
  auto copies = KeyReader(target_, *target_.map().target_of(db)).read(keys);
  if (!copies) return tl::unexpected(copies.error());
  if (Status known = look_up_own(db, keys, false); !known) return known;
  // A repair is stricter than a verification, so that what it accepts is accepted again.
  const uint64_t slack = report_ != nullptr ? kClockToleranceMs : 0;
  const uint64_t tolerance = server_.is_old() ? kClockToleranceMs + slack : 0;
  const uint64_t now = SystemClock().wall_ms() + slack;
  KnownOwnKeys& own = target_.own_keys();
  for (size_t i = 0; i < keys.size(); ++i) {
    if (target_.spares_own_keys_of(db)) {
      own.note(keys[i], (*copies)[i].text());
      const bool is_gone = !(*copies)[i].value && !(*originals)[i].value &&
                           (*copies)[i].problem.empty() && (*originals)[i].problem.empty();
      if (own.contains(keys[i]) || (is_gone && own.may_contain(keys[i]))) continue;
    }
    ++compared_;
    const std::string how = difference((*originals)[i], std::move((*copies)[i]), now, tolerance);
    if (how.empty()) continue;
    ++different_;
    if (report_ != nullptr) report_->differs(key_label(db, keys[i]), how);
    if (writer_ != nullptr) write_key(*writer_, db, keys[i], (*originals)[i]);
  }
  return writer_ != nullptr ? writer_->status() : ok();
}

Status Comparison::compare_libraries() {
  auto originals = read_libraries(server_.reader());
  if (!originals) return tl::unexpected(originals.error());
  if (Status same = upstream_.check_data(); !same) return same;
  auto copies = read_libraries(target_.reader());
  if (!copies) return tl::unexpected(copies.error());
  const auto differs = [&](const std::string& name, std::string_view how, Request remedy) {
    if (report_ != nullptr) report_->differs("library " + name, how);
    if (writer_ != nullptr) writer_->add_function(std::move(remedy));
  };
  for (const auto& [name, code] : *copies) {
    if (!originals->contains(name)) differs(name, "only in kvorum", {"FUNCTION", "DELETE", name});
  }
  for (const auto& [name, code] : *originals) {
    if ((*copies)[name] == code) continue;
    differs(name, "missing or different in kvorum", {"FUNCTION", "LOAD", "REPLACE", code});
  }
  return ok();
}

}  // namespace kvorum::import::redis

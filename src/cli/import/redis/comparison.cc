#include "cli/import/redis/comparison.h"

#include <map>

#include "base/clock.h"
#include "cli/import/redis/key_reader.h"
#include "cli/import/redis/pieces.h"

namespace kvorum::import::redis {

namespace {

// How far the clocks of the importer and both sides may be apart.
constexpr uint64_t kClockToleranceMs = 1000;

using Libraries = std::map<std::string, std::string>;  // code by name

Result<Libraries> libraries_in(const Replies& replies) {
  const resp::Value& list = replies.front();
  if (list.is_error() && client::classify(list.text).kind != client::ErrorKind::kUnknownCommand) {
    return fail("cannot list the functions: {}", list.text);
  }
  Libraries libraries;
  for (const resp::Value& library : list.elements) {
    const Replies& fields = library.elements;
    if (fields.size() > 2) libraries[fields[1].text] = fields.back().text;
  }
  return libraries;
}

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
  const auto used = server_.used_databases();
  if (!used) return tl::unexpected(used.error());
  if (Status fits = target_.check_databases(*used); !fits) return fits;
  auto databases = target_.used_databases();
  if (!databases) return tl::unexpected(databases.error());
  databases->insert(used->begin(), used->end());
  for (const uint64_t db : *databases) {
    const bool in_source = used->contains(db);
    Status status = target_.scan(db, [&](const Keys& keys) {
      return in_source ? compare_if_only_in_target(db, keys) : compare(db, keys, false);
    });
    if (status && in_source) {
      status = server_.scan(db, [&](const Keys& keys) { return compare(db, keys, true); });
    }
    if (!status) return status;
  }
  return compare_libraries();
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
  auto copies = KeyReader(target_, db).read(keys);
  if (!copies) return tl::unexpected(copies.error());
  // A repair is stricter than a verification, so that what it accepts is accepted again.
  const uint64_t slack = report_ != nullptr ? kClockToleranceMs : 0;
  const uint64_t tolerance = server_.is_old() ? kClockToleranceMs + slack : 0;
  const uint64_t now = SystemClock().wall_ms() + slack;
  compared_ += keys.size();
  for (size_t i = 0; i < keys.size(); ++i) {
    const std::string how = difference((*originals)[i], std::move((*copies)[i]), now, tolerance);
    if (how.empty()) continue;
    ++different_;
    if (report_ != nullptr) report_->differs(key_label(db, keys[i]), how);
    if (writer_ != nullptr) write_key(*writer_, db, keys[i], (*originals)[i]);
  }
  return writer_ != nullptr ? writer_->status() : ok();
}

Status Comparison::compare_libraries() {
  const Requests list{{"FUNCTION", "LIST", "WITHCODE"}};
  auto originals = server_.read(list).and_then(libraries_in);
  if (!originals) return tl::unexpected(originals.error());
  if (Status same = upstream_.check_data(); !same) return same;
  auto copies = target_.read(list).and_then(libraries_in);
  if (!copies) return tl::unexpected(copies.error());
  const auto differs = [&](const std::string& name, std::string_view how, Request remedy) {
    if (report_ != nullptr) report_->differs("library " + name, how);
    if (writer_ != nullptr) writer_->add(0, std::move(remedy));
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

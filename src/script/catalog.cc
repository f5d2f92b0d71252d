#include "script/catalog.h"

#include <set>

#include "base/bytes.h"
#include "base/letter_case.h"
#include "script/digest.h"
#include "script/program.h"
#include "state/collection/stored.h"
#include "state/meter.h"

namespace kvorum::script {
namespace {

constexpr char kScriptRows = 's';
constexpr char kOrderRows = 'o';
constexpr char kLibraryRows = 'l';
constexpr char kFunctionRows = 'f';
constexpr char kUsageRow = 'u';
constexpr char kCached = 0;
constexpr char kKept = 1;

// Each script, library and function counts with this besides its source, which limits their number.
constexpr uint64_t kItemBytes = 2048;
constexpr uint64_t kKeptBytesMax = 64 << 20;
constexpr uint64_t kEvalBytesMax = 16 << 20;
constexpr uint64_t kLibraryBytesMax = 16 << 20;

std::string catalog_row(char table, std::string_view name) {
  std::string row;
  row.reserve(command::kAfterBodies.size() + 1 + name.size());
  row.append(command::kAfterBodies).append(1, table).append(name);
  return row;
}

std::string order_name(uint64_t number) {
  std::string name;
  ByteWriter(name).u64_be(number);
  return name;
}

}  // namespace

std::optional<std::string_view> Catalog::find(char table, std::string_view name) {
  return keys_.view().element(catalog_row(table, name));
}

void Catalog::for_each(char table, const Visit& visit) {
  const std::string prefix = catalog_row(table, {});
  keys_.view().for_each_element_of(prefix, prefix,
                                   [&](std::string_view row, std::string_view value) {
                                     if (!row.starts_with(prefix)) return false;
                                     visit(row.substr(prefix.size()), value);
                                     return true;
                                   });
}

std::vector<std::string> Catalog::names_in(char table) {
  std::vector<std::string> names;
  for_each(table, [&names](std::string_view name, std::string_view) { names.emplace_back(name); });
  return names;
}

// Scripts

Catalog::Usage Catalog::usage() {
  const std::optional<std::string_view> stored = find(kUsageRow, {});
  if (!stored) return {};
  ByteReader reader(*stored);
  return {reader.varint(), reader.varint(), reader.varint(), reader.varint()};
}

void Catalog::set_usage(const Usage& usage) {
  std::string stored;
  for (const uint64_t number : {usage.kept_bytes, usage.cached_bytes, usage.oldest, usage.next}) {
    ByteWriter(stored).varint(number);
  }
  keys_.put_element(catalog_row(kUsageRow, {}), stored);
}

std::optional<std::string_view> Catalog::script(std::string_view digest) {
  const std::optional<std::string_view> stored = find(kScriptRows, digest);
  return stored ? std::optional(stored->substr(1)) : std::nullopt;
}

Status Catalog::keep_script(std::string_view digest, std::string_view source) {
  Usage now = usage();
  const std::optional<std::string_view> stored = find(kScriptRows, digest);
  if (stored && stored->front() == kKept) return ok();
  if (stored) now.cached_bytes -= source.size() + kItemBytes;
  now.kept_bytes += source.size() + kItemBytes;
  if (now.kept_bytes > kKeptBytesMax) {
    return fail(
        "OOM loaded scripts may take {} bytes: pass values as arguments instead of generating "
        "scripts, and remove all with SCRIPT FLUSH",
        kKeptBytesMax);
  }
  keys_.put_element(catalog_row(kScriptRows, digest), std::string(1, kKept).append(source));
  set_usage(now);
  return ok();
}

// On full disks a script runs without being cached, so that one that only removes is not refused.
void Catalog::cache_script(std::string_view digest, std::string_view source) {
  constexpr uint64_t kRowsBytesMax = 1024;
  const command::Meter* const meter = keys_.script().meter;
  if (meter != nullptr && meter->room_left() < source.size() + kRowsBytesMax) return;
  Usage now = usage();
  now.cached_bytes += source.size() + kItemBytes;
  while (now.cached_bytes > kEvalBytesMax && now.oldest < now.next) drop_oldest(now);
  keys_.put_element(catalog_row(kScriptRows, digest), std::string(1, kCached).append(source));
  keys_.put_element(catalog_row(kOrderRows, order_name(now.next++)), digest);
  set_usage(now);
}

void Catalog::drop_oldest(Usage& usage) {
  const std::string name = order_name(usage.oldest++);
  const std::string digest(find(kOrderRows, name).value_or(""));
  keys_.erase_element(catalog_row(kOrderRows, name));
  const std::optional<std::string_view> stored = find(kScriptRows, digest);
  if (!stored || stored->front() == kKept) return;
  usage.cached_bytes -= stored->size() - 1 + kItemBytes;
  keys_.erase_element(catalog_row(kScriptRows, digest));
}

void Catalog::flush_scripts() {
  for (const char table : {kScriptRows, kOrderRows, kUsageRow}) {
    for (const std::string& name : names_in(table)) keys_.erase_element(catalog_row(table, name));
  }
}

// Libraries

std::optional<Catalog::StoredLibrary> Catalog::library(std::string_view name) {
  const auto stored = is_valid_name(name) ? find(kLibraryRows, name) : std::nullopt;
  if (!stored) return std::nullopt;
  return StoredLibrary{stored->substr(0, Digest::kDigits), stored->substr(Digest::kDigits)};
}

std::optional<std::string> Catalog::library_of(std::string_view function) {
  const auto stored =
      is_valid_name(function) ? find(kFunctionRows, lower_case(function)) : std::nullopt;
  return std::optional<std::string>(stored);
}

std::vector<std::string> Catalog::library_names() {
  return names_in(kLibraryRows);
}

size_t Catalog::count_in(char table) {
  size_t count = 0;
  for_each(table, [&count](std::string_view, std::string_view) { ++count; });
  return count;
}

size_t Catalog::library_count() {
  return count_in(kLibraryRows);
}

size_t Catalog::function_count() {
  return count_in(kFunctionRows);
}

Status Catalog::change_libraries(const std::vector<std::string>& removed,
                                 const std::vector<Library>& added) {
  const std::set<std::string_view> leaving(removed.begin(), removed.end());
  std::vector<std::string> removed_rows;
  uint64_t bytes = 0;
  for_each(kLibraryRows, [&](std::string_view name, std::string_view value) {
    if (leaving.contains(name)) return removed_rows.push_back(catalog_row(kLibraryRows, name));
    bytes += kItemBytes + value.size() - Digest::kDigits;
  });
  for_each(kFunctionRows, [&](std::string_view name, std::string_view value) {
    if (leaving.contains(value)) return removed_rows.push_back(catalog_row(kFunctionRows, name));
    bytes += kItemBytes;
  });
  std::set<std::string> libraries;
  std::set<std::string> functions;
  for (const Library& library : added) {
    const bool stays = !leaving.contains(library.name) && find(kLibraryRows, library.name);
    if (stays || !libraries.insert(library.name).second)
      return fail("ERR Library {} already exists", library.name);
    for (const std::string& name : library.functions) {
      const std::optional<std::string_view> owner = find(kFunctionRows, lower_case(name));
      if ((owner && !leaving.contains(*owner)) || !functions.insert(lower_case(name)).second)
        return fail("ERR Function {} already exists", name);
    }
    bytes += library.source.size();
  }
  if (bytes + (libraries.size() + functions.size()) * kItemBytes > kLibraryBytesMax) {
    return fail("OOM libraries may take {} bytes: remove some with FUNCTION DELETE",
                kLibraryBytesMax);
  }
  for (const std::string& row : removed_rows) keys_.erase_element(row);
  for (const Library& library : added) {
    const std::string digest(digest_of(library.source).text());
    keys_.put_element(catalog_row(kLibraryRows, library.name), digest + library.source);
    for (const std::string& name : library.functions) {
      keys_.put_element(catalog_row(kFunctionRows, lower_case(name)), library.name);
    }
  }
  return ok();
}

}  // namespace kvorum::script

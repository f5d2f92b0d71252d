#include "cli/import/file/source.h"

#include <strings.h>
#include <sys/stat.h>

#include <algorithm>
#include <cctype>
#include <utility>

#include "base/own_keys.h"
#include "base/parse_number.h"
#include "cli/import/etcd/source.h"
#include "cli/import/file/consul_copy.h"
#include "cli/import/file/files.h"
#include "cli/import/file/loader.h"
#include "cli/import/file/zone_copy.h"
#include "cli/import/memory.h"
#include "cli/import/redis/contents.h"
#include "cli/import/redis/mapped_command.h"
#include "cli/printing.h"
#include "cli/subcommands.h"
#include "rdb/codec.h"
#include "rdb/types.h"

namespace kvorum::import {

namespace {

ConsulReaders readers_of(const FileOptions& options) {
  if (options.only_for.empty()) return ConsulReaders::kAll;
  return options.only_for == "consul" ? ConsulReaders::kConsul : ConsulReaders::kRedis;
}

class FileSource final : public Source {
 public:
  FileSource(Files files, FileOptions options, std::string prefix)
      : files_(std::move(files)), options_(std::move(options)), prefix_(std::move(prefix)) {
    for (const OpenFile& part : files_.parts) {
      struct stat file {};
      if (::fstat(part.fd.get(), &file) == 0) all_bytes_ += static_cast<uint64_t>(file.st_size);
    }
  }

  Status check(Progress& progress) {
    progress.stop_unfinished();
    Status status = read_all(progress);
    // Without a checksum, only the values themselves can show damage.
    decodes_ = !has_checksums_;
    if (status && decodes_) status = read_all(progress);
    if (status && has_commands_ && options_.merge) {
      return fail("the commands of an append-only file need an empty target; omit --merge");
    }
    return status;
  }

  bool has_databases() const override { return files_.format == Format::kRedis; }

  Result<Footprint> footprint() override {
    return Footprint{databases_, has_libraries_ || has_commands_, !has_commands_};
  }

  bool is_resumable(const Target& target) const override {
    return !Loader::has_run_commands(target.position());
  }

  Status transfer(Target& target, Progress& progress, Report& report) override {
    progress.stop_unfinished();
    Loader loader(target, report, has_commands_);
    ZoneCopy zone(review_, loader, report, options_);
    ConsulCopy consul(loader, report, readers_of(options_));
    const bool is_zone = files_.format == Format::kZone;
    target.own_keys().add_records(records_);
    Status status = target.map().is_whole() ? target.check_databases(databases_) : ok();
    if (status && is_zone) status = zone.begin(target);
    if (status && files_.format == Format::kConsul) status = consul.begin(target);
    if (status) status = loader.begin();
    loader_ = &loader;
    zone_ = &zone;
    consul_ = &consul;
    if (status) status = read_all(progress);
    loader_ = nullptr;
    zone_ = nullptr;
    consul_ = nullptr;
    if (status && is_zone) zone.add_soa_records();
    if (status) status = loader.finish(progress);
    if (!status) return status;
    consul.report_places();
    return is_zone ? zone.report_conflicts(target) : ok();
  }

  // The file has been checked, and the target has confirmed each write.
  Status verify(Target&, Progress&, Report&) override { return ok(); }

 private:
  Status read_all(Progress& progress) {
    progress_ = &progress;
    entries_ = earlier_bytes_ = 0;
    for (const OpenFile& part : files_.parts) {
      Result<Input> input = Input::open(part.reopened_path());
      if (!input) return tl::unexpected(input.error());
      const auto place = [&] {
        return fmt::format("{}cannot be imported at byte {}",
                           files_.format == Format::kZone ? " " : "", input->offset());
      };
      const bool is_last = &part == &files_.parts.back();
      const Status status = within_memory([&] { return read_part(*input, is_last); }, place);
      earlier_bytes_ += input->offset();
      if (!stopped_) return stopped_;
      if (status) continue;
      return fail("{}{}{}{}", part.name, files_.format == Format::kZone ? ":" : " ",
                  status.error().message, loader_ == nullptr ? "; nothing was changed" : "");
    }
    return ok();
  }

  Status read_part(Input& input, bool is_last) {
    if (files_.format == Format::kRedis) return read_redis(input, is_last);
    if (files_.format == Format::kConsul) return read_consul(input);
    return read_zone(input);
  }

  // Keeps the failures that are not the file's.
  Status count_entry() {
    constexpr uint64_t kEntriesPerLook = 4096;
    if (loader_ != nullptr && !loader_->writer().status()) stopped_ = loader_->writer().status();
    if (entries_++ % kEntriesPerLook != 0) return stopped_;
    progress_->show(loader_ == nullptr ? "checking" : "copying",
                    fmt::format("{} entries", entries_ - 1));
    if (progress_->stop_requested()) stopped_ = fail("interrupted");
    return stopped_;
  }

  // The check takes about a tenth of the time.
  Status count_entry_in(const Input& input) {
    const uint64_t read =
        std::min<uint64_t>((earlier_bytes_ + input.offset()) * 100 / all_bytes_, 99);
    progress_->set_percent(loader_ == nullptr ? read / 10 : 10 + read * 9 / 10);
    return count_entry();
  }

  void note_item(const rdb::FileItem& item) {
    has_libraries_ |= item.kind == rdb::FileItem::Kind::kLibrary;
    if (item.kind != rdb::FileItem::Kind::kKey) return;
    databases_.insert(item.db);
    const bool is_string = static_cast<rdb::Type>(item.body.front()) == rdb::Type::kString;
    if (!is_string || !KnownOwnKeys::may_be_record(item.name)) return;
    const redis::Contents contents{.value = rdb::decode_body(item.body)};
    if (is_agents_record(contents.text())) records_.insert(item.name);
  }

  // `db` is selected before the command, and follows it.
  Status note_command(Request command, uint64_t& db) {
    for (char& each : command[0])
      each = static_cast<char>(std::toupper(static_cast<uint8_t>(each)));
    if (command[0] == "SELECT" && !parse_number(command.back(), db)) {
      return fail("is damaged: SELECT has no number");
    }
    databases_.insert(db);
    if (options_.map.is_whole()) return ok();
    const std::string gap = redis::map_command(options_.map, db, std::move(command)).gap;
    return gap.empty() ? ok() : fail("cannot be mapped: {}. Import an RDB file instead", gap);
  }

  Status read_redis(Input& input, bool is_last) {
    if (loader_ != nullptr) loader_->writer().position().db = 0;
    const auto item = [&](rdb::FileItem& each, const rdb::FileReader& reader) {
      loader_ != nullptr ? loader_->add_item(each, reader) : note_item(each);
      const bool is_damaged = loader_ == nullptr && decodes_ &&
                              each.kind == rdb::FileItem::Kind::kKey &&
                              !rdb::unsupported_type(each.body) && !rdb::decode_body(each.body);
      if (!is_damaged) return count_entry_in(input);
      return Status(fail("is damaged at the key {}", cli::printable(each.name.substr(0, 200))));
    };
    uint64_t db = 0;
    const auto command = [&](Request each) -> Status {
      has_commands_ = true;
      for (auto names = options_.renamed.rbegin(); names != options_.renamed.rend(); ++names) {
        const auto& [from, to] = *names;
        if (!to.empty() && strcasecmp(each.front().c_str(), to.c_str()) == 0) each.front() = from;
      }
      if (loader_ != nullptr) {
        stopped_ = loader_->add_command(std::move(each));
      } else if (Status noted = note_command(std::move(each), db); !noted) {
        return noted;
      }
      return count_entry_in(input);
    };
    RedisVisitor visitor{item, command};
    if (is_last) visitor.commands_end = commands_end_;
    if (is_last && options_.cut_off && loader_ == nullptr) {
      visitor.cut_off = [this](uint64_t offset) { options_.cut_off(commands_end_ = offset); };
    }
    return read_redis_file(input, visitor).map([this](bool checked) { has_checksums_ &= checked; });
  }

  Status read_consul(Input& input) {
    bool any = false;
    Status status = read_consul_export(input, [&](ConsulKey entry) {
      if (consul_ == nullptr && is_agents_record(entry.value)) records_.insert(entry.key);
      any |= entry.key.starts_with(prefix_);
      if (consul_ != nullptr && entry.key.starts_with(prefix_)) consul_->add(std::move(entry));
      return count_entry();
    });
    if (!status || any) return status;
    return fail("has no key{}",
                prefix_.empty() ? "" : " that begins with " + cli::printable(prefix_));
  }

  Status read_zone(Input& input) {
    const auto record = [this](const dns::ZoneRecord& each) -> Status {
      if (each.is_soa() && !options_.origin.empty() && !each.has_name(options_.origin)) {
        return fail("the SOA record is at {}, which is not --origin", cli::printable(each.name()));
      }
      zone_ != nullptr ? zone_->add(each) : review_.note(each);
      return count_entry();
    };
    int depth = 0;
    const auto include = [&](const std::string& path, dns::ZoneFile& outer) {
      Status read = read_included(path, outer, ++depth);
      --depth;
      return read;
    };
    dns::ZoneFile zone(options_.origin, !options_.ignore_ttls, {record, include});
    return read_lines(input, zone);
  }

  static Status read_lines(Input& input, dns::ZoneFile& zone) {
    while (true) {
      const auto line = input.line(dns::ZoneFile::kEntryBytesMax);
      if (!line) return fail(" {}", line.error().message);
      if (!*line) return zone.end();
      if (Status added = zone.add(**line); !added) return added;
    }
  }

  Status read_included(const std::string& path, dns::ZoneFile& zone, int depth) {
    constexpr int kDepthMax = 16;
    if (depth > kDepthMax)
      return fail("{} includes itself, or lies too deep", cli::printable(path));
    const Result<std::string> opened = files_.open_included(path, options_.spool_dir);
    Result<Input> input = opened.and_then(Input::open);
    if (!input) return fail("{}", cli::printable(input.error().message));
    const Status read = read_lines(*input, zone);
    return read ? ok() : fail("{}:{}", cli::printable(path), read.error().message);
  }

  Files files_;
  const FileOptions options_;
  const std::string prefix_;  // of the keys to copy from Consul

  // What the check has found.
  bool has_checksums_ = true;
  bool decodes_ = false;
  bool has_commands_ = false;
  bool has_libraries_ = false;
  std::set<uint64_t> databases_;
  std::set<std::string> records_;       // that agents have written
  uint64_t commands_end_ = UINT64_MAX;  // in the last part
  dns::ZoneReview review_;

  Loader* loader_ = nullptr;      // null during the check
  ZoneCopy* zone_ = nullptr;      // likewise
  ConsulCopy* consul_ = nullptr;  // likewise
  Progress* progress_ = nullptr;
  Status stopped_;
  uint64_t entries_ = 0;
  uint64_t all_bytes_ = 1;
  uint64_t earlier_bytes_ = 0;  // of the parts before the current one
};

}  // namespace

Result<std::unique_ptr<Source>> open_file_source(const SourceOptions& options,
                                                 const FileOptions& file_options) {
  const std::string path = options.place() == "-" ? "/dev/stdin" : options.place();
  const std::string prefix = options.prefix();
  Result<Files> files = Files::open(path, file_options.spool_dir);
  if (!files) return tl::unexpected(files.error());
  const Format format = files->format;
  if (!file_options.origin.empty() && format != Format::kZone) {
    return fail("--origin is for a zone file, and {} is none", path);
  }
  if (const auto flag = file_options.zone_flag(); flag && format != Format::kZone) {
    return fail("{} is for a zone file, and {} is none", *flag, path);
  }
  if (!file_options.only_for.empty() && format != Format::kConsul) {
    return fail("--only-for is for an export of Consul, and {} is none", path);
  }
  if (!file_options.map.is_whole() && format != Format::kRedis) {
    return fail("--map is for Redis and its files, and {} is none; use --db", path);
  }
  if (!prefix.empty() && format != Format::kEtcd && format != Format::kConsul) {
    return fail("?prefix= is only for etcd and Consul");
  }
  if (format == Format::kEtcd) {
    if (file_options.merge) return fail("an etcd snapshot needs an empty database; omit --merge");
    return open_etcd_snapshot(files->parts.front().fd, path, options);
  }
  if (options.versioned != nullptr)
    return fail("--db etcd is for etcd, and {} is no snapshot", path);
  Progress progress;
  return check_files(std::move(*files), file_options, prefix, progress);
}

Result<std::unique_ptr<Source>> check_files(Files files, const FileOptions& options,
                                            const std::string& prefix, Progress& progress) {
  auto source = std::make_unique<FileSource>(std::move(files), options, prefix);
  if (const Status checked = source->check(progress); !checked)
    return tl::unexpected(checked.error());
  return std::unique_ptr<Source>(std::move(source));
}

}  // namespace kvorum::import

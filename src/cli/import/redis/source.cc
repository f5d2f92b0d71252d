#include "cli/import/redis/source.h"

#include "cli/import/redis/comparison.h"
#include "cli/import/redis/deadlines.h"
#include "cli/import/redis/replication.h"
#include "cli/subcommands.h"

namespace kvorum::import {
namespace redis {
namespace {

constexpr cli::Millis kPauseBetweenScans{500};

class RedisSource final : public Source {
 public:
  RedisSource(SourceOptions options, RedisOptions redis_options)
      : options_(std::move(options)), redis_options_(std::move(redis_options)) {}

  Status open() {
    if (redis_options_.source_lost) return ok();
    return server_.open(options_).map([this] { redis_options_.scan |= server_.is_cluster(); });
  }

  bool has_databases() const override { return true; }

  Result<Footprint> footprint() override {
    if (redis_options_.source_lost) return Footprint();
    return server_.key_counts().map([](const KeyCounts& counts) {
      Footprint footprint;
      for (const auto& [db, keys] : counts) footprint.databases.insert(db);
      return footprint;
    });
  }

  bool is_resumable(const Target& target) const override {
    return target.position().empty() || !upstream_.was_replaced();
  }

  Status transfer(Target& target, Progress& progress, Report& report) override {
    const auto position = Position::parse(target.position());
    if (!position) return tl::unexpected(position.error());
    Writer writer(target, *position);
    upstream_.remember_in(writer.position().lineage);
    Status status = transfer_with(target, writer, progress, report);
    final_lineage_ = writer.position().lineage;
    upstream_.remember_in(final_lineage_);
    return status;
  }

  Status verify(Target& target, Progress& progress, Report& report) override {
    return Comparison(server_, upstream_, target, progress).verify(report);
  }

  Status finish(Target& target, Progress&, Report& report) override {
    if (!target.map().is_whole()) {
      if (Status finished = finish_mapped(target, report); !finished) return finished;
    }
    if (redis_options_.source_detached) {
      cli::report("the source was taken as it is; writes that only its master had are missing");
    }
    return redis_options_.source_lost ? ok() : upstream_.check_chain();
  }

 private:
  Status finish_mapped(Target& target, Report& report) {
    if (redis_options_.source_lost) {
      cli::report("with --map, functions are copied last, so those of the source are missing");
      return ok();
    }
    const auto counts = server_.key_counts();
    if (!counts) return tl::unexpected(counts.error());
    for (const auto& [db, keys] : *counts) {
      if (!target.map().target_of(db)) report.add_unmapped_keys(db, keys);
    }
    return read_libraries(server_.reader()).and_then([&](const Libraries& libraries) {
      return add_libraries(libraries, target, report);
    });
  }

  Status check_databases(Target& target) {
    const auto counts = server_.key_counts();
    if (!counts) return tl::unexpected(counts.error());
    for (const auto& [db, keys] : *counts) {
      if (const std::optional<uint64_t> mapped = target.map().target_of(db)) {
        if (Status fits = target.check_database(*mapped); !fits) return fits;
      } else {
        cli::report(fmt::format("warning: --map leaves out database {}, with {} keys", db, keys));
      }
    }
    return ok();
  }

  Status transfer_with(Target& target, Writer& writer, Progress& progress, Report& report) {
    if (redis_options_.source_lost) return finish_without_source(target, writer, progress, report);
    if (Status fits = check_databases(target); !fits) return fits;
    Status status = redis_options_.scan ? scan_until_stopped(target, writer, progress)
                                        : replicate(target, writer, progress, report);
    if (!status || !writer.position().needs_repair) return status;
    writer.make_refusals_final(report);
    return Comparison(server_, upstream_, target, progress).repair(writer).map([&](uint64_t keys) {
      progress.show("last scan", fmt::format("{} keys differed", keys));
    });
  }

  Status check_scan_allowed() {
    const auto replies = server_.read({{"SCAN", "0"}});
    if (!replies) return tl::unexpected(replies.error());
    const resp::Value& reply = replies->front();
    if (reply.is_error()) return fail("the source refuses SCAN: {}", reply.text);
    return ok();
  }

  // A repair deletes what the source lacks, so it must not meet one that has restarted empty.
  Status enter(Phase phase, Position& position) {
    const auto run_id = server_.pin_process();
    if (!run_id) return tl::unexpected(run_id.error());
    const bool known = position.phase == Phase::kFinishing || position.phase == Phase::kScanning;
    if (known && *run_id != position.replication_id) return fail("{}", kSourceRestarted);
    if (position.phase == Phase::kFollowing) {
      position.lineage.id = position.replication_id;
      position.lineage.of_replica = position.lineage.master != "?";
    }
    position.replication_id = *run_id;
    position.phase = phase;
    return ok();
  }

  Status replicate(Target& target, Writer& writer, Progress& progress, Report& report) {
    if (writer.position().phase == Phase::kScanning) {  // a new copy will delete the scanned keys
      if (Status same = upstream_.await_link(progress); !same) return same;
    }
    if (writer.position().phase != Phase::kFinishing) {
      Replication replication(
          {options_, redis_options_, server_, upstream_, target, writer, progress, report});
      if (Status followed = replication.run(); !followed) return followed;
    } else {
      writer.position().needs_repair = true;  // the source may have changed since the interruption
      if (Status complete = upstream_.await_writes(progress); !complete) return complete;
    }
    if (Status entered = enter(Phase::kFinishing, writer.position()); !entered) return entered;
    return restore_deadlines(target, writer, progress);
  }

  // A replica that has restarted without its master may have less than kvorum.
  Status check_has_copied_writes(const Position& position) {
    if (!redis_options_.source_detached || position.phase != Phase::kFollowing) return ok();
    const auto source = server_.replication();
    if (!source) return tl::unexpected(source.error());
    if (source->continues(position.replication_id) && source->offset >= position.offset)
      return ok();
    return fail("{}", kSourceReplaced);
  }

  // The repair that follows is the last scan.
  Status scan_until_stopped(Target& target, Writer& writer, Progress& progress) {
    Status ready = check_has_copied_writes(writer.position());
    if (ready) ready = enter(Phase::kScanning, writer.position());
    if (ready)
      ready = options_.once ? upstream_.await_writes(progress) : upstream_.await_link(progress);
    if (ready) ready = check_scan_allowed();
    if (ready) ready = target.clear_if_replacing();
    if (!ready) return ready;
    writer.position().needs_repair = true;
    for (uint64_t changes = 0; !options_.once && !progress.stop_requested();) {
      const auto different = Comparison(server_, upstream_, target, progress).repair(writer);
      if (!different && upstream_.was_detached()) {
        Status linked = writer.flush().and_then([&] { return upstream_.await_link(progress); });
        if (!linked) return linked;
        continue;
      }
      if (!different) return tl::unexpected(different.error());
      changes += *different;
      progress.following(changes, *different, "keys");
      cli::wait_readable({}, cli::now() + kPauseBetweenScans);
    }
    return options_.once ? ok() : upstream_.await_writes(progress);
  }

  Status finish_without_source(Target& target, Writer& writer, Progress& progress, Report& report) {
    Position& position = writer.position();
    if (position.phase == Phase::kCopying) position.needs_repair = true;
    if (position.needs_repair) report.not_copied(options_.location, "the copy may be incomplete");
    position.phase = Phase::kFinishing;
    return restore_deadlines(target, writer, progress);
  }

  SourceOptions options_;
  RedisOptions redis_options_;
  Server server_;
  Lineage final_lineage_;
  Upstream upstream_{server_, options_.timeout, redis_options_.source_detached};
};

}  // namespace
}  // namespace redis

bool is_redis_url(std::string_view location) {
  return location.starts_with("redis://") || location.starts_with("rediss://");
}

Result<std::unique_ptr<Source>> open_redis_source(const SourceOptions& options,
                                                  const RedisOptions& redis_options) {
  auto source = std::make_unique<redis::RedisSource>(options, redis_options);
  if (const Status opened = source->open(); !opened) return tl::unexpected(opened.error());
  return std::unique_ptr<Source>(std::move(source));
}

}  // namespace kvorum::import

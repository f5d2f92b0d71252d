// Loader: writes what the readers of files find to the target. Main thread only.
#pragma once

#include <string>

#include "cli/import/progress.h"
#include "cli/import/redis/writer.h"
#include "rdb/file_reader.h"

namespace kvorum::import {

class Loader {
 public:
  // With `has_commands`, deadlines are postponed until finish(), because a command may extend one.
  Loader(Target& target, Report& report, bool has_commands);

  // After an interruption, the file is copied again. That is refused if commands have run.
  Status begin();
  static bool has_run_commands(const std::string& position);
  // Such an import has postponed no deadlines, so it may be left unfinished.
  static bool has_only_copied_keys(const std::string& position);
  redis::Writer& writer() { return writer_; }
  void add_string(uint64_t db, std::string key, std::string value);
  void add_member(uint64_t db, const std::string& key, const std::string& member);
  void add_item(rdb::FileItem& item, const rdb::FileReader& reader);
  Status add_command(Request command);
  Status finish(Progress& progress);

 private:
  void add_key(rdb::FileItem& item, const rdb::FileReader& reader);
  // Counts the key if it is one of the cluster's own.
  bool leaves_out(uint64_t db, const std::string& key);
  void end_strings();

  Target& target_;
  Report& report_;
  const bool has_commands_;
  const uint64_t now_ms_;
  redis::Writer writer_;
  Request strings_;  // an MSET
  uint64_t strings_db_ = 0;
  size_t strings_bytes_ = 0;
  uint64_t expired_ = 0;
  uint64_t own_ = 0;
};

}  // namespace kvorum::import

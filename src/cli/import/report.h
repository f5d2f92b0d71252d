// Report: what an import could not copy, and what verification found. Each finding is printed at
// once, with the name of its key, and makes the import exit with status 1. Main thread only.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>

namespace kvorum::import {

class Report {
 public:
  // Names may contain any bytes.
  void not_copied(std::string_view name, std::string_view reason);
  // Only warns, because nothing is lost.
  void unused_module(const std::string& name);
  void differs(std::string_view name, std::string_view how);
  // Counts keys that were compared, whether they are equal or not.
  void add_compared(uint64_t keys) { compared_ += keys; }
  // A file is not compared. These count its keys or records, and its commands.
  void add_copied(uint64_t entries) { copied_ += entries; }
  void add_replayed(uint64_t commands) { replayed_ += commands; }
  // What a map leaves out is only counted.
  void add_unmapped_keys(uint64_t db, uint64_t keys) { unmapped_[db].keys += keys; }
  void add_unmapped_command(uint64_t db) { ++unmapped_[db].commands; }
  void print_unmapped() const;

  // The name and the reason; empty if there is none.
  const std::string& first_not_copied() const { return first_not_copied_; }
  const std::set<std::string>& unused_modules() const { return unused_modules_; }
  bool clean() const { return not_copied_ == 0 && differences_ == 0; }
  std::string summary() const;

 private:
  struct Unmapped {
    uint64_t keys = 0;
    uint64_t commands = 0;  // of an append-only file
  };

  std::map<uint64_t, Unmapped> unmapped_;  // by database
  std::string first_not_copied_;
  std::set<std::string> unused_modules_;
  uint64_t compared_ = 0;
  uint64_t copied_ = 0;
  uint64_t replayed_ = 0;
  uint64_t not_copied_ = 0;
  uint64_t differences_ = 0;
};

}  // namespace kvorum::import

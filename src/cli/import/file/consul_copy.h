// ConsulCopy: writes the entries of Consul's export under their own names, for Redis clients, and
// as the Consul port keeps them (frontend/consul/kv/entry.h). Main thread only.
#pragma once

#include <string>

#include "cli/import/file/formats.h"
#include "cli/import/file/loader.h"

namespace kvorum::import {

// Whose clients shall read the entries. kAll includes Consul's only if the target serves them.
enum class ConsulReaders : uint8_t { kAll, kRedis, kConsul };

class ConsulCopy {
 public:
  ConsulCopy(Loader& loader, Report& report, ConsulReaders readers)
      : loader_(loader), report_(report), readers_(readers) {}

  // Before anything is changed.
  Status begin(Target& target);
  void add(ConsulKey entry);
  // Says where the entries are.
  void report_places() const;

 private:
  Loader& loader_;
  Report& report_;
  const ConsulReaders readers_;
  uint64_t db_ = 0;
  std::string folder_;    // of the Consul port's entries; empty if they are not written
  std::string obstacle_;  // then why not, and what to do
  uint64_t flagged_ = 0;
};

}  // namespace kvorum::import

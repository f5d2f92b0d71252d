// Writes a whole key: a small one with one request, a large one in pieces. Main thread only.
#pragma once

#include "cli/import/redis/contents.h"
#include "cli/import/redis/writer.h"

namespace kvorum::import::redis {

// Replaces the key, or deletes it if there is no value.
void write_key(Writer& writer, uint64_t db, const std::string& key, const Contents& contents);

}  // namespace kvorum::import::redis

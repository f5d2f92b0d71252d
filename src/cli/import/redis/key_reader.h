// KeyReader: reads whole keys from one database of Redis or kvorum. Main thread only.
// It uses DUMP, and ordinary commands for values that are too large or have an unknown encoding.
#pragma once

#include "cli/import/redis/contents.h"
#include "cli/import/redis/server.h"

namespace kvorum::import::redis {

class KeyReader {
 public:
  KeyReader(Server& server, uint64_t db);
  KeyReader(Target& target, uint64_t db);

  Result<std::vector<Contents>> read(const std::vector<std::string>& keys);
  // Sends `command key` for each key.
  Result<Replies> ask_each(const std::string& command, const std::vector<std::string>& keys);

 private:
  Result<Replies> pipeline(Requests requests);
  Result<std::vector<uint64_t>> deadlines(const std::vector<std::string>& keys);

  // Returns null after an error, which is kept in status_ or problem_.
  resp::Value call(const Request& request);
  std::optional<rdb::Value> read_in_pages(const std::string& key);
  std::vector<std::string> range(Request request);
  void scan(const std::string& command, const std::string& key,
            const std::function<void(const Replies&)>& visit);
  rdb::Set read_set(const std::string& key);
  rdb::Hash read_hash(const std::string& key);
  rdb::SortedSet read_sorted_set(const std::string& key);
  rdb::Stream read_stream(const std::string& key);
  rdb::Group read_group(const std::string& key, const resp::Value& info);

  ReadPipeline send_;
  uint64_t db_;
  bool relative_deadlines_ = false;
  Status status_;        // of the connection
  std::string problem_;  // of the current key
};

}  // namespace kvorum::import::redis

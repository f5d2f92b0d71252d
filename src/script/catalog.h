// Catalog: the scripts and libraries in the replicated state. They are element rows, after all
// bodies.
//
//   's' digest          -> kept:u8 source       kept: 1 after SCRIPT LOAD, 0 after a mere EVAL
//   'o' number:u64be    -> digest               scripts of EVAL, in the order of their arrival
//   'l' library         -> digest source
//   'f' function        -> library              the name in lower case
//   'u'                 -> varint*              the members of Usage
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "state/keyspace.h"

namespace kvorum::script {

// Returned strings are valid until the next call on the keyspace. Errors are replies.
class Catalog {
 public:
  explicit Catalog(command::Keyspace& keys) : keys_(keys) {}

  std::optional<std::string_view> script(std::string_view digest);
  // Stores a script until flush_scripts().
  Status keep_script(std::string_view digest, std::string_view source);
  // Stores a script that is not there yet, and removes the oldest such ones if there are too many.
  void cache_script(std::string_view digest, std::string_view source);
  void flush_scripts();

  struct StoredLibrary {
    std::string_view digest;
    std::string_view source;
  };
  std::optional<StoredLibrary> library(std::string_view name);
  std::optional<std::string> library_of(std::string_view function);
  std::vector<std::string> library_names();
  size_t library_count();
  size_t function_count();

  struct Library {
    std::string name;
    std::string source;
    std::vector<std::string> functions;
  };
  // Removes some libraries, and adds others. After an error, nothing has changed.
  Status change_libraries(const std::vector<std::string>& removed,
                          const std::vector<Library>& added);

 private:
  struct Usage {
    uint64_t kept_bytes = 0;
    uint64_t cached_bytes = 0;
    uint64_t oldest = 0;  // the numbers in the table 'o'
    uint64_t next = 0;
  };
  Usage usage();
  void set_usage(const Usage& usage);
  void drop_oldest(Usage& usage);

  using Visit = std::function<void(std::string_view name, std::string_view value)>;
  void for_each(char table, const Visit& visit);
  std::vector<std::string> names_in(char table);
  size_t count_in(char table);
  std::optional<std::string_view> find(char table, std::string_view name);

  command::Keyspace& keys_;
};

}  // namespace kvorum::script

// BorrowedRoom: lets an engine close on a full disk after its tables' files were removed. It cannot
// close without writing, and the files keep their room until it has. So parts of them move to
// memory, and leave holes. Files that still have a name are never touched. Any thread.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <map>
#include <shared_mutex>
#include <span>
#include <string>

namespace kvorum::storage {

class BorrowedRoom {
 public:
  void opened(int file);
  // Before the descriptor is closed.
  void closes(int file);

  // Frees some room on the disk. False if there is no removed file that has any.
  bool borrow();

  // Like pwrite().
  ssize_t write(int file, uint64_t offset, std::span<const char> bytes);
  // Corrects what was just read from the file.
  void complete(int file, uint64_t offset, std::span<char> read);

 private:
  struct Lender {
    uint64_t borrowed_to = 0;
    std::map<uint64_t, std::string> parts = {};  // by offset; they do not overlap
  };

  static bool borrow_from(int file, Lender& open);

  std::shared_mutex mutex_;
  std::map<int, Lender> files_;
  bool has_parts_ = false;
};

}  // namespace kvorum::storage

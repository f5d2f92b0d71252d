#include "node/folder/stored_key_uses.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/logger.h"
#include "base/replace_file.h"
#include "node/folder/plain_file.h"

namespace kvorum::server {

namespace {

std::string key_uses_path(const std::string& folder) {
  return folder + "/key-uses";
}

}  // namespace

void recall_key_uses(const std::string& folder, command::KeyUses& uses) {
  const Result<net::Fd> file = open_plain_file(key_uses_path(folder), O_RDONLY);
  if (!file) return log_warning("the uses of keys are forgotten: {}", file.error().message);
  struct stat facts {};
  if (!file->valid() || fstat(file->get(), &facts) != 0) return;
  uses.recall(static_cast<uint64_t>(facts.st_size), [&file](std::span<char> next) {
    return read(file->get(), next.data(), next.size()) == std::ssize(next);
  });
  // After a later crash, it would make all newer keys look unused.
  if (const Status removed = remove_if_there(key_uses_path(folder)); !removed) {
    log_warning("{}", removed.error().message);
  }
}

void save_key_uses(const std::string& folder, const command::KeyUses& uses, const SpareRoom& room) {
  const std::string path = key_uses_path(folder);
  const std::string memory = uses.memory();
  if (memory.empty()) return;
  const Status saved =
      room.check(path, memory.size()).and_then([&] { return replace_file(path, memory); });
  if (!saved)
    log_warning("the next start will not know the uses of keys: {}", saved.error().message);
}

}  // namespace kvorum::server

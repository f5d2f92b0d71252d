// A file system for dry runs. It opens real files for reading only. Every change succeeds and has
// no effect. So the log's recovery can judge a folder without repairing it. Any thread.
#pragma once

#include <memory>

#include "storage/files/file_system.h"

namespace kvorum::storage {

std::unique_ptr<FileSystem> make_read_only_file_system();

}  // namespace kvorum::storage

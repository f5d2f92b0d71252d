// A working set's backing on TableFiles. It shows the rows that they can read.
#pragma once

#include <memory>
#include <span>

#include "storage/salvage/table_file.h"
#include "storage/working_set/backing.h"

namespace kvorum::storage {

// `tables` are in the order of Table, and must outlive the reader.
std::unique_ptr<BackingReader> new_table_file_reader(
    std::span<const std::unique_ptr<const TableFile>> tables);

}  // namespace kvorum::storage

#include "cli/import/memory.h"

#include <new>
#include <system_error>

#include "base/machine_memory.h"

namespace kvorum::import {

Status within_memory(FunctionRef<Status()> work, FunctionRef<std::string()> subject) {
  try {
    return work();
  } catch (const std::bad_alloc&) {
    return fail(
        "{}: the importer's {} MiB of memory are used up, because the data are too large or a "
        "length is damaged. If the source is intact, allow the importer more memory",
        subject(), machine_memory_bytes() >> 20);
  } catch (const std::system_error& error) {
    if (error.code() != std::errc::resource_unavailable_try_again) throw;
    return fail("{}: a thread cannot start. Allow the importer more memory or threads", subject());
  }
}

}  // namespace kvorum::import

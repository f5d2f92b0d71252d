#include "base/background.h"

#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>

namespace kvorum {

void keep_pace(Pace pace) {
  if (pace == Pace::kEqual) return;
  // Each step of niceness changes the share of the processor by about a quarter.
  const int nice = pace == Pace::kPolite ? 5 : 10;
  const int of_process = ::getpriority(PRIO_PROCESS, static_cast<id_t>(::getpid()));
  // Linux applies niceness per thread. Raising it needs no permission, so this cannot fail.
  static_cast<void>(
      ::setpriority(PRIO_PROCESS, static_cast<id_t>(::gettid()), std::max(nice, of_process)));
}

}  // namespace kvorum

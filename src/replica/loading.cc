#include "replica/loading.h"

#include <fmt/format.h>

#include <algorithm>

namespace kvorum::replica {

void Loading::begin(uint64_t from, uint64_t to, Monotonic now, UnixMillis wall) {
  from_.store(from);
  to_.store(to);
  began_ns_.store(now.count());
  began_unix_s_.store(wall / 1000);
  active_.store(true);
}

void Loading::begin_preparation(Monotonic now, UnixMillis wall) {
  began_ns_.store(now.count());
  began_unix_s_.store(wall / 1000);
  prepares_.store(true);
}

Loading::Progress Loading::progress(uint64_t applied, Monotonic now) const {
  const uint64_t from = from_.load();
  const bool replays = active() || !prepares();
  const uint64_t all = !replays ? 100 : std::max<uint64_t>(1, to_.load() - from);
  const uint64_t done =
      std::min(all, replays ? applied - std::min(applied, from) : prepared_percent_.load());
  const double elapsed = std::chrono::duration<double>(now - Monotonic(began_ns_.load())).count();
  const double left =
      done == 0 ? 0 : elapsed * static_cast<double>(all - done) / static_cast<double>(done);
  return {done * 100 / all, std::chrono::seconds(1 + static_cast<int64_t>(left)),
          began_unix_s_.load()};
}

std::string Loading::refusal(uint64_t applied, Monotonic now) const {
  if (active() && awaits_level_.load()) return fmt::format("LOADING {}", kAwaitsLevel);
  return fmt::format("LOADING kvorum is {} ({} %); it serves clients after that",
                     prepares() ? "loading the dataset" : "replaying its log",
                     progress(applied, now).percent);
}

}  // namespace kvorum::replica

#include "base/overflow.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <climits>
#include <cstdlib>
#include <mutex>
#include <string_view>
#include <utility>

#include "base/address_ranges.h"
#include "base/check.h"
#include "base/file_memory.h"
#include "base/machine_memory.h"

namespace kvorum::overflow {
namespace {

// A large block has its own file. Smaller ones share a file, which lasts as long as any of them.
constexpr size_t kLargeBytes = 256 << 10;
constexpr size_t kSharedFileBytes = 1 << 20;
// Left for other programs.
constexpr uint64_t kSpareTemporaryBytes = 512 << 20;
constexpr int64_t kMarginBytesMax = 256 << 20;
constexpr int64_t kUnmeasuredBytesMax = 16 << 20;

struct Usage {
  int64_t resident = 0;  // without the pages of files
  int64_t mapped = 0;    // as `ulimit -d` counts it
};

struct State {
  std::atomic<bool> enabled{false};
  // Constant once it is enabled. A limit of 0 is none.
  Usage limits;
  int statm = 0;
  std::array<char, PATH_MAX> temporary_folder{};

  std::atomic<uint64_t> kept_disk_bytes{0};
  std::atomic<int64_t> ordinary_bytes{0};
  std::atomic<int64_t> unmeasured_bytes{0};  // may be taken before the usage is measured again
  std::atomic<uint64_t> bytes{0};
  std::atomic<uint64_t> peak_bytes{0};

  std::mutex files_mutex;
  std::array<char, PATH_MAX> folder{};
  char* shared = nullptr;  // the unused rest of the shared file
  size_t shared_bytes = 0;

  std::mutex ranges_mutex;  // never held while waiting for the disk
  AddressRanges ranges;
};
constinit State state;

// The file has: size resident shared text 0 data 0, in pages.
Usage measure() {
  std::array<char, 160> text{};
  std::array<int64_t, 6> fields{};
  if (::pread(state.statm, text.data(), text.size() - 1, 0) > 0) {
    char* at = text.data();
    for (int64_t& field : fields) field = std::strtoll(at, &at, 10) * ::getpagesize();
  }
  const int64_t counted = state.ordinary_bytes.load();
  return {std::max(fields[1] - fields[2], counted), std::max(fields[5], counted)};
}

// Under a limit of resident memory, the margin also has to hold the pages of files.
int64_t room_in(const Usage& usage, bool large) {
  const auto room = [large](int64_t limit, int64_t used, int64_t margin_share) {
    const int64_t margin = std::min(limit / margin_share, kMarginBytesMax);
    return limit == 0 ? INT64_MAX : limit - used - (large ? margin : margin / 2);
  };
  return std::min(room(state.limits.resident, usage.resident, 4),
                  room(state.limits.mapped, usage.mapped, 5));
}

// In the end it takes what others need, because the alternative is to end the process, at this
// start and at every later one.
char* map_in_any_folder(const char* folder, size_t bytes) {
  const char* const temporary = state.temporary_folder.data();
  char* memory = map_file_memory(folder, bytes, state.kept_disk_bytes);
  if (memory == nullptr) memory = map_file_memory(temporary, bytes, kSpareTemporaryBytes);
  if (memory != nullptr || room_in(measure(), false) >= static_cast<int64_t>(bytes)) return memory;
  memory = map_file_memory(folder, bytes, 0);
  return memory != nullptr ? memory : map_file_memory(temporary, bytes, 0);
}

std::array<char, PATH_MAX> copy_of_folder() {
  const std::lock_guard lock(state.files_mutex);
  return state.folder;
}

char* map_own_file(size_t bytes) {
  return map_in_any_folder(copy_of_folder().data(), bytes);
}

char* take_from_shared_file(size_t bytes) {
  const std::lock_guard lock(state.files_mutex);
  if (state.shared_bytes < bytes) {
    char* const fresh = map_in_any_folder(state.folder.data(), kSharedFileBytes);
    if (fresh == nullptr) return nullptr;
    if (state.shared_bytes > 0) ::munmap(state.shared, state.shared_bytes);
    state.shared = fresh;
    state.shared_bytes = kSharedFileBytes;
  }
  state.shared_bytes -= bytes;
  return std::exchange(state.shared, state.shared + bytes);
}

bool remember(const void* address, size_t bytes) {
  const std::lock_guard lock(state.ranges_mutex);
  const bool added = state.ranges.add(reinterpret_cast<uintptr_t>(address), bytes);
  state.bytes = state.ranges.bytes();
  state.peak_bytes = std::max(state.peak_bytes.load(), state.bytes.load());
  return added;
}

}  // namespace

void enable(const std::string& folder) {
  const uint64_t resident = machine_memory_bytes();
  const uint64_t mapped = mapped_bytes_limit();
  const std::lock_guard lock(state.files_mutex);
  state.folder[folder.copy(state.folder.data(), state.folder.size() - 1)] = '\0';
  if (state.enabled) return;
  state.limits = {static_cast<int64_t>(resident),
                  mapped > INT64_MAX ? 0 : static_cast<int64_t>(mapped)};
  const char* const chosen = ::secure_getenv("TMPDIR");
  std::string_view(chosen != nullptr ? chosen : "/var/tmp")
      .copy(state.temporary_folder.data(), state.temporary_folder.size() - 1);
  state.statm = ::open("/proc/self/statm", O_RDONLY | O_CLOEXEC);
  state.enabled = true;
}

void keep_free(uint64_t bytes) {
  state.kept_disk_bytes = bytes;
}

bool is_needed_for(size_t bytes) {
  const auto wanted = static_cast<int64_t>(bytes);
  if (!state.enabled || state.unmeasured_bytes.fetch_sub(wanted) >= wanted) return false;
  const Usage usage = measure();
  state.unmeasured_bytes = std::min((room_in(usage, true) - wanted) / 2, kUnmeasuredBytesMax);
  return room_in(usage, bytes >= kLargeBytes) < wanted;
}

void count_ordinary(int64_t bytes) {
  state.ordinary_bytes.fetch_add(bytes, std::memory_order_relaxed);
}

uint64_t room_bytes() {
  if (!state.enabled) return UINT64_MAX;
  const auto in_memory = static_cast<uint64_t>(std::max<int64_t>(room_in(measure(), false), 0));
  return in_memory + std::max(file_memory_room(copy_of_folder().data()),
                              file_memory_room(state.temporary_folder.data()));
}

void* map(void* address, size_t bytes) {
  if (!state.enabled) return nullptr;
  char* const memory = bytes >= kLargeBytes ? map_own_file(bytes) : take_from_shared_file(bytes);
  if (memory == nullptr) return nullptr;
  if (remember(address != nullptr ? address : memory, bytes)) {
    if (address == nullptr) return memory;
    if (::mremap(memory, bytes, bytes, MREMAP_MAYMOVE | MREMAP_FIXED, address) == address) {
      return address;
    }
    forget(address, bytes);
  }
  ::munmap(memory, bytes);
  return nullptr;
}

size_t forget(const void* address, size_t bytes) {
  if (state.bytes == 0) return 0;
  const std::lock_guard lock(state.ranges_mutex);
  const size_t found = state.ranges.remove(reinterpret_cast<uintptr_t>(address), bytes);
  state.bytes = state.ranges.bytes();
  return found;
}

// What the work in progress still needs is unknown, so the advice is to double what there is.
void die_if_enabled() {
  if (!state.enabled) return;
  std::array<char, 256> text{};
  const auto written = fmt::format_to_n(
      text.data(), text.size(),
      "out of memory, and of disk space to stand in for it. Nothing is lost. Add {} MiB of memory, "
      "or of free space for the data folder or $TMPDIR, and more if this message returns",
      (static_cast<uint64_t>(measure().mapped) + state.peak_bytes) >> 20);
  die(std::string_view(text.data(), written.out));
}

uint64_t bytes() {
  return state.bytes;
}

uint64_t peak_bytes() {
  return state.peak_bytes;
}

}  // namespace kvorum::overflow

#include "storage/store/store_thread.h"

#include <pthread.h>

#include <utility>

#include "base/background.h"
#include "base/compartment.h"

namespace kvorum::storage {
namespace {

constexpr std::chrono::milliseconds kRestMax{250};

}  // namespace

void StoreThread::start(const char* name, std::function<bool()> work) {
  auto run = [this, name, work = std::move(work)] {
    pthread_setname_np(pthread_self(), name);
    keep_pace(Pace::kPolite);
    for (bool more = false; rest(more); more = work()) halt_if_failed();
  };
  thread_ = start_thread(std::move(run), Stack::kShallow);
}

bool StoreThread::rest(bool has_work) {
  std::unique_lock lock(mutex_);
  if (!has_work) woken_.wait_for(lock, kRestMax, [this] { return wanted_ || stopping_; });
  wanted_ = false;
  return !stopping_;
}

void StoreThread::stop() {
  if (!thread_.joinable()) return;
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  woken_.notify_one();
  thread_.join();
}

void StoreThread::wake() {
  const std::lock_guard lock(mutex_);
  wanted_ = true;
  woken_.notify_one();
}

void StoreThread::await_write_back(std::chrono::microseconds time) {
  halt_if_failed();
  std::unique_lock lock(mutex_);
  wanted_ = true;
  woken_.notify_one();
  written_back_.wait_for(lock, time, [this, seen = write_backs_] { return write_backs_ != seen; });
}

void StoreThread::note_write_back() {
  const std::lock_guard lock(mutex_);
  ++write_backs_;
  written_back_.notify_all();
}

}  // namespace kvorum::storage

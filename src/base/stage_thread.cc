#include "base/stage_thread.h"

#include <pthread.h>

#include "base/background.h"
#include "base/compartment.h"

namespace kvorum {

void StageThread::start() {
  thread_ = start_thread([this] { run(); }, stack_);
  pthread_setname_np(thread_.native_handle(), name_.c_str());
}

void StageThread::stop() {
  if (!thread_.joinable()) return;
  stopping_.store(true);
  waker_.wake();
  thread_.join();
}

bool StageThread::drain_all() {
  halt_if_failed();
  bool worked = false;
  for (Stage* stage : stages_) worked |= stage->drain();
  return worked;
}

void StageThread::run() {
  keep_pace(pace_);
  while (true) {
    bool last_round = stopping_.load();
    while (drain_all()) {
    }
    if (last_round) return;
    waker_.prepare_sleep();
    if (drain_all() || stopping_.load()) {
      waker_.cancel_sleep();
      continue;
    }
    waker_.wait();
  }
}

}  // namespace kvorum

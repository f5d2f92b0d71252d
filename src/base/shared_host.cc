#include "base/shared_host.h"

#include <algorithm>
#include <utility>

namespace kvorum {

namespace {

// Stages that post to each other need a second round. If there is still work after the third, other
// threads are posting faster than the helper should have to handle.
constexpr int kHelperRoundsMax = 3;

}  // namespace

SharedHost::SharedHost(std::string name) : thread_(std::move(name), Pace::kEqual, Stack::kDeep) {
  thread_.host(own_);
}

Stage& SharedHost::helper(Help help) {
  last_poster_.store(&helpers_.emplace_back(*this, std::move(help)));
  return helpers_.back();
}

void SharedHost::wake() {
  if (pending_.fetch_add(1) != 0) return;
  const auto poster = std::ranges::find_if(helpers_, [](const Helper& each) {
    return each.thread.load(std::memory_order_relaxed) == std::this_thread::get_id();
  });
  const bool by_helper = poster != helpers_.end();
  Helper* const helper = by_helper ? &*poster : last_poster_.load();
  if (by_helper) last_poster_.store(helper);
  const bool has_begun = helper != nullptr && helper->thread.load() != std::thread::id();
  if (!has_begun || (!by_helper && !helper->help.awaited()) || !helper->help.is_short()) {
    return hand_to_thread();
  }
  helper->owes.store(true);
  if (!by_helper) helper->help.waker.wake();
}

void SharedHost::hand_to_thread() {
  thread_owes_.store(true);
  thread_.waker().wake();
}

bool SharedHost::drain_all() {
  bool worked = false;
  for (Stage* stage : stages_) worked |= stage->drain();
  return worked;
}

bool SharedHost::run_owed_by_thread() {
  if (!thread_owes_.exchange(false)) return false;
  unsigned served = 1;
  do {
    while (drain_all()) {
    }
    served = pending_.fetch_sub(served) - served;
  } while (served != 0);
  return true;
}

bool SharedHost::run_owed_by(Helper& helper) {
  if (!helper.owes.load()) {
    helper.thread.store(std::this_thread::get_id(), std::memory_order_relaxed);
    return false;
  }
  helper.owes.store(false);
  unsigned served = 1;
  for (int round = 0; round < kHelperRoundsMax; ++round) {
    for (Stage* stage : stages_) stage->drain_briefly();
    served = pending_.fetch_sub(served) - served;
    if (served == 0) return true;
    if (!helper.help.is_short()) break;
  }
  hand_to_thread();
  return true;
}

void SharedHost::stop() {
  for (Helper& helper : helpers_) {
    if (helper.owes.exchange(false)) hand_to_thread();
  }
  thread_.stop();
}

}  // namespace kvorum

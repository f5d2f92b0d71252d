#include "embedded/callbacks.h"

#include <pthread.h>
#include <spdlog/logger.h>

#include <utility>

namespace kvorum::embedded {

std::shared_ptr<Callbacks> Callbacks::start(std::shared_ptr<spdlog::logger> logger) {
  auto callbacks = std::make_shared<Callbacks>();
  callbacks->logger_ = std::move(logger);
  const std::lock_guard lock(callbacks->mutex_);
  std::thread thread([callbacks] { callbacks->run(); });
  pthread_setname_np(thread.native_handle(), "callbacks");
  callbacks->runner_ = thread.get_id();
  thread.detach();
  return callbacks;
}

void Callbacks::post(std::function<void()> callback) {
  add(std::move(callback));
  flush();
}

void Callbacks::add(std::function<void()> callback) {
  std::unique_lock lock(mutex_);
  queue_.push_back(std::move(callback));
  const bool first = queue_.size() == 1;
  lock.unlock();
  if (first) changed_.notify_all();
}

void Callbacks::flush() {
  std::unique_lock lock(mutex_);
  if (runner_ != std::thread::id()) return;
  runner_ = std::this_thread::get_id();
  drain(lock);
  runner_ = {};
}

void Callbacks::stop() {
  std::unique_lock lock(mutex_);
  stopping_ = true;
  changed_.notify_all();
  if (runner_ != std::this_thread::get_id()) changed_.wait(lock, [this] { return ended_; });
}

void Callbacks::run() {
  std::unique_lock lock(mutex_);
  do {
    changed_.wait(lock, [this] { return stopping_ || !queue_.empty(); });
    drain(lock);
  } while (!stopping_);
  runner_ = {};
  ended_ = true;
  changed_.notify_all();
}

void Callbacks::drain(std::unique_lock<std::mutex>& lock) {
  std::vector<std::function<void()>> batch;
  while (!queue_.empty()) {
    batch.swap(queue_);
    lock.unlock();
    for (std::function<void()>& callback : batch) {
      try {
        std::exchange(callback, nullptr)();
      } catch (const std::exception& error) {
        logger_->error("a callback ended with an exception: {}", error.what());
      } catch (...) {
        // pthread_exit() also unwinds the stack, and must not be stopped.
        if (!std::current_exception()) throw;
        logger_->error("a callback ended with an exception");
      }
    }
    batch.clear();
    lock.lock();
  }
}

}  // namespace kvorum::embedded

#include "embedded/instance.h"

#include <pthread.h>

#include <csignal>
#include <utility>

#include "base/logger.h"
#include "embedded/host_process.h"
#include "node/logger_setup.h"
#include "node/node.h"
#include "server/topology/topology.h"

namespace kvorum::embedded {

namespace {

constexpr std::chrono::milliseconds kResumePeriod{200};
constexpr std::string_view kWasClosed = "the node was closed";

// Signals belong to the host program, and SIGPIPE or SIGXFSZ must not end it. All threads of the
// node inherit this mask.
void block_signals() {
  sigset_t signals;
  sigfillset(&signals);
  for (int number : {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGPROF}) sigdelset(&signals, number);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);
}

}  // namespace

Instance::Instance(Configuration configuration, const std::shared_ptr<spdlog::logger>& logger)
    : callbacks_(Callbacks::start(logger)),
      compartment_(logger,
                   [this](std::string_view reason) {
                     compartment_.logger().critical("the node has failed: {}", reason);
                     end(KVORUM_FAILED, reason);
                   }),
      configuration_(std::move(configuration)) {}

Instance::~Instance() {
  callbacks_->stop();
}

// For the host program

Result<std::shared_ptr<Instance>> Instance::open(Configuration configuration) {
  const auto logger = make_logger(configuration.config.log);
  if (!logger) return tl::unexpected(logger.error());
  auto instance = std::make_shared<Instance>(std::move(configuration), *logger);
  {
    const Compartment::Scope scope(&instance->compartment_);
    start_thread([instance] { instance->run(); }).detach();
  }
  std::unique_lock lock(instance->mutex_);
  instance->changed_.wait(lock, [&] { return instance->opened_ || instance->finished_; });
  if (instance->opened_) return instance;
  lock.unlock();
  instance->close();
  return fail("{}", instance->reason_);
}

void Instance::close() {
  std::unique_lock lock(mutex_);
  gate_.shut();
  if (!closing_since_) closing_since_ = SystemClock().monotonic();
  changed_.wait(lock, [this] { return finished_; });
  const auto listener = std::exchange(listener_, nullptr);
  lock.unlock();
  callbacks_->stop();
}

Outcome Instance::why_not_running() {
  const std::lock_guard lock(mutex_);
  if (has_ended()) return failure(KVORUM_CLOSED, reason_);
  if (closing_since_) return failure(KVORUM_CLOSED, std::string(kWasClosed));
  return failure(KVORUM_UNAVAILABLE, "LOADING the node is recovering or stopping; try again");
}

Outcome Instance::status() {
  const std::lock_guard lock(mutex_);
  return describe();
}

void Instance::on_status(std::function<void(Outcome)> listener) {
  auto other = std::make_shared<const std::function<void(Outcome)>>(std::move(listener));
  {
    const std::lock_guard lock(mutex_);
    listener_.swap(other);
    announce();
  }
  callbacks_->flush();
}

Outcome Instance::describe() const {
  return {KVORUM_OK,
          {.type = resp::Value::Type::kArray,
           .elements = {integer_value(static_cast<uint64_t>(state_)), text_value(reason_),
                        integer_value(leadership_.node), integer_value(leadership_.leader),
                        integer_value(leadership_.term)}}};
}

void Instance::announce() {
  changed_.notify_all();
  if (listener_ == nullptr) return;
  callbacks_->add([listener = listener_, status = describe()] { (*listener)(status); });
}

// The node's control thread

void Instance::run() {
  block_signals();
  pthread_setname_np(pthread_self(), "control");
  for (bool again = true; again;) {
    const Status ran = run_node();
    again = ran && !stopping_ && node_->begins_again();
    drop_node();
    if (!ran) return end(KVORUM_FAILED, ran.error().message);
  }
  end(KVORUM_STOPPED, stopping_ ? kWasClosed : "the node was stopped by SHUTDOWN");
}

Status Instance::run_node() {
  if (Status prepared = prepare_host_process(); !prepared) return prepared;
  auto opened = server::Node::open(configuration_.config, configuration_.file,
                                   [this] { return goes_on_waiting(); });
  if (!opened && stopping_) return ok();
  if (!opened) return tl::unexpected(opened.error());
  node_ = std::move(*opened);
  node_->on_tick([this] { tick(); });
  if (Status ran = node_->run(false); !ran) return ran;
  configuration_.config = node_->current_config();
  if (node_->was_removed())
    return fail(
        "this node is no longer a member of its cluster; it needs an empty node.data_dir to join "
        "again");
  return ok();
}

// The program may open the other nodes of raft.join itself, so open() does not wait for them.
bool Instance::goes_on_waiting() {
  const std::lock_guard lock(mutex_);
  opened_ = true;
  changed_.notify_all();
  stopping_ = closing_since_.has_value();
  return !stopping_;
}

void Instance::tick() {
  const Monotonic now = SystemClock().monotonic();
  if (operations_ == nullptr && node_->ready()) {
    operations_ = std::make_unique<Operations>(node_->services(), links_, compartment_);
  }
  follow_node();
  if (operations_ != nullptr) operations_->read_settings();
  std::unique_lock lock(mutex_);
  const std::optional<Monotonic> closing_since = closing_since_;
  const bool running = state_ == KVORUM_RUNNING;
  lock.unlock();
  if (running && now >= resume_watches_at_) {
    resume_watches_at_ = now + kResumePeriod;
    watches_.resume();
  }
  if (!closing_since || stopping_) return;
  const std::chrono::milliseconds patience(configuration_.config.server.request_timeout_ms);
  if (running && operations_->has_unfinished_writes() && now - *closing_since < patience) return;
  stopping_ = true;
  node_->stop();
}

void Instance::follow_node() {
  server::NodeServices& node = node_->services();
  const std::shared_ptr<const server::Topology> topology = node.topology();
  const std::lock_guard lock(mutex_);
  if (has_ended()) return;
  if (operations_ == nullptr) {
    // A copy of the majority's data can take any time, so open() does not wait for it.
    opened_ |= node.state.rebuild_from.load() != 0;
    return changed_.notify_all();
  }
  const Leadership now{topology->self.value(), topology->leader.value(), topology->term};
  const bool starts = std::exchange(state_, KVORUM_RUNNING) != KVORUM_RUNNING;
  if (starts) links_.attach(node.loops);
  if (starts && !closing_since_) gate_.open();
  opened_ = true;
  if (std::exchange(leadership_, now) != now || starts) announce();
}

void Instance::drop_node() {
  gate_.shut();
  if (node_ != nullptr && node_->begins_again()) {
    const std::lock_guard lock(mutex_);
    if (!has_ended()) state_ = KVORUM_RECOVERING;
    leadership_.leader = 0;
    announce();
  }
  links_.detach(why_not_running());
  gate_.wait_until_empty();
  halt_if_failed();
  operations_.reset();
  node_.reset();
}

// Also runs on the thread that fails.
void Instance::end(int state, std::string_view reason) {
  std::unique_lock lock(mutex_);
  if (has_ended()) return;
  gate_.shut();
  state_ = state;
  reason_ = reason;
  leadership_.leader = 0;
  announce();
  lock.unlock();
  links_.detach(why_not_running());
  watches_.end(why_not_running());
  compartment_.logger().flush();
  lock.lock();
  finished_ = true;
  changed_.notify_all();
}

}  // namespace kvorum::embedded

#include "storage/store/wt_session.h"

#include <pthread.h>

#include "base/background.h"
#include "base/check.h"
#include "base/compartment.h"
#include "base/damage.h"
#include "base/overflow.h"
#include "storage/store/calling_thread.h"

namespace kvorum::storage {
namespace {

// The threads that the engine starts in `work` inherit a name and a pace from their creator. They
// mostly write the pages of write-backs, so they must yield to clients as those do.
void run_as_engine(const std::function<void()>& work) {
  const auto run = [&work, caller = calling_thread] {
    calling_thread = caller;
    // The caller waits, so it must be the one that halts.
    const Compartment::Scope awaited(Compartment::current(), Compartment::Owner::kHost);
    pthread_setname_np(pthread_self(), "engine");
    keep_pace(Pace::kPolite);
    try {
      run_contained(work);
    } catch (const Compartment::Failed&) {
      return;
    }
  };
  start_thread(run, Stack::kShallow).join();
  halt_if_failed();
}

}  // namespace

std::string wt_error(int code) {
  return wiredtiger_strerror(code);
}

void wt_fatal(int code, std::string_view operation) {
  if (code == ENOMEM) overflow::die_if_enabled();
  die("storage engine: could not {}: {}. The node ends because its disk may be failing; see the "
      "messages before this one. Started again, it replays what was acknowledged.",
      operation, wt_error(code));
}

uint64_t statistic_of(WT_CURSOR* cursor, int which) {
  const char* description = nullptr;
  const char* printed = nullptr;
  int64_t value = 0;
  cursor->set_key(cursor, which);
  wt_check(cursor->search(cursor), "read statistics");
  wt_check(cursor->get_value(cursor, &description, &printed, &value), "read statistics");
  return static_cast<uint64_t>(std::max<int64_t>(value, 0));
}

// The engine dumps a damaged page in hexadecimal, and quotes keys that are out of order.
std::string_view without_user_data(std::string_view message) {
  if (message.find("}: (chunk ") != std::string_view::npos) return {};
  for (const std::string_view words :
       {"incorrectly sorted", "earlier in the tree", "out-of-order"}) {
    const size_t at = message.find(words);
    if (at != std::string_view::npos) message = message.substr(0, at + words.size());
  }
  return message;
}

WtEvents::WtEvents(StoreLog log, const EngineWatch& watch)
    : WT_EVENT_HANDLER{}, log_(std::move(log)), watch_(watch) {
  handle_error = on_error;
  handle_message = on_message;
}

int WtEvents::on_error(WT_EVENT_HANDLER* self, WT_SESSION*, int code, const char* text) {
  auto* events = static_cast<WtEvents*>(self);
  const std::string_view message = without_user_data(text);
  if (message.empty()) return 0;
  // These are its codes for a wrong checksum or content. It reports them before it fails.
  const bool is_damage = code == WT_ERROR || code == WT_TRY_SALVAGE;
  if (is_damage && events->watch_.damaged) events->watch_.damaged(message);
  if (events->opener_.load() == calling_thread) {
    if (events->first_error_.empty()) events->first_error_ = message;
    return 0;
  }
  // The caller handles rollbacks, so they are not logged.
  if (events->log_ && !wt_retryable(code)) events->log_(StoreSeverity::kError, message);
  return 0;
}

int WtEvents::on_message(WT_EVENT_HANDLER* self, WT_SESSION*, const char* text) {
  auto* events = static_cast<WtEvents*>(self);
  const std::string_view message = without_user_data(text);
  if (events->log_ && !message.empty()) events->log_(StoreSeverity::kInfo, message);
  return 0;
}

void warm_up_engine() {
  const EngineWatch watch;
  WtEvents silent({}, watch);
  WT_CONNECTION* none = nullptr;
  // This folder can't exist, so opening fails right after the one-time initialization.
  static_cast<void>(wiredtiger_open("/dev/null/none", &silent, "use_environment=false", &none));
}

Result<std::unique_ptr<WtConnection>> WtConnection::open(const std::string& folder,
                                                         const std::string& options, StoreLog log,
                                                         DiskFull disk_full, EngineWatch watch,
                                                         FrozenFiles* frozen) {
  std::unique_ptr<WtConnection> opened(
      new WtConnection(std::move(log), std::move(disk_full), std::move(watch)));
  const std::string configuration = options + WtFiles::engine_options();
  WT_CONNECTION* connection = nullptr;
  int code = 0;
  opened->events_.become_opener();
  run_as_engine([&] {
    const WtFiles::Opening opening(opened->files_, frozen);
    code = wiredtiger_open(folder.c_str(), &opened->events_, configuration.c_str(), &connection);
  });
  if (code != 0) return tl::unexpected(opened->opening_failed(code, folder));
  opened->connection_ = connection;
  opened->cache_.emplace(connection);
  return opened;
}

Error WtConnection::opening_failed(int code, const std::string& folder) {
  // After a full disk, the engine reports its consequences with other codes.
  if (files_.were_full()) code = ENOSPC;
  if (code == EIO && files_.were_unreadable()) code = WT_ERROR;
  std::string reason = events_.take_first_error();
  if (reason.empty()) reason = wt_error(code);
  switch (code) {
    case EBUSY:
      return {fmt::format("the store in {} is in use by another process", folder)};
    case EACCES:
    case EPERM:
    case EROFS:
      return {fmt::format("no permission to use the store in {}: {}", folder, reason)};
    case ENOSPC:
    case EDQUOT:
    case EIO:
    case EMFILE:
    case ENFILE:
    case ENOMEM:
    case EAGAIN:
    case WT_ROLLBACK:
    case WT_CACHE_FULL:
      return {fmt::format(
          "the store in {} could not be opened: {}. That does not change it: mend the cause and "
          "start again",
          folder, reason)};
    default:
      return {fmt::format("the store in {} is damaged: {}. {}", folder, reason, kDamageAdvice)};
  }
}

WtConnection::~WtConnection() {
  if (connection_ == nullptr) return;
  CHECK(sessions_.load() == 0, "a store outlives its readers and its writer");
  cache_.reset();
  int code = connection_->close(connection_, nullptr);
  if (code == WT_PANIC && !events_.opening()) wt_fatal(code, "close the store");
}

WtSession::WtSession(WtConnection& connection) : connection_(connection) {
  WT_CONNECTION* engine = connection.connection_;
  wt_check(engine->open_session(engine, nullptr, "isolation=snapshot", &session_),
           "open a session");
  connection_.sessions_.fetch_add(1);
}

WtSession::~WtSession() {
  if (session_ == nullptr) return;
  session_->close(session_, nullptr);
  connection_.sessions_.fetch_sub(1);
}

WT_CURSOR* WtSession::open_cursor(const char* uri, const char* options) {
  WT_CURSOR* cursor = nullptr;
  wt_check(session_->open_cursor(session_, uri, nullptr, options, &cursor), "open a cursor");
  return cursor;
}

WtSpareCursors::Loan::Loan(WtSpareCursors& spare, WtSession& session, const char* uri)
    : spare_(spare), uri_(uri) {
  for (auto& entry : spare.cursors_) {
    if (entry.first != uri) continue;
    cursor_ = entry.second;
    entry = spare.cursors_.back();
    spare.cursors_.pop_back();
    return;
  }
  cursor_ = session.open_cursor(uri);
}

WtSpareCursors::Loan::~Loan() {
  cursor_->reset(cursor_);
  spare_.cursors_.emplace_back(uri_, cursor_);
}

}  // namespace kvorum::storage

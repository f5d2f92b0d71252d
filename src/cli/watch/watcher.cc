#include "cli/watch/watcher.h"

#include <algorithm>
#include <csignal>
#include <utility>

#include "cli/child.h"
#include "cli/subcommands.h"
#include "cli/watch/key_values.h"
#include "cli/watch/render.h"

namespace kvorum::cli {

namespace {

class FileWatcher final : public Watcher {
 public:
  FileWatcher(std::string pattern, std::string source, CheckedFile file)
      : pattern_(std::move(pattern)), source_(std::move(source)), file_(std::move(file)) {}

  Status begin(Feed& feed) override {
    const Result<KeyValues> values = feed.read(client::fetch_all(pattern_));
    if (!values) return tl::unexpected(values.error());
    text_ = render_template(source_, *values).value();  // validated at the start
    pause_ = kPauseMin;
    update();
    return ok();
  }

  void maintain() override {
    if (now() >= retry_at_) update();
  }
  Deadline due() const override { return retry_at_; }

 private:
  static constexpr Millis kPauseMin{500};
  static constexpr Millis kPauseMax{30000};

  void update() {
    retry_at_ = kNever;
    const Status status = file_.update(text_);
    if (status) return;
    report(fmt::format("{}; trying again in {} ms", status.error().message, pause_.count()));
    retry_at_ = now() + pause_;
    pause_ = std::min(pause_ * 2, kPauseMax);
  }

  std::string pattern_;
  std::string source_;
  CheckedFile file_;
  std::string text_;
  Millis pause_ = kPauseMin;
  Deadline retry_at_ = kNever;
};

class ProgramWatcher final : public Watcher {
 public:
  explicit ProgramWatcher(const WatchOptions& options) : options_(options) {}

  Status begin(Feed& feed) override {
    const Result<KeyValues> values = feed.read(client::fetch_all(options_.pattern));
    if (!values) return tl::unexpected(values.error());
    Environment environment = render_environment(*values, options_.pattern, options_.env_prefix);
    if (!child_ || environment != environment_) restart(std::move(environment));
    return ok();
  }

  void take_signal(int number) override {
    if (!child_) return Watcher::take_signal(number);
    child_->signal(number);
    if (asks_to_stop(number)) finish(child_->wait(now() + options_.grace).value_or(128 + SIGKILL));
  }

  void maintain() override {
    if (!child_) return;
    if (const std::optional<int> status = child_->wait(now())) finish(*status);
  }
  int fd() const override { return child_ ? child_->fd() : -1; }

 private:
  void restart(Environment environment) {
    if (child_) {
      report(fmt::format("the values have changed: restarting {}", options_.command[0]));
      child_->stop(options_.grace);
      child_.reset();
    }
    environment_ = std::move(environment);
    auto child = Child::start(options_.command, {.environment = environment_});
    if (!child) return give_up(child.error());
    child_ = std::move(*child);
  }

  const WatchOptions& options_;
  Environment environment_;
  std::unique_ptr<Child> child_;
};

}  // namespace

Status Watcher::take(Feed& feed, const client::Event& event) {
  // As a failure, this is followed by a pause. Otherwise we could read in a tight loop.
  if (!feed.subscribed()) return fail("the history is too short: reading the keys again");
  return event.kind == client::Event::Kind::kSync ? ok() : feed.unsubscribe();
}

void Watcher::take_signal(int number) {
  if (asks_to_stop(number) || number == SIGHUP) finish(0);
}

void Watcher::give_up(const Error& error) {
  report(error.message);
  finish(1);
}

Result<std::unique_ptr<Watcher>> make_file_watcher(const WatchOptions& options) {
  CheckedFile file(options.file);
  if (const Status status = file.recover(); !status) return tl::unexpected(status.error());
  const auto source = read_if_present(options.template_file);
  if (!source) return tl::unexpected(source.error());
  if (!*source) return fail("the template {} does not exist", options.template_file);
  if (const auto text = render_template(**source, {}); !text) return tl::unexpected(text.error());
  return std::make_unique<FileWatcher>(options.pattern, **source, std::move(file));
}

std::unique_ptr<Watcher> make_program_watcher(const WatchOptions& options) {
  return std::make_unique<ProgramWatcher>(options);
}

}  // namespace kvorum::cli

// The modes of `kvorum watch` that keep a copy of the keys, and hand it to a file or a program.

#include <algorithm>
#include <csignal>
#include <filesystem>
#include <set>
#include <utility>

#include "base/file_text.h"
#include "base/glob.h"
#include "cli/child.h"
#include "cli/subcommands.h"
#include "cli/watch/environment.h"
#include "cli/watch/healthy_instances.h"
#include "cli/watch/template.h"
#include "cli/watch/watcher.h"

namespace kvorum::cli {

namespace {

// Delivers the copy between transactions, once the changes have paused or have gone on for too
// long.
class Consumer : public Watcher {
 public:
  explicit Consumer(const WatchOptions& options) : options_(options) {}

  Status begin(Feed& feed) final {
    whole_ = wants_to_read_ = unconfirmed_ = false;
    Result<KeyValues> values = feed.read(options_.pattern, further_patterns());
    if (!values) return tl::unexpected(values.error());
    if (!services().empty()) {
      const auto common_node = feed.option("consul.node_name");
      if (!common_node) return tl::unexpected(common_node.error());
      values->common_node = common_node->value_or(values->common_node);
    }
    // FETCHALL leaves out what the user may not read, as if it did not exist.
    std::vector<std::string> missing = has_read_ ? std::vector<std::string>() : expected(*values);
    for (const auto& [key, value] : values_.keys) {
      if (!values->keys.contains(key)) missing.push_back(key);
    }
    if (options_.lenient) missing.clear();
    std::set<std::string> unseen = unseen_names(*values);
    missing.insert(missing.end(), unseen.begin(), unseen.end());
    if (Status allowed = feed.check_readable(missing); !allowed) return allowed;
    readable_ = std::move(unseen);
    values_ = std::move(*values);
    has_read_ = unconfirmed_ = true;
    outdated_ = false;
    if (options_.once && !values_.exact_at) deliver_now();
    return ok();
  }

  Status take(Feed& feed, const client::Event& event) final {
    if (!values_.exact_at && std::exchange(unconfirmed_, false)) deliver_now();
    if (!feed.subscribed() || event.kind == client::Event::Kind::kLost) {
      return Watcher::take(feed, event);
    }
    whole_ = event.kind == client::Event::Kind::kSync;
    if (whole_ && values_.exact_at) {
      whole_ = EventId::parse(event.id) >= values_.exact_at;
      if (!whole_) return ok();
      values_.exact_at.reset();
      unconfirmed_ = false;
      deliver_at_ = now();
    }
    const KeyValues::Effect effect = whole_ ? KeyValues::Effect::kNone : values_.apply(event);
    if (effect == KeyValues::Effect::kNone) return ok();
    outdated_ |= effect == KeyValues::Effect::kUnknown;
    latest_ = std::min(latest_, now() + options_.wait_max);
    deliver_at_ = std::min(latest_, now() + options_.wait_min);
    return ok();
  }

  bool wants_to_read() const final { return wants_to_read_; }

  void maintain() override {
    if (now() < Consumer::due()) return;
    if (!outdated_ && std::ranges::includes(readable_, unseen_names(values_))) return deliver_now();
    wants_to_read_ = true;
    deliver_at_ = latest_ = kNever;
  }
  Deadline due() const override { return whole_ ? deliver_at_ : kNever; }

 protected:
  virtual void deliver(const KeyValues& values) = 0;
  // Names that are missing from the first copy, and that the user must be allowed to read.
  virtual std::vector<std::string> expected(const KeyValues& values) const = 0;
  // The copy also has the keys that decide which of their instances are healthy.
  virtual std::set<std::string> services() const { return {}; }

  const WatchOptions& options() const { return options_; }
  // Reads, checks and delivers the keys as at the start.
  void start_over() {
    has_read_ = false;
    wants_to_read_ = true;
    deliver_at_ = latest_ = kNever;
  }
  void report_once(const std::string& message) {
    if (std::exchange(reported_, message) != message && !message.empty()) report(message);
  }

 private:
  std::vector<std::string> further_patterns() const {
    const LiteralPrefix fixed = literal_prefix(options_.pattern);
    std::set<std::string> patterns;
    for (const std::string& service : services()) {
      for (const std::string& prefix :
           HealthyInstances::prefixes_for(service, options_.services_prefix)) {
        if (fixed.is_prefix() && prefix.starts_with(fixed.text)) continue;
        patterns.insert(client::prefix_pattern(prefix));
      }
    }
    return {patterns.begin(), patterns.end()};
  }

  std::set<std::string> unseen_names(const KeyValues& values) const {
    std::set<std::string> names;
    if (services().empty()) return names;
    HealthyInstances instances(values, options_.services_prefix);
    for (const std::string& service : services()) names.merge(instances.unseen_names(service));
    return names;
  }

  void deliver_now() {
    deliver_at_ = latest_ = kNever;
    deliver(values_);
  }

  const WatchOptions& options_;
  KeyValues values_;
  std::set<std::string> readable_;  // the unseen names that were checked with the last read
  bool has_read_ = false;
  bool whole_ = false;     // the copy is not in the middle of a transaction
  bool outdated_ = false;  // an event did not tell the new value
  // Until the node accepts the watch, the permissions may have changed since the copy was read.
  bool unconfirmed_ = false;
  bool wants_to_read_ = false;
  Deadline deliver_at_ = kNever;
  Deadline latest_ = kNever;
  std::string reported_;
};

Result<Template> load_template(const WatchOptions& options) {
  const auto source = read_if_present(options.template_file);
  if (!source) return tl::unexpected(source.error());
  if (!*source) return fail("the template {} does not exist", options.template_file);
  if (is_utf16(**source)) return fail("{} is UTF-16; save it as UTF-8", options.template_file);
  Result<Template> parsed =
      options.lenient
          ? Template::parse_leniently(**source, options.pattern, options.services_prefix)
          : Template::parse(without_byte_order_mark(**source), options.pattern,
                            options.services_prefix);
  if (!parsed) return fail("{}:{}", options.template_file, parsed.error().message);
  for (const std::string& warning : parsed->warnings()) {
    report(fmt::format("{}:{}", options.template_file, warning));
  }
  return parsed;
}

class FileWatcher final : public Consumer {
 public:
  FileWatcher(const WatchOptions& options, Template parsed, CheckedFile file)
      : Consumer(options), template_(std::move(parsed)), file_(std::move(file)) {}

  void take_signal(int number) override {
    if (number == SIGHUP) return reload();
    if (asks_to_stop(number)) finish(options().once ? 128 + number : 0);
  }

  void maintain() override {
    Consumer::maintain();
    if (now() >= retry_at_) update();
  }
  Deadline due() const override { return std::min(Consumer::due(), retry_at_); }

 private:
  static constexpr Millis kPauseMin{500};
  static constexpr Millis kPauseMax{30000};

  void reload() {
    start_over();
    report_once("");
    std::error_code ignored;
    // A pipe can be read only once.
    if (std::filesystem::is_other(options().template_file, ignored)) return;
    Result<Template> parsed = load_template(options());
    if (!parsed) return report(parsed.error().message + ". The previous template stays in use");
    template_ = std::move(*parsed);
    report(fmt::format("read {} again", options().template_file));
  }

  void deliver(const KeyValues& values) override {
    Result<std::string> text = template_.render(values);
    if (!text) {
      if (options().once) finish(1);
      return report_once(fmt::format("{}, so {} stays as it was; --lenient renders it anyway",
                                     text.error().message, options().file.path));
    }
    report_once(template_.doubt(values));
    text_ = std::move(*text);
    pause_ = kPauseMin;
    update();
  }

  std::vector<std::string> expected(const KeyValues& values) const override {
    std::vector<std::string> names;
    for (const std::string& key : template_.keys()) {
      if (!values.keys.contains(key)) names.push_back(key);
    }
    const std::string fixed = literal_prefix(options().pattern).text;
    for (const std::string& prefix : template_.prefixes()) {
      if (values.has_under(prefix)) continue;
      names.push_back(fixed.starts_with(prefix) ? fixed : prefix);
    }
    return names;
  }

  std::set<std::string> services() const override { return template_.services(); }

  void update() {
    retry_at_ = kNever;
    const Status status = file_.update(text_);
    if (options().once) return status ? finish(file_.rejected() ? 1 : 0) : give_up(status.error());
    if (status) return;
    report(fmt::format("{}; trying again in {} ms", status.error().message, pause_.count()));
    retry_at_ = now() + pause_;
    pause_ = std::min(pause_ * 2, kPauseMax);
  }

  Template template_;
  CheckedFile file_;
  std::string text_;
  Millis pause_ = kPauseMin;
  Deadline retry_at_ = kNever;
};

class ProgramWatcher final : public Consumer {
 public:
  using Consumer::Consumer;

  void take_signal(int number) override {
    if (!child_ && number == SIGHUP) return;
    if (!child_) return Watcher::take_signal(number);
    child_->signal(number);
    if (asks_to_stop(number)) finish(child_->wait(now() + options().grace).value_or(128 + SIGKILL));
  }

  void maintain() override {
    const std::optional<int> status = child_ ? child_->wait(now()) : std::nullopt;
    status ? finish(*status) : Consumer::maintain();
  }
  int fd() const override { return child_ ? child_->fd() : -1; }

 private:
  void deliver(const KeyValues& values) override {
    Variables variables = variables_of(values, options().pattern, options().env_prefix);
    Status usable = Child::check_size(options().command, variables.usable);
    std::string omissions;
    for (const auto& [name, why] : variables.left_out) {
      if (environment_.contains(name) && !options().lenient) {
        usable = fail("the variable {} {}", name, why);
      }
      omissions += fmt::format("{}{} is left out: it {}", omissions.empty() ? "" : "; ", name, why);
    }
    if (!usable && !child_) return give_up(usable.error());
    if (!usable) {
      return report_once(fmt::format("{}, so {} keeps running with the values that it has",
                                     usable.error().message, options().command[0]));
    }
    report_once(omissions);
    if (!child_ || variables.usable != environment_) restart(std::move(variables.usable));
  }

  std::vector<std::string> expected(const KeyValues& values) const override {
    if (!values.keys.empty()) return {};
    return {literal_prefix(options().pattern).text};
  }

  void restart(Environment environment) {
    if (child_) {
      report(fmt::format("the values have changed: restarting {}", options().command[0]));
      child_->stop(options().grace);
      child_.reset();
    }
    environment_ = std::move(environment);
    auto child = Child::start(options().command, {.environment = environment_});
    if (!child) return give_up(child.error());
    child_ = std::move(*child);
  }

  Environment environment_;
  std::unique_ptr<Child> child_;
};

}  // namespace

Result<std::unique_ptr<Watcher>> make_file_watcher(const WatchOptions& options) {
  CheckedFile file(options.file);
  if (const Status status = file.recover(); !status) return tl::unexpected(status.error());
  Result<Template> parsed = load_template(options);
  if (!parsed) return tl::unexpected(parsed.error());
  return std::make_unique<FileWatcher>(options, std::move(*parsed), std::move(file));
}

std::unique_ptr<Watcher> make_program_watcher(const WatchOptions& options) {
  return std::make_unique<ProgramWatcher>(options);
}

}  // namespace kvorum::cli

#include "config/runtime_settings.h"

#include <algorithm>
#include <filesystem>

#include "base/glob.h"
#include "base/letter_case.h"
#include "base/replace_file.h"
#include "config/read_back.h"
#include "config/read_file.h"
#include "config/redis_reading.h"
#include "config/rewrite.h"
#include "config/text.h"

namespace kvorum {

namespace {

using config::Option;

constexpr std::string_view kImmutable = "can't set immutable config";
constexpr size_t kNoticesRemembered = 256;

template <class Reason>
tl::unexpected<Error> set_failed(std::string_view name, const Reason& reason) {
  return fail("ERR CONFIG SET failed (possibly related to argument '{}') - {}", name, reason);
}

bool is_glob(std::string_view pattern) {
  return pattern.find_first_of("*?[\\") != std::string_view::npos;
}

bool differs(const Option& option, const Config& left, const Config& right) {
  return option.value.file_text(left) != option.value.file_text(right);
}

}  // namespace

RuntimeSettings::RuntimeSettings(Config config, std::string file)
    : file_(std::move(file)), config_(std::make_shared<const Config>(std::move(config))) {}

std::shared_ptr<const Config> RuntimeSettings::snapshot() const {
  std::lock_guard lock(config_mutex_);
  return config_;
}

std::vector<std::pair<std::string, std::string>> RuntimeSettings::get(
    std::span<const std::string_view> patterns) const {
  const std::shared_ptr<const Config> config = snapshot();
  std::vector<std::pair<std::string, std::string>> found;
  std::set<const Option*> seen;
  auto add = [&](const Option& option, std::string_view name) {
    if (seen.insert(&option).second) found.emplace_back(name, config::read_back(option, *config));
  };
  for (std::string_view pattern : patterns) {
    if (!is_glob(pattern)) {
      if (const Option* option = config::find_config_name(pattern)) add(*option, pattern);
      continue;
    }
    const Glob glob(pattern, true);
    // Wider patterns list each option once, under its usual name.
    const bool wants_nested = lower_case(pattern).starts_with("raft.watch");
    for (const Option& option : config::options()) {
      if (glob.matches(option.config_name)) add(option, option.config_name);
      if (!wants_nested) continue;
      const std::string nested = fmt::format("raft.{}", option.path);
      if (glob.matches(nested)) add(option, nested);
    }
  }
  return found;
}

Result<std::vector<RuntimeSettings::Change>> RuntimeSettings::find_options(
    std::span<const Pair> pairs) {
  std::vector<Change> changes;
  for (const auto& [name, text] : pairs) {
    const Option* option = config::find_config_name(name);
    if (option == nullptr) {
      return fail("ERR Unknown option or number of arguments for CONFIG SET - '{}'", name);
    }
    if (option->change == config::Change::kAtStart) return set_failed(name, kImmutable);
    if (option->change == config::Change::kProtected) {
      return set_failed(name, "can't set protected config");
    }
    if (std::ranges::count(changes, option, &Change::option) > 0) {
      return set_failed(name, "duplicate parameter");
    }
    changes.push_back({option, name, text});
  }
  return changes;
}

Result<std::vector<std::string>> RuntimeSettings::apply(const std::vector<Change>& changes,
                                                        Config& config) {
  std::vector<std::string> unused_errors;
  config::RedisReading reading{config, unused_errors};
  const uint64_t maxmemory_before = config.cache.max_bytes;
  for (const auto& [option, name, text] : changes) {
    const std::string before = option->value.config_text(config);
    if (const config::MaybeError wrong = reading.change(*option, text)) {
      if (!wrong->expected.empty()) return set_failed(name, wrong->redis);
      // Programs recognise by the first words that they have to do without the option.
      return fail("ERR Unknown option or unsafe value for CONFIG SET - '{}': {}", name,
                  wrong->redis);
    }
    if (option->change == config::Change::kToSame && option->value.config_text(config) != before) {
      return set_failed(name, kImmutable);
    }
  }
  const Option& clients = *config::find_config_name("maxmemory-clients");
  if (const std::string share = config::read_back(clients, config);
      share.ends_with('%') && config.cache.max_bytes != maxmemory_before) {
    reading.change(clients, share);  // it was valid before
  }
  reading.warn_of_ignored();
  return std::move(reading.warnings);
}

void RuntimeSettings::tell(const std::vector<std::string>& notices) {
  for (const std::string& notice : notices) {
    if (told_.size() >= kNoticesRemembered) told_.clear();
    if (listener_ && told_.insert(notice).second) listener_(notice);
  }
}

// The option name to report to the client: the one mentioned in `sentence`, otherwise the first.
std::string_view RuntimeSettings::blame(std::string_view sentence,
                                        const std::vector<Change>& changes) const {
  for (const Change& change : changes) {
    if (change.option->in_file() && sentence.find(change.option->path) != std::string_view::npos) {
      return change.name;
    }
  }
  return changes.front().name;
}

Result<RuntimeSettings::Tried> RuntimeSettings::try_changes(std::span<const Pair> pairs) const {
  Config config = *snapshot();
  const Result<std::vector<Change>> found = find_options(pairs);
  if (!found) return tl::unexpected(found.error());
  const std::vector<Change>& changes = *found;
  const Result<std::vector<std::string>> notices = apply(changes, config);
  if (!notices) return tl::unexpected(notices.error());
  if (std::vector<std::string> wrong = config::validate(config); !wrong.empty()) {
    return set_failed(blame(wrong.front(), changes), wrong.front());
  }
  if (const std::string wrong = check_ ? check_(config) : std::string(); !wrong.empty()) {
    return set_failed(changes.front().name, wrong);
  }
  return Tried{std::move(config), changes, *notices};
}

Result<Config> RuntimeSettings::try_set(std::span<const Pair> pairs) const {
  return try_changes(pairs).map([](Tried&& tried) { return std::move(tried.config); });
}

void RuntimeSettings::adopt(const std::function<void(Config&)>& change) {
  const std::lock_guard changing(change_mutex_);
  Config config = *snapshot();
  change(config);
  publish(std::move(config));
  if (observer_) observer_(*snapshot());
}

Status RuntimeSettings::set(std::span<const Pair> pairs) {
  if (pairs.empty()) return ok();
  std::lock_guard changing(change_mutex_);
  const std::shared_ptr<const Config> current = snapshot();
  Result<Tried> tried = try_changes(pairs);
  if (!tried) return tl::unexpected(tried.error());
  auto& [config, changes, notices] = *tried;
  for (const Option& option : config::options()) {
    if (option.in_file() && differs(option, *current, config)) changed_.insert(&option);
  }
  for (const Change& change : changes) {
    if (change.option->change == config::Change::kAtRunTime) changed_.insert(change.option);
  }
  tell(notices);
  publish(std::move(config));
  if (observer_) observer_(*snapshot());
  return ok();
}

void RuntimeSettings::publish(Config config) {
  const auto published = std::make_shared<const Config>(std::move(config));
  {
    std::lock_guard lock(config_mutex_);
    config_ = published;
  }
  version_.fetch_add(1, std::memory_order_release);
}

Status RuntimeSettings::rewrite(const std::optional<config::UserLines>& users) {
  if (file_.empty()) return fail("ERR The server is running without a config file");
  std::lock_guard changing(change_mutex_);
  auto failed = [](const Error& error) {
    return fail("ERR Rewriting config file: {}", error.message);
  };
  Config now = *snapshot();
  std::vector<const Option*> changed;
  for (const Option& option : config::options()) {
    const bool has_place = option.in_file() || now.redis.has_conf;
    if (has_place && changed_.contains(&option)) changed.push_back(&option);
  }
  std::error_code error;
  const std::filesystem::path file = std::filesystem::canonical(file_, error);
  if (!error && !std::filesystem::is_regular_file(file, error)) {
    return failed(Error{file_ + " is not a regular file and cannot be rewritten"});
  }
  Result<std::string> text = config::read_text_file(file_);
  if (!text) return failed(text.error());
  Result<std::string> edited = now.redis.has_conf
                                   ? config::edit_redis_conf(*text, file_, changed, now)
                                   : config::edit_yaml(*text, file_, changed, now);
  if (!edited) return failed(edited.error());
  if (users) edited = config::edit_user_lines(*edited, *users, now.redis.users);
  if (edited->size() > config::kFileBytesMax) {
    return failed(Error{
        fmt::format("it would exceed {} bytes, which a start refuses", config::kFileBytesMax)});
  }
  const Status written = *edited == *text ? ok() : replace_file(file, *edited);
  if (!written) return failed(written.error());
  if (users) publish(std::move(now));
  return ok();
}

}  // namespace kvorum

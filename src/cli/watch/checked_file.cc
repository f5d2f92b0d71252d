#include "cli/watch/checked_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <utility>

#include "base/replace_file.h"
#include "base/sip_hash.h"
#include "cli/child.h"
#include "cli/subcommands.h"
#include "cli/watch/output_file.h"
#include "net/fd.h"

namespace kvorum::cli {

namespace {

constexpr std::string_view kJournalRestore = "restore\n";
constexpr std::string_view kJournalRemove = "remove\n";
constexpr std::string_view kJournalExec = "exec\n";

Status remove_if_present(const std::string& path) {
  if (unlink(path.c_str()) == 0 || errno == ENOENT) return ok();
  return fail("{}: {}", path, std::strerror(errno));
}

}  // namespace

Result<std::optional<std::string>> read_if_present(const std::string& path) {
  const net::Fd file(open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (file.get() < 0 && errno == ENOENT) return std::nullopt;
  if (file.get() < 0) return fail("{}: {}", path, std::strerror(errno));
  std::string text;
  std::array<char, 16384> buffer{};
  while (const ssize_t bytes = read(file.get(), buffer.data(), buffer.size())) {
    if (bytes < 0) return fail("{}: {}", path, std::strerror(errno));
    text.append(buffer.data(), static_cast<size_t>(bytes));
  }
  return text;
}

CheckedFile::CheckedFile(CheckedFileOptions options)
    : options_(std::move(options)), given_path_(options_.path) {
  locate();
}

void CheckedFile::locate() {
  std::error_code error;
  options_.path = real_output_path(given_path_);
  std::filesystem::path path = options_.path;
  shares_folder_ = false;
  journal_ = path.replace_filename("." + path.filename().string() + ".kvorum").string();
  if (is_replaceable(journal_) || !std::filesystem::exists(options_.path, error)) return;
  // A container's file system may be read-only, except for a few mounts.
  const std::string name = fmt::format(".kvorum-{}-{:x}", ::geteuid(), sip_hash({}, options_.path));
  for (const char* folder : {"/var/tmp/", "/tmp/", "/dev/shm/"}) {
    if (!is_replaceable(folder + name)) continue;
    journal_ = folder + name;
    shares_folder_ = true;
    return;
  }
}

Status CheckedFile::recover() {
  struct stat file {};
  if (shares_folder_) {
    if (::lstat(journal_.c_str(), &file) != 0) return ok();
    if (file.st_uid != ::geteuid()) return fail("{} belongs to another user: remove it", journal_);
  }
  const auto journal = read_if_present(journal_);
  if (!journal) return tl::unexpected(journal.error());
  if (!*journal) return ok();
  const std::string& text = **journal;
  if (text == kJournalRemove) return put_back(std::nullopt);
  exec_due_ = true;  // the reader may have loaded the unchecked file in the meantime
  return text.starts_with(kJournalRestore) ? put_back(text.substr(kJournalRestore.size())) : ok();
}

Status CheckedFile::update(const std::string& text) {
  if (Status status = recover(); !status) return status;
  locate();  // a link may point elsewhere by now
  const auto old_text = read_if_present(options_.path);
  if (!old_text) return tl::unexpected(old_text.error());
  // While only --exec is being repeated, do not expose the same bad text again and again.
  if (*old_text != text && !(exec_due_ && rejected_ == text)) {
    if (Status status = replace(*old_text, text); !status) return status;
  }
  if (!exec_due_) return ok();
  if (Status status = run(options_.exec, true); !status) return status;
  exec_due_ = false;
  return remove_if_present(journal_);
}

Status CheckedFile::replace(const std::optional<std::string>& old_text, const std::string& text) {
  const std::string undo =
      old_text ? std::string(kJournalRestore) + *old_text : std::string(kJournalRemove);
  if (Status status = replace_file(journal_, undo); !status) return status;
  if (Status status = write_output_file(options_.path, text); !status) return status;
  if (const Status checked = run(options_.check, false); !checked) {
    rejected_ = text;
    if (Status status = put_back(old_text); !status) return status;
    report(fmt::format("{}, so {} stays as it was", checked.error().message, options_.path));
    return ok();
  }
  rejected_.reset();
  exec_due_ = true;
  report(fmt::format("updated {}", options_.path));
  return replace_file(journal_, kJournalExec);
}

Status CheckedFile::put_back(const std::optional<std::string>& old_text) {
  if (const auto present = read_if_present(options_.path); !present || *present != old_text) {
    Status status =
        old_text ? write_output_file(options_.path, *old_text) : remove_if_present(options_.path);
    if (!status) return status;
  }
  return exec_due_ ? replace_file(journal_, kJournalExec) : remove_if_present(journal_);
}

Status CheckedFile::run(const std::string& line, bool may_start_programs) const {
  if (line.empty()) return ok();
  const Result<int> status = run_shell(
      line, options_.timeout,
      {.environment = {{"KVORUM_FILE", options_.path}}, .leaves_group = may_start_programs});
  if (!status) return tl::unexpected(status.error());
  if (*status != 0) return fail("`{}` failed with status {}", line, *status);
  return ok();
}

}  // namespace kvorum::cli

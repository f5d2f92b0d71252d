#include "client/credentials.h"

#include <algorithm>
#include <utility>

#include "base/file_state.h"
#include "base/file_text.h"

namespace kvorum::client {

Status Credentials::open(CredentialSources sources) {
  const std::lock_guard lock(mutex_);
  if (opened_) return ok();
  sources_ = std::move(sources);
  set_password(sources_.password);
  const std::string& file = sources_.password_file;
  Status status = file.empty() ? ok() : add({{file}, &Credentials::load_password});
  opened_ = status.has_value();
  return status;
}

Status Credentials::open_tls(const TlsFiles& files) {
  if (files.cert_file.empty() != files.key_file.empty()) {
    return fail("give both --cert and --key, or neither");
  }
  const std::lock_guard lock(mutex_);
  if (tls_.context || !files.in_use()) return ok();
  tls_files_ = files;
  Status status = add({{file_of_authorities(files)}, &Credentials::load_ca_file});
  if (status) status = add({{files.cert_file, files.key_file}, &Credentials::load_certificate});
  return status;
}

bool Credentials::uses_tls() const {
  const std::lock_guard lock(mutex_);
  return tls_.context != nullptr;
}

Status Credentials::add(Part part) {
  part.state = file_state(part.files);
  if (Status loaded = (this->*part.load)(); !loaded) return loaded;
  const auto is_regular = [](const std::string& file) { return !file_state({file}).empty(); };
  if (std::ranges::all_of(part.files, is_regular)) parts_.push_back(std::move(part));
  return ok();
}

Status Credentials::load_password() {
  const Result<std::string> content = sources_.read_password_file();
  if (!content) return tl::unexpected(content.error());
  const bool blank = without_blanks(*content).empty();
  if (blank && opened_) return fail("{} is empty", sources_.password_file);
  if (blank) sources_.report(fmt::format("the password file {} is empty", sources_.password_file));
  set_password(*content);
  return ok();
}

Status Credentials::load_certificate() {
  auto context = load_context(tls_files_, tls_.context == nullptr);
  if (!context) return tl::unexpected(context.error());
  tls_.context = std::move(*context);
  return ok();
}

Status Credentials::load_ca_file() {
  auto authorities = load_authorities(tls_files_);
  if (!authorities) return tl::unexpected(authorities.error());
  tls_.authorities = std::move(*authorities);
  return ok();
}

void Credentials::set_password(const std::string& password) {
  password_ = password;
  passwords_ = {password};
  if (accepted_ && !accepted_->password.empty() && accepted_->password != password) {
    passwords_.push_back(accepted_->password);
  }
}

void Credentials::note_accepted(const Login& login) {
  const std::lock_guard lock(mutex_);
  accepted_ = login;
  if (login.password.empty()) return;
  passwords_ = {login.password};
  if (login.password != password_) passwords_.push_back(password_);
}

// A node delays its reply to a wrong password after many failed logins. That can use up the time of
// every connection, so the next one begins with the next password.
void Credentials::note_unanswered(const std::string& password) {
  const std::lock_guard lock(mutex_);
  if (accepted_ && accepted_->password == password && password == password_) return;
  const auto found = std::ranges::find(passwords_, password);
  if (found != passwords_.end()) std::rotate(passwords_.begin(), found + 1, passwords_.end());
}

void Credentials::renew(Part& part) {
  std::string state = file_state(part.files);
  if (state == part.state) return;
  if (const Status loaded = (this->*part.load)(); loaded) {
    part.state = std::move(state);
    part.error.clear();
    sources_.report("reloaded " + part.files.front());
  } else if (std::exchange(part.error, loaded.error().message) != loaded.error().message) {
    sources_.report(part.error + "; the previous contents stay in use");
  }
}

std::vector<Login> Credentials::logins() {
  const std::lock_guard lock(mutex_);
  for (Part& part : parts_) renew(part);
  std::vector<Login> all;
  const auto offer = [&](const Tls& tls, bool needs_reply) {
    for (const std::string& each : passwords_)
      all.push_back({sources_.user, each, tls, needs_reply});
  };
  const bool is_new = accepted_ && accepted_->tls.context != tls_.context;
  offer(tls_, is_new);
  if (is_new) offer({accepted_->tls.context, tls_.authorities}, false);
  return all;
}

std::optional<LoginFailure> Credentials::log_in(
    FunctionRef<std::optional<LoginFailure>(const Login&)> attempt) {
  std::optional<LoginFailure> first;
  std::optional<const ssl_ctx_st*> failed_context;  // another password would not help it
  for (const Login& login : logins()) {
    if (failed_context == login.tls.context.get()) continue;
    std::optional<LoginFailure> failure = attempt(login);
    if (!failure) {
      note_accepted(login);
      return std::nullopt;
    }
    if (failure->cause == LoginFailure::Cause::kNoReply) note_unanswered(login.password);
    if (failure->cause != LoginFailure::Cause::kPassword) failed_context = login.tls.context.get();
    if (!first) first = std::move(failure);
  }
  return first;
}

bool Credentials::may_recover_from(LoginFailure::Cause cause) const {
  const std::lock_guard lock(mutex_);
  const bool has_file = std::ranges::any_of(
      parts_, [](const Part& part) { return part.load == &Credentials::load_password; });
  return accepted_ && (has_file || cause != LoginFailure::Cause::kPassword);
}

}  // namespace kvorum::client

// Credentials: the password and TLS files with which a program logs in. Any thread.
// Each new connection uses what the files hold then. A renewal may be half written, or ahead of
// the server. So an unusable file changes nothing, and after a refusal the password and certificate
// that last worked are tried. Authorities that were removed from their file are never tried.
#pragma once

#include <cstdint>
#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "base/function_ref.h"
#include "client/tls_files.h"

namespace kvorum::client {

struct CredentialSources {
  std::string user;
  std::string password;  // of a variable or URL; not used if there is a file
  std::string password_file;
  std::function<Result<std::string>()> read_password_file;  // returns the password
  std::function<void(std::string_view)> report;             // tells the operator about renewals
};

// What one attempt to connect uses.
struct Login {
  bool needs_auth() const { return !user.empty() || !password.empty(); }

  std::string user;
  std::string password;
  Tls tls;
  // The certificate has not worked yet. The attempt must wait for a reply, because in TLS 1.3 the
  // server refuses a certificate only after the client has completed the handshake.
  bool needs_reply = false;
};

struct LoginFailure {
  enum class Cause : uint8_t { kPassword, kNoReply, kServerCertificate, kOther };

  std::string message;
  Cause cause = Cause::kOther;
};

class Credentials {
 public:
  // These read the files. Each does nothing after one success, because a pipe can be read only
  // once.
  Status open(CredentialSources sources);
  Status open_tls(const TlsFiles& files);

  // Calls `attempt`, which opens a new connection each time, until it returns no failure. If all
  // attempts fail, returns the failure of the first.
  std::optional<LoginFailure> log_in(
      FunctionRef<std::optional<LoginFailure>(const Login&)> attempt);
  // True if a login has worked before, and renewed files can remove the cause.
  bool may_recover_from(LoginFailure::Cause cause) const;
  bool uses_tls() const;

 private:
  // Files that are loaded together.
  struct Part {
    std::vector<std::string> files;
    Status (Credentials::*load)();
    std::string state{};  // of the files when they were loaded
    std::string error{};  // the last one that was reported
  };

  Status load_password();
  Status load_certificate();
  Status load_ca_file();
  Status add(Part part);
  void set_password(const std::string& password);
  void note_accepted(const Login& login);
  void note_unanswered(const std::string& password);
  void renew(Part& part);
  // In the order in which they are tried.
  std::vector<Login> logins();

  mutable std::mutex mutex_;
  bool opened_ = false;
  CredentialSources sources_;
  TlsFiles tls_files_;
  std::vector<Part> parts_;
  std::string password_;
  std::vector<std::string> passwords_;  // that one and the accepted one, in the order to try them
  Tls tls_;
  std::optional<Login> accepted_;
};

}  // namespace kvorum::client

// TlsContext: a certificate, its key and the rules for the other end's certificate. Immutable, and
// shared between threads. A reload creates a new one; open connections keep the one they began
// with.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "base/result.h"

struct ssl_ctx_st;

namespace kvorum::net {

// Whether the other end must present a certificate. One that is presented must always be valid.
enum class TlsVerify : uint8_t { kOff, kOptional, kRequired };

struct TlsOptions {
  // PEM files. cert_file may continue with intermediate certificates.
  std::string cert_file;
  std::string key_file;
  std::string ca_file;  // no authority of the system is trusted; not read with kOff
  TlsVerify verify = TlsVerify::kRequired;
  bool version_1_2 = true;
  bool version_1_3 = true;
  std::string key_password = {};
  std::string ca_folder = {};     // more authorities, under the hashes of their names
  std::string ciphers = {};       // of TLS 1.2; empty: the default
  std::string ciphersuites = {};  // of TLS 1.3

  bool operator==(const TlsOptions&) const = default;
};

class TlsContext {
 public:
  // The result serves both for accepting and for connecting. An error names the file.
  static Result<std::shared_ptr<const TlsContext>> load(const TlsOptions& options);
  ~TlsContext();
  TlsContext(const TlsContext&) = delete;
  TlsContext& operator=(const TlsContext&) = delete;

  // For SSL_new. Do not change it.
  ssl_ctx_st* native() const { return native_; }
  // When the first certificate in cert_file, or in ca_file, expires.
  int64_t expiry_unix_s() const;
  std::optional<int64_t> ca_expiry_unix_s() const;

 private:
  TlsContext();

  ssl_ctx_st* native_;
};

// Empties this thread's queue of OpenSSL errors and describes the first.
std::string take_tls_error();

}  // namespace kvorum::net

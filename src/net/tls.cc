#include "net/tls.h"

#include <openssl/err.h>
#include <openssl/ssl.h>

#include <algorithm>
#include <ctime>
#include <filesystem>

#include "base/check.h"
#include "net/fd.h"

namespace kvorum::net {

namespace {

// Forward secrecy and authenticated encryption, which all ciphers of TLS 1.3 have.
constexpr const char* kCiphersOfVersion12 = "ECDHE+AESGCM:ECDHE+CHACHA20";

int64_t expiry_of(const X509* certificate) {
  tm time{};
  return ASN1_TIME_to_tm(X509_get0_notAfter(certificate), &time) == 1 ? timegm(&time) : 0;
}

// Opening a pipe could block indefinitely.
Status require_regular_file(const std::string& path) {
  std::error_code error;
  if (std::filesystem::is_regular_file(path, error)) return ok();
  return fail("can't read {}: {}", path, error ? error.message() : "it is not a regular file");
}

// Ports share a context, so a stream with TlsRole::kAcceptsHttp2 is marked by its application data.
int choose_http2(SSL* ssl, const unsigned char** chosen, unsigned char* chosen_bytes,
                 const unsigned char* offers, unsigned offers_bytes, void*) {
  static constexpr unsigned char kProtocols[] = "\x02h2\x08http/1.1";
  if (SSL_get_app_data(ssl) == nullptr) return SSL_TLSEXT_ERR_NOACK;
  const int result = SSL_select_next_proto(const_cast<unsigned char**>(chosen), chosen_bytes,
                                           kProtocols, sizeof kProtocols - 1, offers, offers_bytes);
  return result == OPENSSL_NPN_NEGOTIATED ? SSL_TLSEXT_ERR_OK : SSL_TLSEXT_ERR_NOACK;
}

void set_protocol(SSL_CTX* context, const TlsOptions& options) {
  SSL_CTX_set_min_proto_version(context, options.version_1_2 ? TLS1_2_VERSION : TLS1_3_VERSION);
  SSL_CTX_set_max_proto_version(context, options.version_1_3 ? TLS1_3_VERSION : TLS1_2_VERSION);
  SSL_CTX_set_options(context, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION | SSL_OP_NO_TICKET);
  SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_NO_AUTO_CHAIN);
  // A resumed session would skip the check of the certificate.
  SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_num_tickets(context, 0);
  SSL_CTX_set_alpn_select_cb(context, choose_http2, nullptr);
}

Status set_ciphers(SSL_CTX* context, const TlsOptions& options) {
  const auto unknown = [](const std::string& list) {
    return fail("can't use the ciphers '{}' ({}): `openssl ciphers` lists the names", list,
                take_tls_error());
  };
  const std::string ciphers = options.ciphers.empty() ? kCiphersOfVersion12 : options.ciphers;
  if (SSL_CTX_set_cipher_list(context, ciphers.c_str()) != 1) return unknown(ciphers);
  SSL_CTX_set_dh_auto(context, 1);
  if (options.ciphersuites.empty()) return ok();
  const bool set = SSL_CTX_set_ciphersuites(context, options.ciphersuites.c_str()) == 1;
  return set ? ok() : unknown(options.ciphersuites);
}

// OpenSSL would otherwise ask for a passphrase on the terminal.
int give_passphrase(char* room, int room_bytes, int, void* data) {
  const auto* passphrase = static_cast<const std::string*>(data);
  if (passphrase == nullptr || passphrase->empty()) return -1;
  return static_cast<int>(passphrase->copy(room, static_cast<size_t>(room_bytes)));
}

Status load_pair(SSL_CTX* context, const TlsOptions& options) {
  if (Status s = require_regular_file(options.cert_file); !s) return s;
  if (Status s = require_regular_file(options.key_file); !s) return s;
  SSL_CTX_set_default_passwd_cb(context, give_passphrase);
  if (SSL_CTX_use_certificate_chain_file(context, options.cert_file.c_str()) != 1) {
    return fail("can't load the certificate {} ({}): it must be a readable PEM file",
                options.cert_file, take_tls_error());
  }
  std::string passphrase = options.key_password;
  SSL_CTX_set_default_passwd_cb_userdata(context, &passphrase);
  const int used = SSL_CTX_use_PrivateKey_file(context, options.key_file.c_str(), SSL_FILETYPE_PEM);
  SSL_CTX_set_default_passwd_cb_userdata(context, nullptr);
  if (used != 1 || SSL_CTX_check_private_key(context) != 1) {
    return fail(
        "can't load the key {} ({}): it must belong to {}, be readable by this user, and have "
        "no passphrase other than tls.key_password",
        options.key_file, take_tls_error(), options.cert_file);
  }
  return ok();
}

Status load_authorities(SSL_CTX* context, const TlsOptions& options) {
  if (options.verify == TlsVerify::kOff) return ok();
  const int required = options.verify == TlsVerify::kRequired ? SSL_VERIFY_FAIL_IF_NO_PEER_CERT : 0;
  SSL_CTX_set_verify(context, SSL_VERIFY_PEER | required, nullptr);
  if (!options.ca_folder.empty()) {
    std::error_code error;
    if (!std::filesystem::is_directory(options.ca_folder, error) ||
        SSL_CTX_load_verify_dir(context, options.ca_folder.c_str()) != 1) {
      return fail("can't load the authorities in {}: it must be a folder", options.ca_folder);
    }
    if (options.ca_file.empty()) return ok();
  }
  if (Status s = require_regular_file(options.ca_file); !s) return s;
  if (SSL_CTX_load_verify_locations(context, options.ca_file.c_str(), nullptr) != 1) {
    return fail("can't load the authorities {} ({}): it must be a readable PEM file",
                options.ca_file, take_tls_error());
  }
  return ok();
}

}  // namespace

TlsContext::TlsContext() : native_(SSL_CTX_new(TLS_method())) {
  CHECK(native_ != nullptr, "no TLS context: {}", take_tls_error());
}

TlsContext::~TlsContext() {
  SSL_CTX_free(native_);
}

Result<std::shared_ptr<const TlsContext>> TlsContext::load(const TlsOptions& options) {
  ERR_clear_error();
  std::shared_ptr<const TlsContext> context(new TlsContext());
  set_protocol(context->native_, options);
  if (Status s = set_ciphers(context->native_, options); !s) return tl::unexpected(s.error());
  if (Status s = load_pair(context->native_, options); !s) return tl::unexpected(s.error());
  if (Status s = load_authorities(context->native_, options); !s) return tl::unexpected(s.error());
  return context;
}

int64_t TlsContext::expiry_unix_s() const {
  int64_t first = expiry_of(SSL_CTX_get0_certificate(native_));
  STACK_OF(X509)* chain = nullptr;
  SSL_CTX_get0_chain_certs(native_, &chain);
  for (int i = 0; i < sk_X509_num(chain); ++i) {
    first = std::min(first, expiry_of(sk_X509_value(chain, i)));
  }
  return first;
}

std::optional<int64_t> TlsContext::ca_expiry_unix_s() const {
  std::optional<int64_t> first;
  STACK_OF(X509)* authorities = X509_STORE_get1_all_certs(SSL_CTX_get_cert_store(native_));
  for (int i = 0; i < sk_X509_num(authorities); ++i) {
    const int64_t expiry = expiry_of(sk_X509_value(authorities, i));
    first = std::min(first.value_or(expiry), expiry);
  }
  sk_X509_pop_free(authorities, X509_free);
  return first;
}

std::string take_tls_error() {
  const auto error = ERR_get_error();
  ERR_clear_error();
  if (ERR_SYSTEM_ERROR(error)) return errno_text(ERR_GET_REASON(error));
  const char* reason = ERR_reason_error_string(error);
  return reason != nullptr ? reason : "unknown error";
}

}  // namespace kvorum::net

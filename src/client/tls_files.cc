#include "client/tls_files.h"

#include <openssl/err.h>
#include <openssl/ssl.h>

#include <cstdlib>

#include "net/tls.h"

namespace kvorum::client {

namespace {

tl::unexpected<kvorum::Error> unusable_file(const std::string& file) {
  return fail("cannot use {}: {}", file, net::take_tls_error());
}

}  // namespace

Result<std::shared_ptr<SSL_CTX>> load_context(const TlsFiles& files, bool may_prompt) {
  constexpr unsigned char kHttp2[] = {2, 'h', '2'};
  ERR_clear_error();
  std::shared_ptr<SSL_CTX> context(SSL_CTX_new(TLS_client_method()), SSL_CTX_free);
  SSL_CTX* native = context.get();
  if (native == nullptr) return fail("cannot set up TLS: {}", net::take_tls_error());
  SSL_CTX_set_min_proto_version(native, TLS1_2_VERSION);
  SSL_CTX_set_verify(native, SSL_VERIFY_PEER, nullptr);
  if (files.offers_http2) SSL_CTX_set_alpn_protos(native, kHttp2, sizeof kHttp2);
  if (files.cert_file.empty()) return context;
  if (!may_prompt) SSL_CTX_set_default_passwd_cb(native, [](char*, int, int, void*) { return -1; });
  if (SSL_CTX_use_certificate_chain_file(native, files.cert_file.c_str()) != 1) {
    return unusable_file(files.cert_file);
  }
  if (SSL_CTX_use_PrivateKey_file(native, files.key_file.c_str(), SSL_FILETYPE_PEM) != 1 ||
      SSL_CTX_check_private_key(native) != 1) {
    return unusable_file(files.key_file);
  }
  return context;
}

Result<std::shared_ptr<X509_STORE>> load_authorities(const TlsFiles& files) {
  ERR_clear_error();
  std::shared_ptr<X509_STORE> store(X509_STORE_new(), X509_STORE_free);
  if (!store) return fail("cannot set up TLS: {}", net::take_tls_error());
  if (files.ca_file.empty()) {
    X509_STORE_set_default_paths(store.get());
  } else if (X509_STORE_load_file(store.get(), files.ca_file.c_str()) != 1) {
    return unusable_file(files.ca_file);
  }
  return store;
}

std::string file_of_authorities(const TlsFiles& files) {
  if (!files.ca_file.empty()) return files.ca_file;
  const char* chosen = std::getenv(X509_get_default_cert_file_env());
  return chosen != nullptr ? chosen : X509_get_default_cert_file();
}

}  // namespace kvorum::client

// The TLS files of a client, and what is loaded from them. Certificate and authorities are
// separate, so that each can be renewed alone. Both are immutable, and shared between threads.
#pragma once

#include <memory>
#include <string>

#include "base/result.h"

struct ssl_ctx_st;
struct x509_store_st;

namespace kvorum::client {

struct TlsFiles {
  bool in_use() const { return enabled || !ca_file.empty() || !cert_file.empty(); }

  bool enabled = false;  // implied by any file
  bool offers_http2 = false;
  std::string ca_file;  // if empty, the system's authorities are trusted
  std::string cert_file;
  std::string key_file;
};

// Both are null for plain connections.
struct Tls {
  std::shared_ptr<ssl_ctx_st> context;  // with the client's certificate, if it has one
  std::shared_ptr<x509_store_st> authorities;
};

// With `may_prompt`, the passphrase of a key is asked for on the terminal.
Result<std::shared_ptr<ssl_ctx_st>> load_context(const TlsFiles& files, bool may_prompt);
Result<std::shared_ptr<x509_store_st>> load_authorities(const TlsFiles& files);
// ca_file, or the system's.
std::string file_of_authorities(const TlsFiles& files);

}  // namespace kvorum::client

// ClientOptions: the flags with which every subcommand connects to a cluster.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "cli/flags.h"
#include "client/remote.h"

namespace kvorum::cli {

using client::Request;

// The password comes from `file`, which was given with `flag`, or else from `variable`.
client::CredentialSources password_sources(const char* flag, const std::string& file,
                                           const char* variable);

struct ClientOptions {
  // Adds --nodes, --user, --password-file, --db, --timeout and the TLS flags.
  void add_to(Flags& flags);
  // Checks the options and reads their files.
  Result<client::Remote> make_client() const;

  std::string nodes = "127.0.0.1:6379";
  std::string user;
  std::string password_file;  // if empty, the password comes from KVORUM_PASSWORD
  uint64_t db = 0;
  Millis timeout{2000};
  client::TlsFiles tls;
  // Shared by all clients of these options and of their copies. The first client opens them.
  std::shared_ptr<client::Credentials> credentials = std::make_shared<client::Credentials>();
};

}  // namespace kvorum::cli

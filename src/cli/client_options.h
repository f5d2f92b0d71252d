// ClientOptions: the flags with which every subcommand connects to a cluster.
#pragma once

#include <cstdint>
#include <string>

#include "cli/flags.h"
#include "client/remote.h"

namespace kvorum::cli {

using client::Request;

// The line with the password, verbatim: see meant_secret().
Result<std::string> read_password_file(std::string_view flag, const std::string& file);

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
};

}  // namespace kvorum::cli

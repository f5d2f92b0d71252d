// Options that are passwords. They can come from sources that other users of the machine can't see.
#pragma once

#include <string>
#include <vector>

#include "config/config.h"

namespace kvorum::config {

// Reads secrets from the environment: server.requirepass from KVORUM_SERVER_REQUIREPASS, or from
// the first line of the file named by KVORUM_SERVER_REQUIREPASS_FILE. Appends errors and warnings.
void read_secrets(Config& config, std::vector<std::string>& errors,
                  std::vector<std::string>& warnings);

// Remembers all bytes of the file, variable or flag that sets the secret at `path`.
void note_given_secret(Config& config, const std::string& path, const std::string& given,
                       std::vector<std::string>& warnings);

// What a client may send for the secret at `path`, whose value is `secret`.
std::vector<std::string> accepted_secrets(const Config& config, const std::string& path,
                                          const std::string& secret);

// Overwrites the secrets on the command line, which ps shows to every user.
void hide_secrets(int argc, char** argv);

}  // namespace kvorum::config

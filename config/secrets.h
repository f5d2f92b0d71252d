// Options that are passwords. They can come from sources that other users of the machine can't see.
#pragma once

#include <set>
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

// What a client may send in place of `secret`, the value of the option at `path`. A program that
// reads the same file or variable may or may not remove the line end.
std::set<std::string> other_forms_of_secret(const Config& config, const std::string& path,
                                            const std::string& secret);

// Overwrites the secrets on the command line, which ps shows to every user.
void hide_secrets(int argc, char** argv);

}  // namespace kvorum::config

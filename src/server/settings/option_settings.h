// Converts between a node's options and the cluster settings (command/settings/setting_table.h).
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "command/acl/shared_password.h"
#include "command/settings/settings_ledger.h"
#include "command/spec.h"
#include "config/runtime_settings.h"

namespace kvorum::server {

// Of each spelling that a client may send for the secret at `path`.
command::acl::PasswordHashes hashes_of_secret(const Config& config, const std::string& path,
                                              const std::string& secret);
command::acl::PasswordHashes hashes_of_requirepass(const Config& config);

// Every setting but the users, also those that were not given.
command::Settings settings_of(const Config& config);
// Those that the operator has given, even if with their defaults.
command::Settings given_settings(const Config& config, const command::acl::StoredUsers& users);
// The default user is left out while it has no rules of its own.
command::Settings given_users(const command::acl::StoredUsers& users);
command::UserSource user_source_of(const Config& config, bool has_file);
// Those that a CONFIG SET of `pairs` names, with their values in `changed`.
command::Settings named_settings(std::span<const RuntimeSettings::Pair> pairs,
                                 const Config& changed);
// Sets the options to these values, except for the password, whose text the cluster lacks.
void store_settings(const command::Settings& settings, Config& config);

// The setting's name; empty if the option is a node's own.
std::string_view setting_name_of(std::string_view option_name);
// Whether the command is a CONFIG SET of any setting, or of the one with this name.
bool sets_setting(const command::CommandSpec& spec, command::Args args, std::string_view name = {});

}  // namespace kvorum::server

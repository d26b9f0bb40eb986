#pragma once

#include <string>

#include "cli/settings/addresses.hpp"
#include "cli/settings/settings.hpp"
#include "config/setting.hpp"

// Makes the rows of config::settings() available as command-line flags, environment variables and
// keys of the configuration file.
namespace holdfast::cli {

// Adds all settings of a server. Their values are stored in `options`. If --join has URLs with a
// login, that login is stored in `members`. REQUIRES: `options` and `members` outlive `settings`.
void add_rows(Settings& settings, config::Options& options, ServerList& members);

// These describe a setting's values for the help and the docs. They return "" if not applicable.
std::string form_of(const config::Setting& row);  // "SIZE" or "voter|learner"
std::string default_of(const config::Setting& row, const config::Options& defaults);
std::string range_of(const config::Setting& row);  // "from 1mb to 1gb"

// The text of docs/settings.md.
std::string settings_page();

}  // namespace holdfast::cli

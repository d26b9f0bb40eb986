#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "cli/settings/values.hpp"

namespace CLI {
class App;
class Error;
class Option;
}  // namespace CLI

// Arguments that only the command line can give. They are read like the values of settings.
namespace holdfast::cli {

// These make `option` parse a whole number from `min` to `max`, or a path. They return `option`.
CLI::Option* as_number(CLI::Option* option, std::uint64_t min, std::uint64_t max);
CLI::Option* as_path(CLI::Option* option);

// Adds an option whose text goes to `read`, which may add remarks for the user or throw BadValue.
CLI::Option* add_value(CLI::App& command, const std::string& name, const std::string& help,
                       const std::function<void(const std::string&, Remarks&)>& read);

// Adds --timeout, which takes seconds or a time with a unit. Its default is the value of `seconds`.
void add_timeout(CLI::App& command, double& seconds, const std::string& help);

// Turns `help COMMAND…` into `COMMAND… --help`, and `version` into `--version`.
void translate_help(std::vector<std::string>& args);

// The message for a wrong command line. It quotes no argument that may be a password.
std::string explain_usage_error(const CLI::App* app, const CLI::Error& error);

}  // namespace holdfast::cli

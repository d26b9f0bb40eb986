#pragma once

#include <cstdint>
#include <filesystem>
#include <map>
#include <string>
#include <string_view>

#include "cli/settings/config_file.hpp"

namespace holdfast::cli {

// The sources of a setting's value, from lowest to highest precedence.
enum class Source : std::uint8_t { kDefault, kFile, kVariable, kFlag };

// The text that somebody has given for a setting.
struct Given {
  std::string text;
  Source source = Source::kDefault;
  std::string place = {};  // "--maxmemory", "HOLDFAST_MAXMEMORY" or "node.toml:3: maxmemory"
  FileEntry::Form form = FileEntry::Form::kText;
  std::filesystem::path file_folder = {};  // the configuration file's folder, for kFile
};

// "max-clients" has the variable HOLDFAST_MAX_CLIENTS.
std::string variable_of(std::string_view setting);

// Returns the values of the HOLDFAST_… environment variables, keyed by setting name. Omits empty
// variables, and those that Kubernetes and Docker set for a service named "holdfast…".
std::map<std::string, std::string> setting_variables();

}  // namespace holdfast::cli

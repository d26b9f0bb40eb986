#pragma once

#include <CLI/App.hpp>
#include <initializer_list>
#include <string>

#include "cli/settings/addresses.hpp"
#include "cli/settings/settings.hpp"
#include "config/options.hpp"

namespace holdfast::cli {

// The configuration file of a server, as a tool reads it: without variables, and only the settings
// that the tool needs, because its user may be unable to read the files that the others name.
// Errors are thrown as CLI::ValidationError.
class NodeFile {
 public:
  explicit NodeFile(const std::string& path);
  NodeFile(const NodeFile&) = delete;
  NodeFile& operator=(const NodeFile&) = delete;

  // The result has these settings and those of earlier calls, and the defaults of all others.
  const config::Options& read(std::initializer_list<const char*> names);

 private:
  CLI::App no_command_;
  config::Options options_;
  ServerList members_;
  Settings settings_{no_command_};
};

}  // namespace holdfast::cli

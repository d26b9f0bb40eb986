#pragma once

#include <CLI/App.hpp>
#include <initializer_list>
#include <string>

#include "cli/settings/addresses.hpp"
#include "cli/settings/settings.hpp"
#include "config/options.hpp"

namespace holdfast::cli {

// Reads a server's configuration file for a tool, ignoring environment variables. Only the
// requested settings are read, because other settings may name files that the tool's user can't
// open.
// Errors are thrown as CLI::ValidationError.
class NodeFile {
 public:
  explicit NodeFile(const std::string& path);
  NodeFile(const NodeFile&) = delete;
  NodeFile& operator=(const NodeFile&) = delete;

  // Reads the named settings. Settings that earlier calls have read keep their values in the
  // result, and all others have their defaults.
  const config::Options& read(std::initializer_list<const char*> names);

 private:
  CLI::App no_command_;
  config::Options options_;
  ServerList members_;
  Settings settings_{no_command_};
};

}  // namespace holdfast::cli

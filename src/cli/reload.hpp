#pragma once

#include <map>
#include <string>

#include "cli/settings/settings.hpp"
#include "server/server.hpp"

namespace holdfast::cli {

// Reads a server's configuration file again. Only settings whose text has changed are applied, so a
// SIGHUP from a program that rotates logs does not undo a CONFIG SET.
class Reload {
 public:
  // REQUIRES: `settings` have been read into `options`, and both outlive this object.
  Reload(Settings& settings, node::Options& options)
      : settings_(settings), options_(options), texts_(settings.texts()) {}

  // Applies all settings that can change, or none if the file has an error. Logs what it has done.
  void run(const server::ChangeOptions& change);

 private:
  void reload(const server::ChangeOptions& change);

  Settings& settings_;
  node::Options& options_;
  std::map<std::string, std::string> texts_;  // of the settings that are in force
};

}  // namespace holdfast::cli

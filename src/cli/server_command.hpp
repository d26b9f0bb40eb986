#pragma once

#include <vector>

#include "cli/reload.hpp"
#include "cli/settings/addresses.hpp"
#include "cli/settings/settings.hpp"
#include "node/options.hpp"

namespace holdfast::cli {

// The settings of `holdfast server`.
class ServerSettings {
 public:
  // Adds them to `command` as its options.
  explicit ServerSettings(CLI::App& command);
  ServerSettings(const ServerSettings&) = delete;
  ServerSettings& operator=(const ServerSettings&) = delete;

  // Reads them from all sources, and checks that they fit together. Throws CLI::ValidationError.
  // REQUIRES: the command line is parsed.
  const node::Options& read();
  const std::vector<Settings::Note>& notes() const { return settings_.notes(); }
  // REQUIRES: read() has returned, and this object outlives the result.
  Reload reload() { return {settings_, options_}; }

 private:
  node::Options options_;
  ServerList members_;  // of --join
  Settings settings_;
};

}  // namespace holdfast::cli

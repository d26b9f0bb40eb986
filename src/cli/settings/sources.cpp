#include "cli/settings/sources.hpp"

#include <absl/strings/ascii.h>
#include <unistd.h>

#include <algorithm>

#include "cli/settings/values.hpp"
#include "kv/core/text.hpp"

namespace holdfast::cli {

namespace {

constexpr std::string_view kVariablePrefix = "HOLDFAST_";

// Whether a variable was set by Kubernetes or Docker rather than by the user. For a service X, both
// set X_PORT=tcp://10.0.0.1:6379, and Docker also sets X_NAME=/app/x. A service named
// "holdfast-cluster" thus yields HOLDFAST_CLUSTER_NAME, which looks like one of our settings.
bool describes_a_service(std::string_view name, std::string_view value) {
  if (name.ends_with("_PORT")) return value.starts_with("tcp://") || value.starts_with("udp://");
  return name.ends_with("_NAME") && value.starts_with('/') && value.rfind('/') != 0;
}

}  // namespace

std::string variable_of(std::string_view setting) {
  std::string name = std::string(kVariablePrefix) + absl::AsciiStrToUpper(std::string(setting));
  std::ranges::replace(name, '-', '_');
  return name;
}

std::map<std::string, std::string> setting_variables() {
  std::map<std::string, std::string> variables;
  for (char** next = environ; *next != nullptr; ++next) {
    const std::string_view entry = *next;
    const std::size_t equals = entry.find('=');
    if (!entry.starts_with(kVariablePrefix) || equals == std::string_view::npos) continue;
    const std::string_view name = entry.substr(0, equals);
    const std::string_view value = entry.substr(equals + 1);
    std::string setting = kv::lower_case(name.substr(kVariablePrefix.size()));
    std::ranges::replace(setting, '_', '-');
    if (value.empty() || variable_of(setting) != name || describes_a_service(name, value)) continue;
    variables.emplace(setting, value);
  }
  return variables;
}

}  // namespace holdfast::cli

#include "health/busy.hpp"

#include <fmt/format.h>

#include "health/text.hpp"

namespace holdfast::health {

std::string Busy::text() const {
  const std::string request = !script.empty()         ? script_text(script, user)
                              : command == "exec"     ? "a transaction"
                              : command == "internal" ? "work of its own"
                                                      : fmt::format("the command '{}'", command);
  return fmt::format("has been busy for {}, now with {} {}", time_text(ms), request,
                     entry == 0 ? "as a read" : fmt::format("in log entry {}", entry));
}

Problem busy_problem(NodeId node, const std::string& address, const std::string& busy) {
  const std::string name = node ? fmt::format("Node {}", node.value()) : "The node at " + address;
  return {
      "busy", Problem::Severity::kCritical, node,
      fmt::format("{} {}. Its clients wait.", name, busy),
      "Wait, and stop the clients that send this request. A restart does not help with a log "
      "entry, because the node executes it again. See \"An endless script\" in docs/scripts.md."};
}

std::string script_text(std::string_view script, std::string_view user) {
  // A name with a space is the placeholder "any script" or "any user", which is not quoted.
  const auto named = [](const char* kind, std::string_view name) {
    return name.contains(' ') ? as_text(name) : fmt::format("the {} '{}'", kind, as_text(name));
  };
  return named("script", script) + (user.empty() ? "" : " of " + named("user", user));
}

}  // namespace holdfast::health

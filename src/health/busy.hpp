#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "health/checks.hpp"

// Messages about long requests that keep a node from serving its clients. The log, the health
// checks and `holdfast doctor` share them.
namespace holdfast::health {

// If a new connection begins with `PING holdfast-busy`, a busy node replies at once with a BUSY
// error that contains Busy::text(). A node that is not busy treats it as an ordinary PING.
inline constexpr std::string_view kBusyQuestion = "holdfast-busy";

// Describes a node that has spent nearly all of the last `ms` milliseconds on long requests. The
// other fields describe the latest of these requests.
struct Busy {
  std::uint64_t ms = 0;
  std::uint64_t entry = 0;  // the log index; zero for a read outside the log
  std::string command = {};
  std::string script = {};  // empty if none is running
  std::string user = {};    // the user who runs the script; empty if it must not be shown

  // For example "has been busy for 3 s, now with the command 'sort' in log entry 7".
  std::string text() const;
};
// A thread-safe callback that returns nullopt unless the node is busy.
using AskBusy = std::function<std::optional<Busy>()>;

// Describes a busy node. `busy` is a Busy::text(). If `node` is zero, the text shows `address`.
Problem busy_problem(NodeId node, const std::string& address, const std::string& busy);

// Returns e.g. "the script 'work' of the user 'shop'". The arguments may also be the placeholders
// "any script" and "any user".
std::string script_text(std::string_view script, std::string_view user);

}  // namespace holdfast::health

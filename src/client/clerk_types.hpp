#pragma once

#include <chrono>
#include <cstdint>
#include <expected>
#include <string>

#include "base/time.hpp"
#include "client/access.hpp"
#include "resp/value.hpp"

namespace holdfast::client {

struct ClerkOptions {
  Duration deadline = std::chrono::seconds(30);    // for one call, including all attempts
  Duration try_timeout = std::chrono::seconds(2);  // for one attempt; then the next node is tried
  // After each round over all nodes the clerk pauses. The pause starts at the minimum and doubles
  // up to the maximum.
  Duration pause_min = std::chrono::milliseconds(5);
  Duration pause_max = std::chrono::milliseconds(500);
  Access access = {};
  // Random seed for the pauses and for the first node to try. Clerk replaces 0 by a random seed.
  std::uint64_t seed = 0;
  // A clerk keeps to the cluster that answers first. If no node of it is left at the endpoints, it
  // accepts another one there, such as a cluster that was restored from a backup.
  bool follows_restore = true;
  std::uint32_t database = 0;  // in which all commands are executed
};

struct ClerkError {
  enum class Kind : std::uint8_t {
    kUnknown,         // no reply before the deadline; the write was executed once or not at all
    kNotExecuted,     // no reply before the deadline, and the command changed nothing
    kSessionExpired,  // the session expired after a reply was lost; the outcome is unknown
    kRefused,         // the cluster replied with an error, and nothing was changed
    kProtocol,        // a server sent an invalid or unexpected reply
  };

  Kind kind = Kind::kUnknown;
  std::string text;
};

using ClerkResult = std::expected<resp::Value, ClerkError>;

}  // namespace holdfast::client

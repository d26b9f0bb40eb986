#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "base/version.hpp"
#include "config/options.hpp"

namespace holdfast::frontend {

using config::kNodeIdMax;

// The settings that all connections of a port share: a copy of the node's options, which the node
// keeps current, and the limits that follow from them or are fixed.
struct Settings : config::Options {
  // The default is a port that lets everybody in.
  Settings() { protected_mode = false; }
  explicit Settings(const Options& options) : Options(options) {}

  NodeId node = id;
  std::string version = version_number();  // clients that ask for that of Redis get kRedisVersion
  int wrong_passwords_max = 10;            // then the connection is closed
  // A silent connection is closed after this time if the client has not authenticated.
  Duration login_time_max = std::chrono::minutes(1);

  // A command above one of these limits gets an error reply, and the connection stays open.
  std::size_t command_bytes_max = argument_bytes_max();
  std::size_t transaction_bytes_max = 256 << 20;  // the same for all commands of a transaction

  // At these limits, a connection reads nothing until earlier requests are answered. A single
  // request is always accepted. The bytes count pending requests and unsent replies.
  std::size_t pending_requests_max = 1024;
  std::size_t pending_bytes_max = value_bytes_max;

  // When a client has not received so many bytes of replies yet, the connection executes no further
  // requests. See also config::OutputLimit.
  std::size_t output_bytes_pause = 1 << 20;
  // A client that sent MONITOR gets lines without further requests. Above this limit, it is
  // disconnected.
  std::size_t monitor_bytes_max = 8 << 20;
};

}  // namespace holdfast::frontend

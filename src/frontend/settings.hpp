#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "base/version.hpp"

namespace holdfast::frontend {

inline constexpr std::int64_t kNodeIdMax = 65'535;

// The settings that all connections of a node share.
struct Settings {
  NodeId node;
  std::string version = version_number();  // clients that ask for that of Redis get kRedisVersion
  std::string password;                    // empty: clients need not authenticate
  int wrong_passwords_max = 10;            // then the connection is closed
  // If clients need not authenticate, only those of this machine may connect, as in Redis.
  bool protected_mode = false;
  // A silent connection is closed after this time: before the client has authenticated, and
  // afterwards. Zero: never.
  Duration login_time_max = std::chrono::minutes(1);
  Duration idle_time_max{};
  bool is_standalone = false;    // INFO, HELLO and CLUSTER answer as a single Redis does
  bool announces_moves = false;  // a MOVING message may name another node
  bool has_replica_port = false;
  std::string sentinel_name = "mymaster";
  Duration down_after{};  // a node that is silent for this long counts as down
  bool enable_debug = false;
  bool has_config_file = false;
  std::uint32_t databases = 16;  // clients can select numbers below this; up to kv::kDatabasesMax

  // A command above one of these limits gets an error reply, and the connection stays open.
  std::size_t key_bytes_max = 64 << 10;
  std::size_t value_bytes_max = 64 << 20;
  std::size_t command_bytes_max = 96 << 20;  // all arguments of one command, and their overhead
  std::size_t transaction_bytes_max = 256 << 20;  // the same for all commands of a transaction

  // At these limits, a connection reads nothing until earlier requests are answered. A single
  // request is always accepted. The bytes count pending requests and unsent replies.
  std::size_t pending_requests_max = 1024;
  std::size_t pending_bytes_max = 64 << 20;

  // When a client has not received so many bytes of replies yet, the connection executes no further
  // requests. See also OutputLimit.
  std::size_t output_bytes_pause = 1 << 20;
  // A client that sent MONITOR gets lines without further requests. Above this limit, it is
  // disconnected.
  std::size_t monitor_bytes_max = 8 << 20;
};

// The version of Redis that Holdfast is compatible with. Clients choose their features by it.
inline constexpr const char* kRedisVersion = "7.2.4";

}  // namespace holdfast::frontend

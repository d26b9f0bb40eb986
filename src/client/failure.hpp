#pragma once

#include <cstdint>
#include <stdexcept>
#include <string>
#include <utility>

#include "base/address.hpp"
#include "resp/errors.hpp"

namespace holdfast::client {

// The exception that aborts an operation of Link, Cluster or a tool. Its text is for the user.
// Clerk never throws it.
struct Failure : std::runtime_error {
  // These are the exit codes of the tools.
  enum class Kind : std::uint8_t {
    kFailed = 1,
    kUsage = 2,    // the command line is wrong
    kDamaged = 3,  // a file is truncated or damaged
    kUnknown = 4,  // the operation may or may not have taken effect
  };

  explicit Failure(const std::string& text, Kind failure_kind = Kind::kFailed)
      : runtime_error(text), kind(failure_kind) {}
  Failure(const std::string& text, std::string error_reply)
      : runtime_error(text), reply(std::move(error_reply)) {}

  const resp::ErrorRow& error() const { return resp::classify_error(reply); }
  // Whether the cause is an error reply that a retry would get again.
  bool is_refusal() const { return !reply.empty() && !error().is_passing(); }
  // Returns the cause without the server's address, for a message that already names the server.
  std::string cause_at(const Address& server) const {
    const std::string name = server.to_string() + ": ";
    const std::string text = what();
    return !reply.empty() ? reply : text.substr(text.starts_with(name) ? name.size() : 0);
  }

  Kind kind = Kind::kFailed;
  std::string reply;  // the error with which a server has replied, if that is the cause
};

// A server can't be reached, or can't serve at the moment. Trying again may help.
struct LinkLost : Failure {
  using Failure::Failure;
  bool is_silence = false;  // the server did not answer in time
};

// Thrown if the server is part of a store with several shards, and the caller has not allowed that
// with Cluster::accept_shards().
struct HasShards : Failure {
  using Failure::Failure;
};

// A node runs a release before 0.7.0, or the cluster still has the rules of such a release.
struct TooOld : Failure {
  using Failure::Failure;
};

// The task was cancelled, by the user or by the code that started it.
struct Interrupted : Failure {
  Interrupted() : Failure("it was interrupted") {}
};

}  // namespace holdfast::client

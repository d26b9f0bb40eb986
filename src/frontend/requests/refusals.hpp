#pragma once

#include <string>

#include "frontend/core/local_command.hpp"
#include "frontend/requests/verdict.hpp"

namespace holdfast::frontend {

struct ConnectionContext;

// Lets a gate answer a command with an error, without access to the rest of the connection. Gates
// are the checks that each command must pass; see docs/internals/gates.md.
class Refusals {
 public:
  explicit Refusals(ConnectionContext& context) : c_(context) {}

  // Replies with the error, and counts the command as rejected.
  Verdict reject(const kv::Command& row, kv::Reply error);
  // Replies with the error, and closes the connection.
  Verdict close(const std::string& error);
  // These two reject a call that is malformed or not permitted. Otherwise they return
  // Verdict::pass().
  Verdict check_local(const ClientCall& call);
  Verdict check_exec_in_once(const ClientCall& call);

 private:
  ConnectionContext& c_;
};

}  // namespace holdfast::frontend

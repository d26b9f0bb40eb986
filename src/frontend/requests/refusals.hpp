#pragma once

#include <string>
#include <utility>

#include "frontend/requests/connection_context.hpp"

namespace holdfast::frontend {

// Lets a gate answer a command with an error, without access to the rest of the connection. Gates
// are the checks that each command must pass; see docs/internals/gates.md.
class Refusals {
 public:
  explicit Refusals(ConnectionContext& context) : c_(context) {}

  // Replies with the error, and counts the command as rejected.
  Verdict reject(const kv::Command& row, kv::Reply error) {
    c_.note_command(row);
    return c_.reject(row.name, std::move(error));
  }
  // Replies with the error, and closes the connection.
  Verdict close(const std::string& error) {
    c_.fail(error);
    return Verdict::done();
  }

 private:
  ConnectionContext& c_;
};

}  // namespace holdfast::frontend

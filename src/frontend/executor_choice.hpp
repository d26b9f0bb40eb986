#pragma once

#include "frontend/requests/blocked_command.hpp"

namespace holdfast::frontend {

// Gives the connection the Executor that its store needs now, as soon as its requests allow that.
// REQUIRES: no function of the present one is running.
void choose_executor(ConnectionContext& c, BlockedCommand& blocked);

}  // namespace holdfast::frontend

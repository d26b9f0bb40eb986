#pragma once

#include <functional>

#include "node/core/exit.hpp"
#include "node/core/options.hpp"

namespace holdfast::server {

// Changes a running server's options by a function, which is called later on the node's thread.
using ChangeOptions = std::function<void(config::Change)>;
// Is called for each SIGHUP, on a thread of its own; see HangupThread::block_signal().
using ReloadSettings = std::function<void(const ChangeOptions&)>;

// Runs a server: opens the data folder, recovers the state, and serves until SIGTERM or SIGINT. If
// it ends for another reason, the log says why. REQUIRES: node::check() accepts the options.
node::Exit run_server(node::Options options, const ReloadSettings& reload);

}  // namespace holdfast::server

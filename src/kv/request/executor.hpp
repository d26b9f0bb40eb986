#pragma once

#include <absl/functional/function_ref.h>

#include "kv/request/script_calls.hpp"

namespace holdfast::kv {

// Runs the interpreter on a script or function, with its keys and arguments.
using RunScript = absl::FunctionRef<script::Outcome(const script::Limits&, script::Commands&,
                                                    script::ReplySink&)>;

// Executes requests and limits their work. The state machine chooses an executor for each request,
// by the rules in force. Those for older rules are in kv/compat.
struct Executor {
  Reply (*write)(const Command& command, Execution& execution, Args args);
  Reply (*read)(const Command& command, const Reading& reading, Args args);
  // `execution` is null if the script is executed as a read.
  Reply (*run_script)(const Reading& reading, Execution* execution, ScriptCalls::Rights rights,
                      RunScript run);
};

// The current executor. A request that reaches a limit is undone and refused.
extern const Executor kExecutorWithUndo;

}  // namespace holdfast::kv

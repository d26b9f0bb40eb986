#pragma once

#include "kv/request/executor.hpp"

// The code in kv/compat executes requests as earlier releases did. It is needed to replay old logs
// and archives. No new features are added here.
namespace holdfast::kv {

// Returns the executor for this version of the rules. `is_of_first_release` says whether Holdfast's
// first release wrote the request's log entry; see first_release.hpp.
const Executor& executor_for(std::uint32_t rules, bool is_of_first_release = false);

}  // namespace holdfast::kv

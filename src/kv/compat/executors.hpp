#pragma once

#include "kv/request/executor.hpp"

// This room executes requests as earlier releases did, for their logs and for clusters that still
// have such a member. Nothing new is added here.
namespace holdfast::kv {

// `is_of_first_release` describes the log entry that has the request; see first_release.hpp.
const Executor& executor_for(std::uint32_t rules, bool is_of_first_release = false);

}  // namespace holdfast::kv

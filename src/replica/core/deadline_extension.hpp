#pragma once

#include <algorithm>

#include "base/time.hpp"

namespace holdfast::replica {

// Postpones the deadlines of requests that wait behind a long command, until some time after that
// command ends. The requests thus get their replies even if the command takes longer than
// Config::request_timeout.
struct DeadlineExtension {
  Instant until;    // deadlines are postponed to this time
  Duration most{};  // the maximum by which a deadline is postponed

  // Returns the postponed deadline. A later `deadline` never gives an earlier result.
  Instant end_of(Instant deadline) const {
    return deadline >= until ? deadline : std::min(until, deadline + most);
  }
};

}  // namespace holdfast::replica

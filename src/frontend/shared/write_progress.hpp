#pragma once

#include <cstdint>

namespace holdfast::frontend {

// The node's writes are numbered from 1 in the order of their submission.
struct WriteProgress {
  std::uint64_t submitted = 0;
  std::uint64_t finished = 0;  // all writes up to this one are applied, or have failed
  // Nobody waits while this is set, because writes fail anyway when there is no leader.
  bool is_cut_off = false;
};

}  // namespace holdfast::frontend

#pragma once

#include <string_view>

#include "kv/request/request.hpp"

// Executes log entries that the first release, commit 4d25288, has written.
//
// After an upgrade, one node may have such an entry in its snapshot while another node replays it.
// Both must get the same state, including the replies that sessions have recorded.
//
// The version of the rules does not identify these entries: the second release also logged under
// version 1, but behaved slightly differently. So entries of the first release are marked when
// their log is converted to the newer format, and this file implements the differences.
namespace holdfast::kv {

inline bool is_of_first_release(std::string_view payload) {
  return payload.starts_with(static_cast<char>(kEntryOfFirstRelease));
}

// Executes a write command as the first release did. It serves as Executor::write for such entries.
Reply execute_as_first_release(const Command& command, Execution& execution, Args args);

}  // namespace holdfast::kv

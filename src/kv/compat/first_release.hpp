#pragma once

#include <string_view>

#include "kv/request/request.hpp"

// Executes log entries that the first release, commit 4d25288, has written.
//
// After an upgrade, one node has such an entry in its snapshot while another one executes it again,
// and both must get the same state, including the replies that sessions have recorded. Version 1 of
// the rules is nearly what the first release did. But the next release has changed a few things
// without new rules, and may have logged entries under version 1 itself. So the entries of the
// first release are marked when their log is converted, and the differences are here.
namespace holdfast::kv {

inline bool is_of_first_release(std::string_view payload) {
  return payload.starts_with(static_cast<char>(kEntryOfFirstRelease));
}

// The Executor::write for a marked entry.
Reply execute_as_first_release(const Command& command, Execution& execution, Args args);

}  // namespace holdfast::kv

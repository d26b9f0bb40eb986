#pragma once

#include <string>

#include "base/time_shift.hpp"
#include "kv/store/snapshot_chunk.hpp"

// Translates the times of a key from one clock to another. Besides the key's expiry, these are its
// inner times: the expiries of a hash's fields, and the times in a stream's consumer groups. The
// ids of a stream are names, so they stay.
namespace holdfast::kv {

bool has_inner_times(const Content& content);
// REQUIRES: the entry is in no keyspace, and is not cold.
void shift_inner_times(const EntryHandle& entry, TimeShift shift);
// The value of the result may point into `buffer`. A malformed value stays malformed.
Pair shifted_pair(Pair pair, TimeShift shift, std::string& buffer);

}  // namespace holdfast::kv

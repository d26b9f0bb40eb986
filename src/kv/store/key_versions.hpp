#pragma once

#include <cstdint>
#include <string_view>

#include "kv/store/keyspace.hpp"

namespace holdfast::kv {

// The version of a key for WATCH. It changes whenever the key is changed, deleted or expires, and
// never takes an earlier value again. The version of a missing key may also change when another
// key of its slot is deleted.
std::uint64_t version_of(const Keyspace& keyspace, std::string_view key);

// With feature::kWatchOfMissingKeys, WATCH takes this version instead. For a missing key, it
// tells the present revision.
std::uint64_t exact_version_of(const Keyspace& keyspace, std::string_view key);

// Whether a key may have changed since it had a version of either kind. If it has been missing
// all the time, this is true only after Keyspace::change_all() or beyond the limits of RemovedKeys.
// Adds to `work`.
bool may_have_changed(const Keyspace& keyspace, std::string_view key, std::uint64_t version,
                      std::uint64_t& work);

}  // namespace holdfast::kv

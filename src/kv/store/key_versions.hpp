#pragma once

#include <cstdint>
#include <string_view>

#include "kv/store/keyspace.hpp"

namespace holdfast::kv {

// The version of a key for WATCH. It changes whenever the key is changed, deleted or expires, and
// never takes an earlier value again. The version of a missing key may also change when another
// key of its slot is deleted.
std::uint64_t version_of(const Keyspace& keyspace, std::string_view key);

// WATCH uses this instead of version_of() from feature::kWatchOfMissingKeys on. For a missing key,
// the version encodes the keyspace's current revision.
std::uint64_t exact_version_of(const Keyspace& keyspace, std::string_view key);

// Whether a key may have changed since version_of() or exact_version_of() returned `version`. For a
// key that was missing all along, this is true only after Keyspace::change_all(), or if RemovedKeys
// has overflowed. Adds the cost of the check to `work`.
bool may_have_changed(const Keyspace& keyspace, std::string_view key, std::uint64_t version,
                      std::uint64_t& work);

}  // namespace holdfast::kv

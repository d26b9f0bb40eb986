#pragma once

#include <cstdint>
#include <string_view>

#include "kv/store/keyspace.hpp"

namespace holdfast::kv {

// The version of a key for WATCH. It changes whenever the key is changed, deleted or expires, and
// never takes an earlier value again. The version of a missing key may also change when another
// key of its slot is deleted.
std::uint64_t version_of(const Keyspace& keyspace, std::string_view key);

// Like version_of(), but the version of a missing key encodes the keyspace's current revision.
// may_have_changed() can then check whether the key has existed since that revision, and ignore
// deletions of other keys. WATCH uses this function once feature::kWatchOfMissingKeys is enabled.
std::uint64_t exact_version_of(const Keyspace& keyspace, std::string_view key);

// Whether a key may have changed since version_of() or exact_version_of() returned `version`. Adds
// the cost of the check to `work`.
//
// The result can be true for a key that was missing all along: after a restore, after
// Keyspace::change_all(), or if more keys were removed than RemovedKeys remembers.
bool may_have_changed(const Keyspace& keyspace, std::string_view key, std::uint64_t version,
                      std::uint64_t& work);

}  // namespace holdfast::kv

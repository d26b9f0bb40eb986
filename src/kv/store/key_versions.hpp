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
// the version encodes the keyspace's current revision, so that may_have_changed() can check whether
// the key was created after that point.
std::uint64_t exact_version_of(const Keyspace& keyspace, std::string_view key);

// Whether a key may have changed since version_of() or exact_version_of() returned `version`. A key
// that was missing all along gives a false positive in only two cases: after
// Keyspace::change_all(), or if more keys were removed than RemovedKeys remembers. Adds the cost of
// the check to `work`.
bool may_have_changed(const Keyspace& keyspace, std::string_view key, std::uint64_t version,
                      std::uint64_t& work);

}  // namespace holdfast::kv

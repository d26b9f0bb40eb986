#include "kv/store/key_versions.hpp"

#include <algorithm>

namespace holdfast::kv {

// The version of an existing key is even, that of a missing one odd. An expired key counts as
// missing, whether or not it has been removed.
std::uint64_t version_of(const Keyspace& keyspace, std::string_view key) {
  const std::uint16_t slot = key_slot(key);
  const std::uint64_t removal =
      std::max(keyspace.numbering().last_removal(slot), keyspace.revisions().all_changed);
  const Entry* entry = keyspace.tables().find(slot, key);
  if (entry == nullptr) return removal * 2 + 1;
  return has_expired(*entry, keyspace.expired_until_ms())
             ? std::max(removal, entry->revision()) * 2 + 1
             : keyspace.revision_of(*entry) * 2;
}

std::uint64_t exact_version_of(const Keyspace& keyspace, std::string_view key) {
  return keyspace.find(key) == nullptr ? keyspace.revision() * 2 + 1 : version_of(keyspace, key);
}

// An even version means that the key exists, and then comparing the versions is enough. If the key
// was missing at WATCH and is missing now, it may have been created and removed in between. So this
// looks for an expired or removed key of that name with a revision above `watched_at`.
bool may_have_changed(const Keyspace& keyspace, std::string_view key, std::uint64_t version,
                      std::uint64_t& work) {
  const std::uint64_t present = version_of(keyspace, key);
  if (version % 2 == 0 || present % 2 == 0) return present != version;
  const std::uint64_t watched_at = version / 2;
  if (watched_at > keyspace.revision()) return true;  // the version is from before a restore
  if (present <= version) return false;               // nothing was removed from the slot
  const Entry* expired = keyspace.tables().find(key_slot(key), key);
  if (expired != nullptr && expired->revision() > watched_at) return true;
  work += keyspace.revisions().removed_keys.size();
  return keyspace.revisions().all_changed > watched_at ||
         keyspace.revisions().removed_keys.may_have(key, watched_at);
}

}  // namespace holdfast::kv

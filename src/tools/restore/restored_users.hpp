#pragma once

#include <cstddef>

#include "tools/restore/restore.hpp"
#include "tools/restore/restore_target.hpp"

// The users in a restore into a running store; see docs/internals/restore.md. The functions may
// throw Failure.
namespace holdfast::tools {

// Applies --skip-user and --take-user. Afterwards, the catalog points into `options`.
void choose_users(Environment& environment, const RestoreOptions& options,
                  kv::RestoredCatalog& catalog);

// Call this before the store is closed. If the store is too old to screen the backup's users
// itself, this does it, and returns the result.
kv::UserRefusals prepare_users(kv::RestoredCatalog& catalog, RestoreTarget& home);

// Reads the reply to IMPORT COMMIT.
kv::UserRefusals refusals_in(const resp::Value& reply);

// Says what has become of the backup's `users`, and returns how many of them were restored.
std::size_t report_users(Environment& environment, std::size_t users,
                         const kv::UserRefusals& refusals);

}  // namespace holdfast::tools

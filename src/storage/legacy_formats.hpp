#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "raft/types.hpp"
#include "storage/identity_file.hpp"
#include "storage/snapshot/legacy_header.hpp"

// The formats of the first release, commit 4d25288. docs/internals/log-format.md and
// docs/internals/snapshot-format.md say how they differ from today's. Each decoder returns today's
// types, or nothing if its input is malformed.
namespace holdfast::storage::legacy {

inline constexpr std::uint64_t kOldFolderVersion = 2;
inline constexpr std::uint32_t kOldLogVersion = 3;

// Decodes an identity file of the first release. `fields` are the lines between the file's version
// and its checksum.
std::optional<IdentityFile> decode_old_identity(std::string_view fields);

// Converts a log entry of the first release to the current format. `folder` is the identity file of
// its data folder. The entry keeps its term and its effect on the state machine.
std::optional<raft::Entry> convert_entry(Index index, raft::Entry entry,
                                         const IdentityFile& folder);

}  // namespace holdfast::storage::legacy

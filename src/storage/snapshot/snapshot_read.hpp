#pragma once

#include <expected>
#include <functional>
#include <string>
#include <string_view>

#include "storage/disk/storage_error.hpp"
#include "storage/snapshot/snapshot_file.hpp"

namespace holdfast::storage {

// The error for a file that is not damaged, but does not contain a complete state.
StorageError incomplete_state(const std::string& path);

// Receives one chunk of the state. Returns false if it is invalid, which ends the reading.
using ChunkVisitor = std::function<bool(std::string_view chunk)>;

// Reads and verifies a whole snapshot or backup, with a few megabytes or one block in memory at a
// time. `visit` runs on the calling thread. If the function returns an error, the caller must
// discard what `visit` has received, because the end of the file may be missing.
[[nodiscard]] std::expected<SnapshotHeader, StorageError> read_snapshot(Disk& disk,
                                                                        const std::string& path,
                                                                        const ChunkVisitor& visit);

// The same for a file that is open. Errors call it `path`.
[[nodiscard]] std::expected<SnapshotHeader, StorageError> read_snapshot(File& file,
                                                                        const std::string& path,
                                                                        const ChunkVisitor& visit);

// Reads and verifies the block at `offset`. Returns its chunk, and sets `offset` to the next block.
// The chunk is empty if the block is the footer.
[[nodiscard]] std::expected<std::string, StorageError> read_snapshot_block(
    File& file, const std::string& path, const DecodedSnapshotHeader& header,
    std::uint64_t& offset);

// Reads only the header.
[[nodiscard]] std::expected<DecodedSnapshotHeader, StorageError> read_snapshot_header(
    File& file, const std::string& path);

}  // namespace holdfast::storage

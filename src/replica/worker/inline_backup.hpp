#pragma once

#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "kv/machine/inline_chunk.hpp"
#include "storage/snapshot/snapshot_store.hpp"

namespace holdfast::replica {

// Presents a snapshot with stubs as a backup, which has all values. The backup is never stored:
// each part is made when it is read. Its blocks are not compressed, so that its size and the place
// of each block are known without reading a cold value.
class InlineBackup {
 public:
  // Reads the whole snapshot once. Errors are texts for the operator.
  static std::expected<InlineBackup, std::string> open(storage::Disk& disk,
                                                       const storage::Snapshot& snapshot);

  std::uint64_t size() const { return footer_offset_ + storage::kFooterBytes; }
  // Returns `size` bytes of the backup, or fewer at its end.
  // REQUIRES: `cold` still has the files that the snapshot lists.
  std::expected<std::string, std::string> read(std::uint64_t offset, std::size_t size,
                                               kv::ColdStorage& cold);

 private:
  struct Block {
    std::uint64_t offset;         // in the backup
    std::uint64_t source_offset;  // of the snapshot's block from which it is made
    std::size_t part;             // see kv::InlineChunk
  };

  InlineBackup(std::unique_ptr<storage::File> file, std::string path,
               storage::DecodedSnapshotHeader header);
  std::expected<void, std::string> plan();
  std::expected<void, std::string> load_source(std::uint64_t& offset);
  // Makes piece_ the header, the block or the footer that has the byte at `offset`.
  std::expected<void, std::string> load_piece(std::uint64_t offset, kv::ColdStorage& cold);
  std::expected<void, std::string> load_block(std::size_t index, kv::ColdStorage& cold);

  std::unique_ptr<storage::File> file_;
  std::string path_;
  storage::DecodedSnapshotHeader header_;
  storage::SnapshotEncoder encoder_;
  std::vector<Block> blocks_;
  std::size_t counted_blocks_ = 0;  // the footer needs the checksums of all blocks
  std::uint64_t footer_offset_;
  // These are the snapshot's chunk and the backup's piece that were used last.
  std::optional<kv::InlineChunk> source_;
  std::uint64_t source_offset_ = 0;
  std::string piece_;
  std::uint64_t piece_offset_ = 0;
};

}  // namespace holdfast::replica

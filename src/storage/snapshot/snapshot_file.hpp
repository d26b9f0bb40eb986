#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>

#include "raft/types.hpp"
#include "storage/disk/storage_error.hpp"
#include "storage/snapshot/compression.hpp"

// The format of a snapshot file. docs/internals/snapshot-format.md describes it and has an example.
//
//   file:    header, blocks, footer
//   block:   head (32 bytes), a compressed chunk of the state
//   footer:  head (32 bytes), the number of blocks, the size of the state, a checksum of all blocks
//
// The checksums of a block are seeded with that of the header and with the offset, so that a block
// is invalid at any other place and in any other file.
namespace holdfast::storage {

inline constexpr std::uint32_t kSnapshotVersion = 3;
inline constexpr std::uint64_t kSnapshotHeaderBytesMax = 64 << 10;
inline constexpr std::uint64_t kBlockHeadBytes = 32;
inline constexpr std::uint64_t kFooterBytes = kBlockHeadBytes + 24;
// The largest chunk of the state: the longest value, its key, and what is encoded with them.
inline constexpr std::uint64_t kChunkBytesMax = std::uint64_t{2} << 30;

struct SnapshotHeader {
  std::uint64_t number = 0;  // random; tells two snapshots of the same position apart
  raft::SnapshotMeta meta = {};

  bool operator==(const SnapshotHeader&) const = default;
};

struct DecodedSnapshotHeader {
  SnapshotHeader header;
  std::uint64_t bytes = 0;  // the size of the header: the first block begins here
  std::uint64_t seed = 0;   // of the blocks' checksums; a block at `offset` uses seed + offset
};

// `file` has the first kSnapshotHeaderBytesMax bytes of the file, or the whole file if it is
// shorter. It may have the format of the first release.
std::expected<DecodedSnapshotHeader, HeaderFlaw> decode_snapshot_header(std::string_view file);

// Encodes a snapshot file: its header, then a block for each chunk of the state, then the footer.
class SnapshotEncoder {
 public:
  explicit SnapshotEncoder(const SnapshotHeader& header);

  const std::string& header() const { return header_; }
  // REQUIRES: `chunk` is not empty, and has at most kChunkBytesMax bytes.
  std::string block(std::string_view chunk);
  // Like block(), but returns an error for a longer chunk. A session is never split into several
  // chunks, and a high `max-reply-bytes` lets its recorded replies exceed the limit.
  IoResult<std::string> try_block(std::string_view chunk);
  std::string footer() const;
  // The position in the file at which the next block must be written; its checksum depends on it.
  std::uint64_t offset() const { return offset_; }

  // A file whose blocks are not compressed can be made in any order. uncompressed_block() returns
  // the block for that offset. Before footer(), count_block() must get the first kBlockHeadBytes of
  // each block, in their order.
  static std::uint64_t uncompressed_block_bytes(std::size_t chunk_bytes) {
    return kBlockHeadBytes + uncompressed_frame_bytes(chunk_bytes);
  }
  std::string uncompressed_block(std::string_view chunk, std::uint64_t offset) const;
  void count_block(std::string_view head);

 private:
  void put_head(std::string& block, std::size_t chunk_bytes, std::uint64_t offset) const;

  std::string header_;
  std::uint64_t seed_;
  std::uint64_t offset_;  // of the next block
  std::uint64_t blocks_ = 0;
  std::uint64_t bytes_ = 0;  // size of all chunks before compression
  std::uint64_t chain_;      // a checksum over the checksums of all blocks, in their order
  Compressor compressor_;
};

enum class BlockType : std::uint8_t { kChunk = 1, kFooter = 2 };

struct BlockHead {
  std::uint64_t body_checksum = 0;
  std::uint32_t stored_bytes = 0;  // of the body
  std::uint32_t chunk_bytes = 0;   // of the chunk when decompressed; zero for the footer
  BlockType type = BlockType::kChunk;
};

// Returns nothing if the head is damaged, or belongs to another offset or file.
std::optional<BlockHead> decode_block_head(std::string_view bytes, std::uint64_t seed,
                                           std::uint64_t offset);

// Verifies the blocks of a file. REQUIRES: all blocks are passed to it, in their order.
class BlockVerifier {
 public:
  explicit BlockVerifier(std::uint64_t seed) : seed_(seed), chain_(seed) {}

  // Returns the decompressed chunk of the state in a block, or nothing if it is damaged.
  std::optional<std::string> chunk(const BlockHead& head, std::string_view body,
                                   std::uint64_t offset);
  // Returns true if the footer is valid and matches the blocks that were passed to chunk().
  bool footer(const BlockHead& head, std::string_view body, std::uint64_t offset) const;

 private:
  std::uint64_t seed_;
  std::uint64_t blocks_ = 0;
  std::uint64_t bytes_ = 0;
  std::uint64_t chain_;
};

}  // namespace holdfast::storage

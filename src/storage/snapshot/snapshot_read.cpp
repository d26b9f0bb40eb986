#include "storage/snapshot/snapshot_read.hpp"

#include <future>
#include <optional>
#include <utility>
#include <vector>

namespace holdfast::storage {
namespace {

using Outcome = std::expected<void, StorageError>;

// A thread is started for each batch, which takes little time compared with reading this much.
constexpr std::size_t kBatchBytes = 2 << 20;

// The chunks of consecutive blocks.
struct Batch {
  struct Chunk {
    std::uint64_t offset;  // of its block
    std::string bytes;
  };
  std::vector<Chunk> chunks;
  std::size_t bytes = 0;
  std::optional<Outcome> end;  // is set if the footer or an error follows the chunks
};

// Reads and verifies the blocks and the footer of a snapshot file.
class SnapshotReader {
 public:
  SnapshotReader(File& file, const std::string& path, std::uint64_t file_bytes,
                 const DecodedSnapshotHeader& header)
      : file_(file),
        path_(path),
        seed_(header.seed),
        file_bytes_(file_bytes),
        offset_(header.bytes),
        verifier_(header.seed) {}

  // REQUIRES: no earlier batch was the end.
  Batch next_batch();
  // See read_snapshot_block().
  std::expected<std::string, StorageError> chunk_at(std::uint64_t& offset);

 private:
  // Adds the next chunk to the batch. Returns the outcome of the whole reading if there is none.
  std::optional<Outcome> read_block(Batch& batch);
  std::expected<BlockHead, StorageError> read_head();
  Outcome read_footer(const BlockHead& head, std::string_view body);
  // Returns `size` bytes. A file that ends before them is damaged.
  std::expected<std::string, StorageError> read(std::uint64_t offset, std::uint64_t size);
  std::unexpected<StorageError> damaged(const std::string& reason) const {
    return std::unexpected(damaged_at(path_, offset_, reason));
  }

  File& file_;
  const std::string& path_;
  std::uint64_t seed_;
  std::uint64_t file_bytes_;
  std::uint64_t offset_;  // of the block being read
  BlockVerifier verifier_;
};

Batch SnapshotReader::next_batch() {
  Batch batch;
  while (!batch.end && batch.bytes < kBatchBytes) batch.end = read_block(batch);
  return batch;
}

std::expected<std::string, StorageError> SnapshotReader::chunk_at(std::uint64_t& offset) {
  if (offset + kFooterBytes == file_bytes_) return std::string();
  offset_ = offset;
  Batch batch;
  if (const auto end = read_block(batch); end && !*end) return std::unexpected(end->error());
  if (batch.chunks.empty()) return damaged("the footer is in the wrong place");
  offset = offset_;
  return std::move(batch.chunks.front().bytes);
}

std::optional<Outcome> SnapshotReader::read_block(Batch& batch) {
  const auto head = read_head();
  if (!head) return Outcome(std::unexpected(head.error()));
  const auto body = read(offset_ + kBlockHeadBytes, head->stored_bytes);
  if (!body) return Outcome(std::unexpected(body.error()));
  if (head->type == BlockType::kFooter) return read_footer(*head, *body);
  auto chunk = verifier_.chunk(*head, *body, offset_);
  if (!chunk) return Outcome(damaged("a block is damaged"));
  batch.bytes += chunk->size();
  batch.chunks.push_back({offset_, std::move(*chunk)});
  offset_ += kBlockHeadBytes + head->stored_bytes;
  return std::nullopt;
}

std::expected<BlockHead, StorageError> SnapshotReader::read_head() {
  const auto bytes = read(offset_, kBlockHeadBytes);
  if (!bytes) return std::unexpected(bytes.error());
  const auto head = decode_block_head(*bytes, seed_, offset_);
  if (!head) return damaged("a block's head is damaged");
  return *head;
}

Outcome SnapshotReader::read_footer(const BlockHead& head, std::string_view body) {
  if (!verifier_.footer(head, body, offset_)) return damaged("the footer is damaged");
  offset_ += kFooterBytes;
  if (offset_ != file_bytes_) return damaged("the file continues after its footer");
  return {};
}

// Allocates no more memory than the file has bytes, whatever size a block's head names.
std::expected<std::string, StorageError> SnapshotReader::read(std::uint64_t offset,
                                                              std::uint64_t size) {
  if (offset > file_bytes_ || size > file_bytes_ - offset) {
    return damaged("the file ends too early");
  }
  auto bytes = file_.read(offset, static_cast<std::size_t>(size));
  if (!bytes) return std::unexpected(bytes.error());
  if (bytes->size() != size) return damaged("the file ends too early");
  return std::move(*bytes);
}

// Another thread reads, verifies and decompresses the next batch while this one is visited. After
// a huge chunk it does not, so that two of them are never in memory at once.
Outcome visit_chunks(File& file, const std::string& path, const DecodedSnapshotHeader& header,
                     const ChunkVisitor& visit) {
  const auto size = file.size();
  if (!size) return std::unexpected(size.error());
  SnapshotReader reader(file, path, *size, header);
  const auto read_next = [&](bool is_ahead) {
    const auto when = is_ahead ? std::launch::async | std::launch::deferred : std::launch::deferred;
    return std::async(when, &SnapshotReader::next_batch, &reader);
  };
  for (std::future<Batch> next = read_next(false);;) {
    Batch batch = next.get();
    if (!batch.end) next = read_next(file.allows_threads() && batch.bytes < 8 * kBatchBytes);
    for (Batch::Chunk& chunk : batch.chunks) {
      if (visit(std::exchange(chunk.bytes, {}))) continue;
      return std::unexpected(
          damaged_at(path, chunk.offset,
                     "the block's checksum is correct, but its content is not part of a state"));
    }
    if (batch.end) return *batch.end;
  }
}

}  // namespace

StorageError incomplete_state(const std::string& path) {
  return {StorageError::Kind::kDamaged,
          path + " does not contain the whole state that its header names."};
}

std::expected<DecodedSnapshotHeader, StorageError> read_snapshot_header(File& file,
                                                                        const std::string& path) {
  const auto front = file.read(0, kSnapshotHeaderBytesMax);
  if (!front) return std::unexpected(front.error());
  auto decoded = decode_snapshot_header(*front);
  if (!decoded) return std::unexpected(decoded.error().in(path));
  return std::move(*decoded);
}

std::expected<std::string, StorageError> read_snapshot_block(File& file, const std::string& path,
                                                             const DecodedSnapshotHeader& header,
                                                             std::uint64_t& offset) {
  const auto size = file.size();
  if (!size) return std::unexpected(size.error());
  return SnapshotReader(file, path, *size, header).chunk_at(offset);
}

std::expected<SnapshotHeader, StorageError> read_snapshot(Disk& disk, const std::string& path,
                                                          const ChunkVisitor& visit) {
  auto file = disk.open(path, OpenMode::kRead);
  if (!file) return std::unexpected(file.error());
  return read_snapshot(**file, path, visit);
}

std::expected<SnapshotHeader, StorageError> read_snapshot(File& file, const std::string& path,
                                                          const ChunkVisitor& visit) {
  auto header = read_snapshot_header(file, path);
  if (!header) return std::unexpected(header.error());
  if (auto done = visit_chunks(file, path, *header, visit); !done) {
    return std::unexpected(done.error());
  }
  return std::move(header->header);
}

}  // namespace holdfast::storage

#include "storage/snapshot/snapshot_read.hpp"

namespace holdfast::storage {
namespace {

using Outcome = std::expected<void, StorageError>;

// Reads and verifies the blocks and the footer of a snapshot file.
class SnapshotReader {
 public:
  SnapshotReader(File& file, const std::string& path, const DecodedSnapshotHeader& header,
                 const ChunkVisitor& visit)
      : file_(file),
        path_(path),
        visit_(visit),
        seed_(header.seed),
        offset_(header.bytes),
        verifier_(header.seed) {}

  Outcome run();

 private:
  std::expected<BlockHead, StorageError> read_head();
  Outcome read_chunk(const BlockHead& head, std::string_view body);
  Outcome read_footer(const BlockHead& head, std::string_view body);
  // Returns `size` bytes. A file that ends before them is damaged.
  std::expected<std::string, StorageError> read(std::uint64_t offset, std::uint64_t size);
  std::unexpected<StorageError> damaged(const std::string& reason) const {
    return std::unexpected(damaged_at(path_, offset_, reason));
  }

  File& file_;
  const std::string& path_;
  const ChunkVisitor& visit_;
  std::uint64_t seed_;
  std::uint64_t file_bytes_ = 0;
  std::uint64_t offset_;  // of the block being read
  BlockVerifier verifier_;
};

Outcome SnapshotReader::run() {
  const auto size = file_.size();
  if (!size) return std::unexpected(size.error());
  file_bytes_ = *size;
  for (;;) {
    const auto head = read_head();
    if (!head) return std::unexpected(head.error());
    const auto body = read(offset_ + kBlockHeadBytes, head->stored_bytes);
    if (!body) return std::unexpected(body.error());
    if (head->type == BlockType::kFooter) return read_footer(*head, *body);
    if (auto done = read_chunk(*head, *body); !done) return done;
    offset_ += kBlockHeadBytes + head->stored_bytes;
  }
}

std::expected<BlockHead, StorageError> SnapshotReader::read_head() {
  const auto bytes = read(offset_, kBlockHeadBytes);
  if (!bytes) return std::unexpected(bytes.error());
  const auto head = decode_block_head(*bytes, seed_, offset_);
  if (!head) return damaged("a block's head is damaged");
  return *head;
}

Outcome SnapshotReader::read_chunk(const BlockHead& head, std::string_view body) {
  const auto chunk = verifier_.chunk(head, body, offset_);
  if (!chunk) return damaged("a block is damaged");
  if (!visit_(*chunk)) {
    return damaged("the block's checksum is correct, but its content is not part of a state");
  }
  return {};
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
  if (auto done = SnapshotReader(file, path, *header, visit).run(); !done) {
    return std::unexpected(done.error());
  }
  return std::move(header->header);
}

}  // namespace holdfast::storage

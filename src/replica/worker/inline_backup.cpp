#include "replica/worker/inline_backup.hpp"

#include <algorithm>
#include <utility>

namespace holdfast::replica {

InlineBackup::InlineBackup(std::unique_ptr<storage::File> file, std::string path,
                           storage::DecodedSnapshotHeader header)
    : file_(std::move(file)),
      path_(std::move(path)),
      header_(std::move(header)),
      encoder_(header_.header),
      footer_offset_(encoder_.offset()) {}

std::expected<InlineBackup, std::string> InlineBackup::open(storage::Disk& disk,
                                                            const storage::Snapshot& snapshot) {
  auto file = disk.open(snapshot.path, storage::OpenMode::kRead);
  if (!file) return std::unexpected(file.error().message());
  auto header = storage::read_snapshot_header(**file, snapshot.path);
  if (!header) return std::unexpected(header.error().message);
  InlineBackup backup(std::move(*file), snapshot.path, std::move(*header));
  if (auto planned = backup.plan(); !planned) return std::unexpected(planned.error());
  return backup;
}

std::expected<void, std::string> InlineBackup::plan() {
  for (std::uint64_t offset = header_.bytes;;) {
    if (auto loaded = load_source(offset); !loaded || !source_) return loaded;
    for (std::size_t part = 0; part < source_->count(); ++part) {
      blocks_.push_back({footer_offset_, source_offset_, part});
      footer_offset_ += storage::SnapshotEncoder::uncompressed_block_bytes(source_->bytes_of(part));
    }
  }
}

// Sets `offset` to the snapshot's next block. At the footer, source_ is left empty.
std::expected<void, std::string> InlineBackup::load_source(std::uint64_t& offset) {
  source_.reset();
  source_offset_ = offset;
  auto chunk = storage::read_snapshot_block(*file_, path_, header_, offset);
  if (!chunk) return std::unexpected(chunk.error().message);
  if (chunk->empty()) return {};
  source_ = kv::InlineChunk::of(std::move(*chunk));
  if (!source_) return std::unexpected(storage::incomplete_state(path_).message);
  return {};
}

std::expected<std::string, std::string> InlineBackup::read(std::uint64_t offset, std::size_t size,
                                                           kv::ColdStorage& cold) {
  std::string bytes;
  for (; bytes.size() < size && offset < this->size(); offset = piece_offset_ + piece_.size()) {
    if (offset < piece_offset_ || offset >= piece_offset_ + piece_.size()) {
      if (auto loaded = load_piece(offset, cold); !loaded) return std::unexpected(loaded.error());
    }
    bytes.append(piece_, offset - piece_offset_, size - bytes.size());
  }
  return bytes;
}

std::expected<void, std::string> InlineBackup::load_piece(std::uint64_t offset,
                                                          kv::ColdStorage& cold) {
  if (offset < encoder_.header().size()) {
    piece_ = encoder_.header();
    piece_offset_ = 0;
    return {};
  }
  if (offset < footer_offset_) {
    const auto after = std::ranges::upper_bound(blocks_, offset, {}, &Block::offset);
    return load_block(static_cast<std::size_t>(after - blocks_.begin()) - 1, cold);
  }
  while (counted_blocks_ < blocks_.size()) {
    if (auto loaded = load_block(counted_blocks_, cold); !loaded) return loaded;
  }
  piece_ = encoder_.footer();
  piece_offset_ = footer_offset_;
  return {};
}

std::expected<void, std::string> InlineBackup::load_block(std::size_t index,
                                                          kv::ColdStorage& cold) {
  const Block& block = blocks_[index];
  if (std::uint64_t offset = block.source_offset; !source_ || source_offset_ != offset) {
    if (auto loaded = load_source(offset); !loaded) return loaded;
    if (!source_) return std::unexpected(storage::incomplete_state(path_).message);
  }
  const auto chunk = source_->make(block.part, cold);
  if (!chunk) return std::unexpected(chunk.error());
  piece_ = encoder_.uncompressed_block(*chunk, block.offset);
  piece_offset_ = block.offset;
  if (index != counted_blocks_) return {};
  encoder_.count_block(std::string_view(piece_).substr(0, storage::kBlockHeadBytes));
  ++counted_blocks_;
  return {};
}

}  // namespace holdfast::replica

#include "storage/log/segment_reader.hpp"

#include <algorithm>
#include <array>
#include <cstring>
#include <utility>

namespace holdfast::storage {
namespace {

// Returns the offset after the last byte that is not zero. A segment may end with many zeros. They
// are compared in blocks, because looking at each byte would slow down the start.
std::uint64_t used_end(std::string_view bytes) {
  static constexpr std::array<char, 4096> kZeros{};
  std::size_t end = bytes.size();
  while (end >= kZeros.size() &&
         std::memcmp(bytes.data() + end - kZeros.size(), kZeros.data(), kZeros.size()) == 0) {
    end -= kZeros.size();
  }
  const auto last = bytes.substr(0, end).find_last_not_of('\0');
  return last == std::string_view::npos ? 0 : last + 1;
}

}  // namespace

SegmentReader::SegmentReader(std::unique_ptr<File> file, const SegmentHeader& header)
    : file_(std::move(file)),
      file_bytes_(header.file_bytes),
      seed_(segment_seed(header.identity, header.sequence)) {}

IoResult<std::optional<RecordView>> SegmentReader::record_at(std::uint64_t offset) {
  if (offset >= chunk_at_) {
    if (auto record = read_record(chunk_, offset, seed_, chunk_at_)) return record;
  }
  // If the record is not in the chunk, or not all of it, the next chunk begins with it.
  if (auto done = load(offset, kChunkBytes); !done) return std::unexpected(done.error());
  if (const std::uint64_t size = record_bytes(chunk_, offset, seed_); size > kChunkBytes) {
    if (auto done = load(offset, size); !done) return std::unexpected(done.error());
  }
  return read_record(chunk_, offset, seed_, chunk_at_);
}

IoResult<SegmentReader::Tail> SegmentReader::tail_from(std::uint64_t offset) {
  Tail tail;
  // The chunks overlap, so that the head of each record is whole in one of them.
  for (std::uint64_t at = offset; at < file_bytes_; at += kChunkBytes - kRecordHeadBytes) {
    if (at != chunk_at_ || chunk_.empty()) {
      if (auto done = load(at, kChunkBytes); !done) return std::unexpected(done.error());
    }
    const std::uint64_t used = used_end(chunk_);
    if (used == 0) continue;
    if (at == offset) {
      const std::uint64_t in_page = page_end(at + kRecordHeadBytes) - at;
      tail.begins_with_zeros = used_end(std::string_view(chunk_).substr(0, in_page)) == 0;
    }
    tail.used_end = std::max(tail.used_end, at + used);
    tail.proven = std::max(tail.proven, proven_durable(chunk_, at, seed_));
  }
  return tail;
}

IoResult<void> SegmentReader::load(std::uint64_t offset, std::uint64_t size) {
  const std::uint64_t left = file_bytes_ - std::min(offset, file_bytes_);
  auto bytes = file_->read(offset, static_cast<std::size_t>(std::min(size, left)));
  if (!bytes) return std::unexpected(bytes.error());
  chunk_ = std::move(*bytes);
  chunk_at_ = offset;
  return {};
}

}  // namespace holdfast::storage

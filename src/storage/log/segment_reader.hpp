#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "storage/disk/disk.hpp"
#include "storage/log/segment.hpp"

namespace holdfast::storage {

// Reads the records of one segment. It keeps only one chunk of the file in memory, or one record if
// that is larger. A server may append to the segment at the same time.
class SegmentReader {
 public:
  static constexpr std::size_t kChunkBytes = 2 << 20;  // most records are shorter

  // The bytes after the last valid record.
  struct Tail {
    std::uint64_t used_end = 0;     // the offset after the last byte that is not zero; 0 if all are
    std::uint64_t proven = 0;       // see proven_durable()
    bool begins_with_zeros = true;  // up to the end of the page of the next record's head
  };

  SegmentReader(std::unique_ptr<File> file, const SegmentHeader& header);

  // Returns nothing if there is no valid record at `offset`; another call then reads the file
  // again. The result is valid until the next call.
  [[nodiscard]] IoResult<std::optional<RecordView>> record_at(std::uint64_t offset);
  // Reads everything from `offset` on. REQUIRES: `offset` is aligned like a record.
  [[nodiscard]] IoResult<Tail> tail_from(std::uint64_t offset);

 private:
  IoResult<void> load(std::uint64_t offset, std::uint64_t size);

  std::unique_ptr<File> file_;
  std::uint64_t file_bytes_;
  std::uint64_t seed_;
  std::string chunk_;
  std::uint64_t chunk_at_ = 0;  // offset of the chunk in the file
};

}  // namespace holdfast::storage

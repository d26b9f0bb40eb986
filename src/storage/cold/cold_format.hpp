#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "storage/disk/disk.hpp"

// The format of a cold file; see docs/internals/snapshot-format.md.
//
//   file:    header, records
//   header:  "HOLDCOLD", u32 version, u64 id of the file
//   record:  u64 checksum of the rest, u32 length, the value
//
// A checksum is seeded with the file's id plus the record's offset, so a record is invalid at any
// other place.
namespace holdfast::storage {

inline constexpr std::uint32_t kColdHeaderBytes = 20;
inline constexpr std::uint32_t kColdRecordHeadBytes = 12;

std::string cold_dir(const std::string& dir);
std::string cold_file_name(std::uint64_t id);
// Returns the id in such a name, or nullopt for any other name.
std::optional<std::uint64_t> cold_file_id(std::string_view name);

std::string cold_header(std::uint64_t id);
// Appends a record to `out`, which is to be written at `out_offset` of the file.
void put_cold_record(std::uint64_t id, std::uint64_t out_offset, std::string_view value,
                     std::string& out);

// An open cold file. `path` is only for errors.
struct ColdRecords {
  // Returns the verified value of the record at `offset`.
  [[nodiscard]] IoResult<std::string> read(std::uint64_t offset, std::uint32_t length) const;
  // Verifies about `bytes` of the file from `offset` on, which is zero or the start of a record.
  // Returns the offset of the next record. The records must end exactly at `file_bytes`.
  [[nodiscard]] IoResult<std::uint64_t> verify(std::uint64_t offset, std::size_t bytes,
                                               std::uint64_t file_bytes) const;

  File& file;
  const std::string& path;
  std::uint64_t id;
};

}  // namespace holdfast::storage

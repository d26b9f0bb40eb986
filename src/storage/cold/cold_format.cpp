#include "storage/cold/cold_format.hpp"

#include <fmt/core.h>

#include <algorithm>
#include <charconv>

#include "base/checksum.hpp"
#include "base/codec.hpp"

namespace holdfast::storage {
namespace {

constexpr std::uint32_t kColdVersion = 1;
constexpr std::size_t kRecordChecksumBytes = sizeof(std::uint64_t);

std::unexpected<IoError> damaged_record(const std::string& path, std::uint64_t offset) {
  return std::unexpected(IoError{IoError::Kind::kIo, path, "read",
                                 fmt::format("the record at offset {} is damaged", offset)});
}

bool is_sound_record(std::string_view record, std::uint64_t seed) {
  return Reader(record).u64() == checksum(record.substr(kRecordChecksumBytes), seed);
}

}  // namespace

std::string cold_dir(const std::string& dir) {
  return dir + "/cold";
}

std::string cold_file_name(std::uint64_t id) {
  return fmt::format("{:016x}.cold", id);
}

std::optional<std::uint64_t> cold_file_id(std::string_view name) {
  std::uint64_t id = 0;
  std::from_chars(name.begin(), name.end(), id, 16);
  return name == cold_file_name(id) ? std::optional(id) : std::nullopt;
}

std::string cold_header(std::uint64_t id) {
  std::string header = "HOLDCOLD";
  Writer out(header);
  out.put(kColdVersion);
  out.put(id);
  return header;
}

void put_cold_record(std::uint64_t id, std::uint64_t out_offset, std::string_view value,
                     std::string& out) {
  const std::size_t begin = out.size();
  Writer writer(out);
  writer.put(std::uint64_t{0});
  writer.put_bytes(value);
  const std::string_view covered = std::string_view(out).substr(begin + kRecordChecksumBytes);
  writer.patch(begin, checksum(covered, id + out_offset + begin));
}

IoResult<std::string> ColdRecords::read(std::uint64_t offset, std::uint32_t length) const {
  const std::size_t bytes = std::size_t{kColdRecordHeadBytes} + length;
  auto record = file.read(offset, bytes);
  if (!record) return record;
  if (record->size() != bytes || !is_sound_record(*record, id + offset))
    return damaged_record(path, offset);
  record->erase(0, kColdRecordHeadBytes);
  return record;
}

IoResult<std::uint64_t> ColdRecords::verify(std::uint64_t offset, std::size_t bytes,
                                            std::uint64_t file_bytes) const {
  const auto part = file.read(offset, std::min<std::uint64_t>(bytes, file_bytes - offset));
  if (!part) return std::unexpected(part.error());
  std::string_view rest = *part;
  if (offset == 0) {
    if (!rest.starts_with(cold_header(id))) return damaged_record(path, 0);
    rest.remove_prefix(kColdHeaderBytes);
    offset = kColdHeaderBytes;
  } else if (rest.size() < kColdRecordHeadBytes) {
    return damaged_record(path, offset);
  }
  while (rest.size() >= kColdRecordHeadBytes) {
    const std::uint32_t length = Reader(rest.substr(kRecordChecksumBytes)).u32();
    const std::uint64_t size = std::uint64_t{kColdRecordHeadBytes} + length;
    if (size > file_bytes - offset) return damaged_record(path, offset);
    if (size > rest.size()) {
      const auto last = read(offset, length);
      if (!last) return std::unexpected(last.error());
      return offset + size;
    }
    if (!is_sound_record(rest.substr(0, size), id + offset)) return damaged_record(path, offset);
    rest.remove_prefix(size);
    offset += size;
  }
  return offset;
}

}  // namespace holdfast::storage

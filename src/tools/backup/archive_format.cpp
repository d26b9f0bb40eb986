#include "tools/backup/archive_format.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/checksum.hpp"
#include "base/integer.hpp"
#include "tools/backup/backup_file.hpp"

namespace holdfast::tools {

namespace {

constexpr std::string_view kHeadName = "archive";
constexpr std::string_view kHeadMagic = "HOLDARCH";
constexpr std::string_view kLogMagic = "HOLDALOG";
constexpr std::size_t kHeadBytesMax = 4096;
constexpr std::size_t kIndexDigits = 20;
constexpr std::size_t kChecksumBytes = 8;

std::string with_checksum(std::string bytes, std::uint64_t seed = 0) {
  const std::uint64_t sum = checksum(bytes, seed);
  Writer(bytes).put(sum);
  return bytes;
}

// Returns a reader of the bytes before the checksum. It has failed if the checksum is wrong.
Reader without_checksum(std::string_view bytes, std::uint64_t seed = 0) {
  const std::string_view body =
      bytes.substr(0, std::max(bytes.size(), kChecksumBytes) - kChecksumBytes);
  Reader in(body);
  if (Reader(bytes.substr(body.size())).u64() != checksum(body, seed)) in.fail();
  return in;
}

std::string begin_header(std::string_view magic) {
  std::string bytes(magic);
  Writer(bytes).put(kArchiveVersion);
  return bytes;
}

// Returns a reader of the fields after the version.
Reader open_header(std::string_view bytes, std::string_view magic, const std::string& path) {
  Reader in = without_checksum(bytes);
  if (in.raw(magic.size()) != magic) {
    throw Damage(path, 0, "the header is damaged or cut off");
  }
  const std::uint32_t version = in.u32();
  if (version == kArchiveVersion) return in;
  throw_error(storage::too_new(path, fmt::format("the archive has version {}", version)));
}

std::string read_exactly(storage::File& file, const std::string& path, std::uint64_t offset,
                         std::size_t size) {
  std::string bytes = or_throw(file.read(offset, size));
  if (bytes.size() == size) return bytes;
  throw Damage(path, offset, "the file is cut off, or the next one is missing");
}

// Returns the part of the name between the prefix and the suffix, or nothing.
std::string_view middle_of(std::string_view name, std::string_view prefix,
                           std::string_view suffix) {
  if (!name.starts_with(prefix)) return {};
  name.remove_prefix(prefix.size());
  return name.ends_with(suffix) ? name.substr(0, name.size() - suffix.size()) : std::string_view();
}

}  // namespace

std::string archive_head_path(const std::string& dir) {
  return fmt::format("{}/{}", dir, kHeadName);
}

std::string encode(const ArchiveHead& head) {
  std::string bytes = begin_header(kHeadMagic);
  for (const std::uint64_t number :
       {head.cluster, head.last.value(), head.last_checksum, head.last_ms, head.complete_ms,
        head.log.value(), head.log_bytes, head.keep_ms, head.bytes_max}) {
    Writer(bytes).put(number);
  }
  if (head.generation != 0) Writer(bytes).put(head.generation);
  return with_checksum(std::move(bytes));
}

ArchiveHead read_archive_head(storage::Disk& disk, const std::string& dir) {
  const std::string path = archive_head_path(dir);
  auto file = disk.open(path, storage::OpenMode::kRead);
  if (!file && file.error().kind == storage::IoError::Kind::kNotFound) {
    throw Damage(path + " is missing, which says where the archive ends.");
  }
  const std::string bytes = or_throw(or_throw(std::move(file))->read(0, kHeadBytesMax));
  Reader in = open_header(bytes, kHeadMagic, path);
  return {in.u64(),
          in.id<Index>(),
          in.u64(),
          in.u64(),
          in.u64(),
          in.id<Index>(),
          in.u64(),
          in.u64(),
          in.at_end() ? 0 : in.u64(),  // earlier versions ignore the last two fields
          in.at_end() ? 0 : in.u64()};
}

std::string encode(const ArchiveLogHeader& header) {
  std::string bytes = begin_header(kLogMagic);
  for (const std::uint64_t number :
       {header.cluster, header.first.value(), header.previous.value(), header.previous_ms}) {
    Writer(bytes).put(number);
  }
  return with_checksum(std::move(bytes));
}

ArchiveLogHeader read_archive_log_header(storage::File& file, const std::string& path) {
  const std::string bytes = or_throw(file.read(0, kArchiveLogHeaderBytes));
  Reader in = open_header(bytes, kLogMagic, path);
  return {in.u64(), in.id<Index>(), in.id<Index>(), in.u64()};
}

std::string encode_archive_block(ArchiveBlock block, std::string_view entries,
                                 std::uint64_t cluster, storage::Compressor& compressor) {
  std::string stored;
  compressor.append(stored, entries);
  std::string head;
  Writer out(head);
  out.put(block.first);
  out.put(block.count);
  out.put(block.before_ms);
  out.put(static_cast<std::uint32_t>(entries.size()));
  out.put(static_cast<std::uint32_t>(stored.size()));
  out.put(checksum(stored));
  return with_checksum(std::move(head), cluster) + stored;
}

ArchiveBlock read_archive_block(storage::File& file, const std::string& path, std::uint64_t offset,
                                std::uint64_t cluster) {
  const std::string bytes = read_exactly(file, path, offset, kArchiveBlockHeadBytes);
  Reader in = without_checksum(bytes, cluster);
  const ArchiveBlock block{in.id<Index>(), in.u32(), in.u64(), in.u32(), in.u32(), in.u64()};
  if (!in.ok()) throw Damage(path, offset, "a block's head is damaged");
  return block;
}

std::string read_archive_entries(storage::File& file, const std::string& path, std::uint64_t offset,
                                 const ArchiveBlock& block) {
  const std::string stored =
      read_exactly(file, path, offset + kArchiveBlockHeadBytes, block.stored_bytes);
  auto entries = checksum(stored) == block.stored_checksum
                     ? storage::decompress(stored, block.entries_bytes)
                     : std::nullopt;
  if (!entries) throw Damage(path, offset, "a block is damaged");
  return std::move(*entries);
}

std::uint64_t entry_checksum(const replica::EntryView& entry) {
  return checksum(entry.payload, entry.term.value()) | 1;
}

std::uint64_t cluster_time_after(const replica::EntryView& entry, std::uint64_t before_ms) {
  if (entry.kind != raft::EntryKind::kCommand) return before_ms;
  Reader in(entry.payload);
  return std::max(before_ms, kv::get_entry_header(in).value_or(kv::EntryHeader()).cluster_ms);
}

std::string base_file_path(const std::string& dir, Index index, std::uint64_t time_ms) {
  return fmt::format("{}/base-{:0{}}-{}.backup", dir, index.value(), kIndexDigits, time_ms);
}

std::string log_file_path(const std::string& dir, Index first) {
  return fmt::format("{}/log-{:0{}}.entries", dir, first.value(), kIndexDigits);
}

ArchiveFiles list_archive(storage::Disk& disk, const std::string& dir) {
  const auto number = [](std::string_view text) { return parse_unsigned<std::uint64_t>(text); };
  ArchiveFiles files;
  for (const std::string& name : or_throw(disk.list(dir))) {
    const std::string path = fmt::format("{}/{}", dir, name);
    const std::string_view base = middle_of(name, "base-", ".backup");
    const auto index = number(base.substr(0, kIndexDigits));
    const auto time_ms = number(base.substr(std::min(base.size(), kIndexDigits + 1)));
    if (index && time_ms) {
      files.bases.push_back({Index(*index), *time_ms, path});
    } else if (const auto first = number(middle_of(name, "log-", ".entries"))) {
      files.logs.push_back({Index(*first), path});
    } else if (name == kHeadName && !disk.list(path)) {  // a folder may have this name, too
      files.has_head = true;
    } else {
      files.others.push_back(name);
    }
  }
  return files;
}

bool is_archive(storage::Disk& disk, const std::string& path) {
  return path != "-" && disk.list(path) && list_archive(disk, path).is_archive();
}

}  // namespace holdfast::tools

#include "tools/backup/archive_format.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/checksum.hpp"
#include "base/integer.hpp"
#include "tools/backup/backup_file.hpp"
#include "tools/bucket/bucket_disk.hpp"

namespace holdfast::tools {

namespace {

constexpr std::string_view kHeadName = "archive";
constexpr std::string_view kHeadMagic = "HOLDARCH";
constexpr std::string_view kLogMagic = "HOLDALOG";
constexpr std::size_t kIndexDigits = 20;
constexpr std::size_t kChecksumBytes = 8;

std::string with_checksum(std::string bytes, std::uint64_t seed = 0) {
  const std::uint64_t sum = checksum(bytes, seed);
  Writer(bytes).put(sum);
  return bytes;
}

// Verifies the checksum at the end of `bytes`, and returns a reader of the bytes before it. If the
// checksum is wrong, the reader is in the failed state.
Reader without_checksum(std::string_view bytes, std::uint64_t seed = 0) {
  const std::string_view body =
      bytes.substr(0, std::max(bytes.size(), kChecksumBytes) - kChecksumBytes);
  Reader in(body);
  if (Reader(bytes.substr(body.size())).u64() != checksum(body, seed)) in.fail();
  return in;
}

std::string begin_header(std::string_view magic, std::uint32_t version = kArchiveVersion) {
  std::string bytes(magic);
  Writer(bytes).put(version);
  return bytes;
}

// Checks a header's checksum, magic and version, and returns a reader of the remaining fields.
Reader open_header(std::string_view bytes, std::string_view magic, const std::string& path) {
  Reader in = without_checksum(bytes);
  if (in.raw(magic.size()) != magic) {
    throw Damage(path, 0, "the header is damaged or cut off");
  }
  const std::uint32_t version = in.u32();
  const bool is_later_head = version == kHeadWithLogVersion || version == kHeadWithOffsetsVersion;
  if (version == kArchiveVersion || (magic == kHeadMagic && is_later_head)) return in;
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

std::string begin_head(const ArchiveHead& head, std::uint32_t version) {
  std::string bytes = begin_header(kHeadMagic, version);
  for (const std::uint64_t number :
       {head.cluster, head.last.value(), head.last_checksum, head.last_ms, head.complete_ms,
        head.log.value(), head.log_bytes, head.keep_ms, head.bytes_max}) {
    Writer(bytes).put(number);
  }
  return bytes;
}

std::string encode_with_offsets(const ArchiveHead& head, std::optional<std::string_view> log) {
  std::string bytes = begin_head(head, kHeadWithOffsetsVersion);
  Writer out(bytes);
  out.put(head.generation);
  out.put(head.oldest_base);
  head.offsets.encode(out);
  out.put(std::uint8_t{log.has_value()});
  out.put_raw(log.value_or(""));
  return with_checksum(std::move(bytes));
}

// Parses the part of a log file's name that has its indexes: FIRST or FIRST-LAST.
std::optional<LogFile> log_file_named(std::string_view indexes, const std::string& path) {
  const std::size_t dash = indexes.find('-');
  const auto first = parse_unsigned<std::uint64_t>(indexes.substr(0, dash));
  const auto last = parse_unsigned<std::uint64_t>(indexes.substr(dash + 1));
  if (!first || !last) return std::nullopt;
  if (dash == std::string_view::npos) return LogFile{Index(*first), path};
  return LogFile{Index(*first), path, Index(*last)};
}

// Returns the block whose head is at the beginning of `bytes`, unless that head is damaged.
std::optional<ArchiveBlock> decode_archive_block(std::string_view bytes, std::uint64_t cluster) {
  Reader in = without_checksum(bytes.substr(0, kArchiveBlockHeadBytes), cluster);
  const ArchiveBlock block{in.id<Index>(), in.u32(), in.u64(), in.u32(), in.u32(), in.u64()};
  return in.ok() ? std::optional(block) : std::nullopt;
}

}  // namespace

ArchiveFiles sort_archive_files(storage::Disk& disk, const std::string& dir,
                                const std::vector<std::string>& names) {
  const auto number = [](std::string_view text) { return parse_unsigned<std::uint64_t>(text); };
  ArchiveFiles files;
  for (const std::string& name : names) {
    const std::string path = fmt::format("{}/{}", dir, name);
    const std::string_view base = middle_of(name, "base-", ".backup");
    const auto index = number(base.substr(0, kIndexDigits));
    const auto time_ms = number(base.substr(std::min(base.size(), kIndexDigits + 1)));
    if (index && time_ms) {
      files.bases.push_back({Index(*index), *time_ms, path});
    } else if (auto log = log_file_named(middle_of(name, "log-", ".entries"), path)) {
      files.logs.push_back(std::move(*log));
    } else if (name == kHeadName && !disk.list(path)) {  // ignore a subfolder of this name
      files.has_head = true;
    } else {
      files.others.push_back(name);
    }
  }
  return files;
}

std::string archive_head_path(const std::string& dir) {
  return fmt::format("{}/{}", dir, kHeadName);
}

std::string encode(const ArchiveHead& head) {
  if (!head.offsets.empty()) return encode_with_offsets(head, std::nullopt);
  std::string bytes = begin_head(head, kArchiveVersion);
  if (head.generation != 0) Writer(bytes).put(head.generation);
  return with_checksum(std::move(bytes));
}

std::string encode(const ArchiveHead& head, std::string_view log) {
  if (!head.offsets.empty()) return encode_with_offsets(head, log);
  std::string bytes = begin_head(head, kHeadWithLogVersion);
  Writer(bytes).put(head.generation);
  Writer(bytes).put(head.oldest_base);
  bytes += log;
  return with_checksum(std::move(bytes));
}

StoredHead decode_archive_head(std::string_view bytes, const std::string& path) {
  Reader in = open_header(bytes, kHeadMagic, path);
  StoredHead stored{{in.u64(), in.id<Index>(), in.u64(), in.u64(), in.u64(), in.id<Index>(),
                     in.u64(), in.u64(),
                     in.at_end() ? 0 : in.u64(),  // old archives lack the last two fields
                     in.at_end() ? 0 : in.u64()}};
  const std::uint32_t version = Reader(bytes.substr(kHeadMagic.size())).u32();
  if (version == kArchiveVersion) return stored;
  stored.head.oldest_base = in.id<Index>();
  if (version == kHeadWithOffsetsVersion) {
    stored.head.offsets = OffsetHistory::decode(in);
    if (!in.ok()) throw Damage(path, 0, "the header is damaged or cut off");
  }
  if (version == kHeadWithLogVersion || in.u8() != 0) stored.log = in.raw(in.remaining());
  return stored;
}

// Reads the head file, which says where the archive ends. In a bucket, this must be one request:
// the archiver could replace the object between a request for the size and one for the contents.
StoredHead read_stored_head(storage::Disk& disk, const std::string& dir) {
  const std::string path = archive_head_path(dir);
  const auto read_all = [&](storage::File& file) {
    const std::uint64_t size = bucket::is_url(path) ? kArchiveHeadBytesMax : or_throw(file.size());
    return file.read(0, std::min(size, kArchiveHeadBytesMax));
  };
  const auto file = disk.open(path, storage::OpenMode::kRead);
  const auto bytes = file ? read_all(**file) : std::unexpected(file.error());
  if (!bytes && bytes.error().kind == storage::IoError::Kind::kNotFound) {
    throw Damage(path + " is missing, which says where the archive ends.");
  }
  return decode_archive_head(or_throw(bytes), path);
}

ArchiveHead read_archive_head(storage::Disk& disk, const std::string& dir) {
  return read_stored_head(disk, dir).head;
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
  if (const auto block = decode_archive_block(bytes, cluster)) return *block;
  throw Damage(path, offset, "a block's head is damaged");
}

// Blocks don't point to their predecessors, so each position is tried as a block's head. The bytes
// of an uncommitted write may follow the wanted block.
bool has_block_with(storage::File& file, Index index, std::uint64_t cluster) {
  constexpr std::uint64_t kWindowBytes = 256 << 10;
  const std::uint64_t size = or_throw(file.size());
  for (std::uint64_t end = size; end > 0;) {
    const std::uint64_t begin = end - std::min(end, kWindowBytes);
    const std::string window = or_throw(file.read(begin, end - begin + kArchiveBlockHeadBytes));
    for (; end > begin; --end) {
      const std::uint64_t offset = end - 1;
      if (offset - begin + kArchiveBlockHeadBytes > window.size()) continue;
      const std::string_view bytes = std::string_view(window).substr(offset - begin);
      if (Reader(bytes).id<Index>() > index) continue;  // this spares nearly all checksums
      const auto block = decode_archive_block(bytes, cluster);
      if (!block) continue;
      return index < block->first.plus(block->count) &&
             offset + kArchiveBlockHeadBytes + block->stored_bytes <= size;
    }
  }
  return false;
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

std::optional<std::uint64_t> clock_offset_in(const replica::EntryView& entry) {
  Reader in(entry.payload);
  if (entry.kind != raft::EntryKind::kCommand || !kv::get_entry_header(in)) return std::nullopt;
  const auto batch = kv::get_validated_batch(in);
  const auto* set = batch ? std::get_if<kv::SetClockOffset>(&*batch) : nullptr;
  return set == nullptr ? std::nullopt : std::optional(set->offset_ms);
}

std::string base_file_path(const std::string& dir, Index index, std::uint64_t time_ms) {
  return fmt::format("{}/base-{:0{}}-{}.backup", dir, index.value(), kIndexDigits, time_ms);
}

std::string log_file_path(const std::string& dir, Index first) {
  return fmt::format("{}/log-{:0{}}.entries", dir, first.value(), kIndexDigits);
}

std::string log_file_path(const std::string& dir, Index first, Index last) {
  return fmt::format("{0}/log-{1:0{3}}-{2:0{3}}.entries", dir, first.value(), last.value(),
                     kIndexDigits);
}

ArchiveFiles list_archive(storage::Disk& disk, const std::string& dir) {
  return sort_archive_files(disk, dir, or_throw(disk.list(dir)));
}

bool is_archive(storage::Disk& disk, const std::string& path) {
  if (path == "-") return false;
  const auto names = disk.list(path);
  return names && sort_archive_files(disk, path, *names).is_archive();
}

// An archive is a folder, so a bucket URL that names a single object is not an archive. Testing for
// an object first lets a user read a backup file without the permission to list the bucket.
bool is_archive(Environment& environment, const std::string& path) {
  storage::Disk& disk = bucket::disk_for(environment, path);
  const bool is_object =
      bucket::is_url(path) &&
      bucket::is_known_to_exist(bucket::session_of(environment), bucket::Path::of(path));
  return !is_object && is_archive(disk, path);
}

}  // namespace holdfast::tools

#include "storage/snapshot/snapshot_file.hpp"

#include "base/check.hpp"
#include "base/checksum.hpp"
#include "base/codec.hpp"
#include "storage/snapshot/legacy_header.hpp"

namespace holdfast::storage {
namespace {

constexpr std::string_view kMagic = "HOLDSNAP";
constexpr std::size_t kHeaderBytesMin = 48;  // with a membership of no bytes
constexpr std::uint32_t kVersionWithoutTerms = 2;

std::string encode_header(const SnapshotHeader& header) {
  std::string out;
  Writer writer(out);
  writer.put_raw(kMagic);
  const std::vector<raft::TermRun>& terms = header.meta.terms;
  writer.put(terms.empty() ? kVersionWithoutTerms : kSnapshotVersion);
  const auto length_at = writer.size();
  writer.put(std::uint32_t{0});
  writer.put(header.number);
  writer.put(header.meta.last.index);
  writer.put(header.meta.last.term);
  if (!terms.empty()) writer.put(static_cast<std::uint32_t>(terms.size()));
  for (const raft::TermRun& run : terms) {
    writer.put(run.term);
    writer.put(run.first);
  }
  writer.put_raw(raft::encode(header.meta.membership));
  const auto length = out.size() + sizeof(std::uint64_t);
  CHECK(length <= kSnapshotHeaderBytesMax);
  writer.patch(length_at, static_cast<std::uint32_t>(length));
  writer.put(checksum(out));
  return out;
}

std::uint64_t header_checksum(std::string_view header) {
  return Reader(header.substr(header.size() - sizeof(std::uint64_t))).u64();
}

std::string encode_head(const BlockHead& head, std::uint64_t seed) {
  std::string out;
  Writer writer(out);
  writer.put(std::uint64_t{0});
  writer.put(head.body_checksum);
  writer.put(head.stored_bytes);
  writer.put(head.chunk_bytes);
  writer.put(static_cast<std::uint64_t>(head.type));
  writer.patch(0, checksum(std::string_view(out).substr(8), seed));
  return out;
}

std::string encode_footer(std::uint64_t blocks, std::uint64_t bytes, std::uint64_t chain) {
  std::string out;
  Writer writer(out);
  writer.put(blocks);
  writer.put(bytes);
  writer.put(chain);
  return out;
}

// Returns the chained checksum after one more block.
std::uint64_t chained(std::uint64_t chain, std::uint64_t body_checksum) {
  std::string bytes;
  Writer(bytes).put(body_checksum);
  return checksum(bytes, chain);
}

// Fails the reader unless the terms rise, and lead to the entry `last`.
std::vector<raft::TermRun> decode_terms(Reader& reader, raft::Position last) {
  std::vector<raft::TermRun> terms;
  raft::TermRun newest;
  for (std::uint32_t left = reader.u32(); left > 0 && reader.ok(); --left) {
    const raft::TermRun run{reader.id<Term>(), reader.id<Index>()};
    if (run.term <= newest.term || run.first <= newest.first) reader.fail();
    newest = terms.emplace_back(run);
  }
  if (terms.empty() || newest.term > last.term || newest.first > last.index) reader.fail();
  return terms;
}

// `fields` are the bytes of the header between its size and its checksum.
std::optional<SnapshotHeader> decode_fields(std::uint32_t version, std::string_view fields) {
  if (version == legacy::kOldSnapshotVersion) return legacy::decode_old_snapshot_header(fields);
  Reader reader(fields);
  SnapshotHeader header;
  header.number = reader.u64();
  header.meta.last.index = reader.id<Index>();
  header.meta.last.term = reader.id<Term>();
  if (version != kVersionWithoutTerms) header.meta.terms = decode_terms(reader, header.meta.last);
  if (!reader.ok()) return std::nullopt;
  auto membership = raft::decode_membership(reader.raw(reader.remaining()));
  if (!membership) return std::nullopt;
  header.meta.membership = std::move(*membership);
  return header;
}

// Whether the header would be valid with another number in the place of its version.
bool has_changed_version(std::string_view file) {
  std::string mended(file);
  for (auto version = legacy::kOldSnapshotVersion; version <= kSnapshotVersion; ++version) {
    Writer(mended).patch(kMagic.size(), version);
    if (decode_snapshot_header(mended)) return true;
  }
  return false;
}

}  // namespace

std::expected<DecodedSnapshotHeader, HeaderFlaw> decode_snapshot_header(std::string_view file) {
  const auto flaw = [](const char* reason) { return std::unexpected(HeaderFlaw{reason}); };
  Reader reader(file);
  if (file.size() < kHeaderBytesMin) return flaw("the file is too short for a snapshot's header");
  if (reader.raw(kMagic.size()) != kMagic) {
    return flaw("the snapshot's header is damaged: it does not begin with HOLDSNAP");
  }
  const auto version = reader.u32();
  if (version < legacy::kOldSnapshotVersion || version > kSnapshotVersion) {
    return std::unexpected(
        HeaderFlaw::of_version("snapshot", version, kSnapshotVersion, has_changed_version(file)));
  }
  const std::size_t length = reader.u32();
  if (length < kHeaderBytesMin || length > file.size()) {
    return flaw("the snapshot's header is damaged: its length is wrong");
  }
  const auto covered = file.substr(0, length - sizeof(std::uint64_t));
  const std::uint64_t seed = header_checksum(file.substr(0, length));
  if (seed != checksum(covered)) {
    return flaw("the snapshot's header is damaged: its checksum is wrong");
  }
  const auto fields = covered.substr(file.size() - reader.remaining());
  auto header = decode_fields(version, fields);
  if (!header || !header->meta.last.index || !header->meta.last.term) {
    return flaw("the snapshot's header has a correct checksum, but its content is invalid");
  }
  return DecodedSnapshotHeader{.header = std::move(*header), .bytes = length, .seed = seed};
}

SnapshotEncoder::SnapshotEncoder(const SnapshotHeader& header)
    : header_(encode_header(header)),
      seed_(header_checksum(header_)),
      offset_(header_.size()),
      chain_(seed_) {
  CHECK(header.meta.last.index && header.meta.last.term);
}

std::string SnapshotEncoder::block(std::string_view chunk) {
  CHECK(!chunk.empty() && chunk.size() <= kChunkBytesMax);
  std::string out(kBlockHeadBytes, '\0');
  compressor_.append(out, chunk);
  put_head(out, chunk.size(), offset_);
  count_block(std::string_view(out).substr(0, kBlockHeadBytes));
  return out;
}

std::string SnapshotEncoder::uncompressed_block(std::string_view chunk,
                                                std::uint64_t offset) const {
  CHECK(!chunk.empty() && chunk.size() <= kChunkBytesMax);
  std::string out(kBlockHeadBytes, '\0');
  append_uncompressed(out, chunk);
  put_head(out, chunk.size(), offset);
  return out;
}

void SnapshotEncoder::put_head(std::string& block, std::size_t chunk_bytes,
                               std::uint64_t offset) const {
  const auto body = std::string_view(block).substr(kBlockHeadBytes);
  const auto seed = seed_ + offset;
  const BlockHead head{.body_checksum = checksum(body, seed),
                       .stored_bytes = static_cast<std::uint32_t>(body.size()),
                       .chunk_bytes = static_cast<std::uint32_t>(chunk_bytes)};
  block.replace(0, kBlockHeadBytes, encode_head(head, seed));
}

void SnapshotEncoder::count_block(std::string_view head) {
  const auto block = decode_block_head(head, seed_, offset_);
  CHECK(block.has_value());
  chain_ = chained(chain_, block->body_checksum);
  offset_ += kBlockHeadBytes + block->stored_bytes;
  ++blocks_;
  bytes_ += block->chunk_bytes;
}

IoResult<std::string> SnapshotEncoder::try_block(std::string_view chunk) {
  if (chunk.size() <= kChunkBytesMax) return block(chunk);
  return std::unexpected(
      IoError{IoError::Kind::kOther, "the snapshot", "encode",
              "one item, such as a session with unacknowledged replies, has more than 2 GiB"});
}

std::string SnapshotEncoder::footer() const {
  const std::string body = encode_footer(blocks_, bytes_, chain_);
  const auto seed = seed_ + offset_;
  const BlockHead head{.body_checksum = checksum(body, seed),
                       .stored_bytes = static_cast<std::uint32_t>(body.size()),
                       .type = BlockType::kFooter};
  return encode_head(head, seed) + body;
}

std::optional<BlockHead> decode_block_head(std::string_view bytes, std::uint64_t seed,
                                           std::uint64_t offset) {
  if (bytes.size() != kBlockHeadBytes) return {};
  Reader reader(bytes);
  if (reader.u64() != checksum(bytes.substr(8), seed + offset)) return {};
  BlockHead head;
  head.body_checksum = reader.u64();
  head.stored_bytes = reader.u32();
  head.chunk_bytes = reader.u32();
  const auto type = reader.u64();
  const bool is_chunk = type == static_cast<std::uint64_t>(BlockType::kChunk) &&
                        head.chunk_bytes > 0 && head.chunk_bytes <= kChunkBytesMax;
  const bool is_footer = type == static_cast<std::uint64_t>(BlockType::kFooter) &&
                         head.stored_bytes == kFooterBytes - kBlockHeadBytes;
  if (!is_chunk && !is_footer) return {};
  head.type = is_chunk ? BlockType::kChunk : BlockType::kFooter;
  return head;
}

std::optional<std::string> BlockVerifier::chunk(const BlockHead& head, std::string_view body,
                                                std::uint64_t offset) {
  if (head.body_checksum != checksum(body, seed_ + offset)) return {};
  auto chunk = decompress(body, head.chunk_bytes);
  if (!chunk) return {};
  ++blocks_;
  bytes_ += chunk->size();
  chain_ = chained(chain_, head.body_checksum);
  return chunk;
}

bool BlockVerifier::footer(const BlockHead& head, std::string_view body,
                           std::uint64_t offset) const {
  return head.body_checksum == checksum(body, seed_ + offset) &&
         body == encode_footer(blocks_, bytes_, chain_);
}

}  // namespace holdfast::storage

#include "storage/log/segment.hpp"

#include <fmt/core.h>

#include <algorithm>
#include <charconv>
#include <limits>

#include "base/check.hpp"
#include "base/checksum.hpp"
#include "base/codec.hpp"

namespace holdfast::storage {
namespace {

constexpr std::string_view kSegmentMagic = "HOLDFLOG";
// Long groups are split into records of about this size, so that a crash during the write loses as
// few entries as possible.
constexpr std::size_t kBodyBytesGoal = 1 << 20;
constexpr std::size_t kSplicedPayloadFrom = 8 << 10;
// This bit of a record's type says that a commit index follows the body. Releases up to 0.6.0 take
// an unknown type for a newer format. A bit in the head's reserved bytes would look torn to them.
constexpr std::uint8_t kHasCommitIndex = 0x80;

// The head of a record, without the checksum of the head, which comes first.
struct RecordHead {
  std::uint64_t body_checksum = 0;
  std::uint32_t length = 0;  // of the body, without padding
  std::uint8_t type = 0;
  std::uint64_t synced_through = 0;
};

std::uint64_t padded(std::uint64_t size) {
  return (size + kRecordAlignment - 1) / kRecordAlignment * kRecordAlignment;
}

std::optional<RecordHead> read_head(std::string_view segment, std::uint64_t offset,
                                    std::uint64_t seed, std::uint64_t skipped) {
  const std::uint64_t at = offset - skipped;
  if (segment.size() < kRecordHeadBytes || at > segment.size() - kRecordHeadBytes) return {};
  const auto raw = segment.substr(at, kRecordHeadBytes);
  Reader reader(raw);
  const auto head_checksum = reader.u64();
  RecordHead head;
  head.body_checksum = reader.u64();
  head.length = reader.u32();
  head.type = reader.u8();
  const bool reserved_is_zero = reader.u8() == 0 && reader.u16() == 0;
  head.synced_through = reader.u64();
  // The cheap checks come first, because proven_durable() does them at every eighth byte.
  if (head.type == 0 || !reserved_is_zero || head.synced_through > offset) return {};
  if (head_checksum != checksum(raw.substr(8), seed + offset)) return {};
  return head;
}

// A record that is too short for its commit index keeps the bit, and so has an unknown type.
RecordView split_off_commit_index(RecordView record) {
  constexpr std::size_t kIndexBytes = sizeof(std::uint64_t);
  if ((record.type & kHasCommitIndex) == 0 || record.body.size() < kIndexBytes) return record;
  record.type ^= kHasCommitIndex;
  record.committed = Reader(record.body.substr(record.body.size() - kIndexBytes)).id<Index>();
  record.body.remove_suffix(kIndexBytes);
  return record;
}

void put_hard_state(const raft::HardState& state, Writer& writer) {
  writer.put(state.term);
  writer.put(state.voted_for);
  writer.put(state.votes_from.index);
  writer.put(state.votes_from.term);
}

raft::Position get_position(Reader& reader) {
  return {.index = reader.id<Index>(), .term = reader.id<Term>()};
}

raft::HardState get_hard_state(Reader& reader) {
  return {reader.id<Term>(), reader.id<NodeId>(), get_position(reader)};
}

std::optional<Record> decode_entries(Reader reader) {
  EntriesRecord record;
  record.first = reader.id<Index>();
  const auto count = reader.u32();
  for (std::uint32_t i = 0; i < count && reader.ok(); ++i) {
    raft::Entry entry;
    entry.term = reader.id<Term>();
    const auto kind = raft::entry_kind(reader.u8());
    if (!kind) return {};
    entry.kind = *kind;
    entry.payload = Payload(std::string(reader.bytes()));
    record.entries.push_back(std::move(entry));
  }
  if (!reader.finished() || count == 0) return {};
  return record;
}

}  // namespace

std::string encode(const SegmentHeader& header) {
  std::string out;
  Writer writer(out);
  writer.put_raw(kSegmentMagic);
  writer.put(kLogVersion);
  writer.put(static_cast<std::uint32_t>(kHeaderBytes));
  writer.put(header.identity.directory);
  writer.put(header.identity.node);
  writer.put(header.sequence);
  writer.put(header.file_bytes);
  writer.put(header.previous_end);
  put_hard_state(header.start.hard_state, writer);
  writer.put(header.start.next);
  writer.put(header.start.last_term);
  writer.put(checksum(out, header.sequence));
  CHECK(out.size() == kHeaderBytes);
  return out;
}

std::expected<SegmentHeader, HeaderFlaw> decode_header(std::string_view file,
                                                       std::uint32_t version) {
  if (file.size() < kHeaderBytes) {
    return std::unexpected(HeaderFlaw{"the file is too short for a segment's header"});
  }
  const auto raw = file.substr(0, kHeaderBytes);
  Reader reader(raw);
  if (reader.raw(kSegmentMagic.size()) != kSegmentMagic) {
    return std::unexpected(
        HeaderFlaw{"the segment's header is damaged: it does not begin with HOLDFLOG"});
  }
  if (const auto found = reader.u32(); found != version) {
    std::string mended(raw);
    Writer(mended).patch(kSegmentMagic.size(), version);
    const bool is_changed = decode_header(mended, version).has_value();
    return std::unexpected(HeaderFlaw::of_version("segment", found, kLogVersion, is_changed));
  }
  const auto header_bytes = reader.u32();
  SegmentHeader header;
  header.identity.directory = reader.u64();
  header.identity.node = reader.id<NodeId>();
  header.sequence = reader.u64();
  header.file_bytes = reader.u64();
  header.previous_end = reader.u64();
  header.start.hard_state = get_hard_state(reader);
  header.start.next = reader.id<Index>();
  header.start.last_term = reader.id<Term>();
  const auto covered = raw.substr(0, kHeaderBytes - 8);
  if (header_bytes != kHeaderBytes || reader.u64() != checksum(covered, header.sequence)) {
    return std::unexpected(HeaderFlaw{"the segment's header is damaged: its checksum is wrong"});
  }
  return header;
}

std::string segment_name(std::uint64_t sequence) {
  return fmt::format("{:016x}.seg", sequence);
}

std::optional<std::uint64_t> parse_segment_name(std::string_view name) {
  std::uint64_t sequence = 0;
  std::from_chars(name.begin(), name.end(), sequence, 16);
  return name == segment_name(sequence) ? std::optional(sequence) : std::nullopt;
}

std::uint64_t segment_seed(const Identity& identity, std::uint64_t sequence) {
  std::string bytes;
  Writer writer(bytes);
  writer.put(identity.directory);
  writer.put(identity.node);
  writer.put(sequence);
  return checksum(bytes);
}

RecordWriter::RecordWriter(std::string& out, std::uint64_t seed, std::uint64_t offset,
                           std::uint64_t synced_through)
    : out_(out), seed_(seed), base_(offset - out.size()), synced_through_(synced_through) {
  CHECK(offset % kRecordAlignment == 0 && synced_through <= offset);
}

RecordWriter::RecordWriter(SplicedText& out, std::uint64_t seed, std::uint64_t offset,
                           std::uint64_t synced_through)
    : RecordWriter(out.text(), seed, offset, synced_through) {
  CHECK(out.empty());
  spliced_ = &out;
}

void RecordWriter::hard_state(const raft::HardState& state, Index committed) {
  const auto at = begin();
  Writer writer(out_);
  put_hard_state(state, writer);
  finish(at, RecordType::kHardState, committed);
}

void RecordWriter::reset(raft::Position last) {
  const auto at = begin();
  Writer writer(out_);
  writer.put(last.index);
  writer.put(last.term);
  finish(at, RecordType::kReset);
}

void RecordWriter::entries(Index first, std::span<const raft::Entry> entries, Index committed) {
  while (!entries.empty()) {
    const auto at = begin();
    Writer writer(out_);
    writer.put(first);
    const auto count_at = writer.size();
    writer.put(std::uint32_t{0});
    std::uint32_t count = 0;
    while (count < entries.size() && size() - record_at_ < kBodyBytesGoal) {
      const auto& entry = entries[count++];
      writer.put(entry.term);
      writer.put(static_cast<std::uint8_t>(entry.kind));
      const std::string_view payload = entry.payload.view();
      writer.put(static_cast<std::uint32_t>(payload.size()));
      const bool is_spliced = spliced_ != nullptr && payload.size() >= kSplicedPayloadFrom;
      is_spliced ? spliced_->splice(payload) : writer.put_raw(payload);
    }
    writer.patch(count_at, count);
    first = first.plus(count);
    finish(at, RecordType::kEntries, std::min(committed, first.prev()));
    entries = entries.subspan(count);
  }
}

void RecordWriter::mark() {
  finish(begin(), RecordType::kMark);
}

void RecordWriter::seal() {
  finish(begin(), RecordType::kSeal);
}

std::size_t RecordWriter::begin() {
  const auto at = out_.size();
  record_at_ = size();
  out_.append(kRecordHeadBytes, '\0');
  return at;
}

void RecordWriter::finish(std::size_t at, RecordType type, Index committed) {
  Writer writer(out_);
  auto type_byte = static_cast<std::uint8_t>(type);
  if (committed) {
    type_byte |= kHasCommitIndex;
    writer.put(committed);
  }
  const auto body_at = at + kRecordHeadBytes;
  const auto length = size() - record_at_ - kRecordHeadBytes;
  CHECK(length <= std::numeric_limits<std::uint32_t>::max());
  out_.append(padded(length) - length, '\0');

  const auto seed = seed_ + base_ + record_at_;
  const bool is_whole = out_.size() - body_at == padded(length);
  writer.patch(at + 8, is_whole ? checksum(std::string_view(out_).substr(body_at), seed)
                                : checksum_of_parts(
                                      spliced_->parts_from(record_at_ + kRecordHeadBytes), seed));
  writer.patch(at + 16, static_cast<std::uint32_t>(length));
  writer.patch(at + 20, type_byte);
  writer.patch(at + 24, synced_through_);
  const auto head = std::string_view(out_).substr(at + 8, kRecordHeadBytes - 8);
  writer.patch(at, checksum(head, seed));
}

std::optional<RecordView> read_record(std::string_view segment, std::uint64_t offset,
                                      std::uint64_t seed, std::uint64_t skipped) {
  const auto head = read_head(segment, offset, seed, skipped);
  if (!head) return {};
  const auto rest = segment.substr(offset - skipped + kRecordHeadBytes);
  if (padded(head->length) > rest.size()) return {};
  const auto body = rest.substr(0, padded(head->length));
  const bool whole = head->body_checksum == checksum(body, seed + offset);
  if (!whole) return {};
  return split_off_commit_index({offset, offset + kRecordHeadBytes + body.size(), head->type,
                                 head->synced_through, body.substr(0, head->length)});
}

std::optional<Record> decode(const RecordView& record) {
  Reader reader(record.body);
  const auto if_finished = [&](Record content) {
    return reader.finished() ? std::optional(std::move(content)) : std::nullopt;
  };
  switch (static_cast<RecordType>(record.type)) {
    case RecordType::kHardState:
      return if_finished(get_hard_state(reader));
    case RecordType::kEntries:
      return decode_entries(reader);
    case RecordType::kMark:
      return if_finished(MarkRecord{});
    case RecordType::kSeal:
      return if_finished(SealRecord{});
    case RecordType::kReset:
      return if_finished(ResetRecord{get_position(reader)});
  }
  return {};
}

std::optional<EntriesRecord> decode_entries_from(Index index, const RecordView& record) {
  if (RecordType(record.type) != RecordType::kEntries) return {};
  Reader reader(record.body);
  const auto first = reader.id<Index>();
  if (first.plus(reader.u32()) <= index) return {};
  auto content = decode(record);
  if (!content) return {};
  return std::get<EntriesRecord>(std::move(*content));
}

std::uint64_t record_bytes(std::string_view bytes, std::uint64_t offset, std::uint64_t seed) {
  const auto head = read_head(bytes, offset, seed, offset);
  return head ? kRecordHeadBytes + padded(head->length) : 0;
}

std::uint64_t proven_durable(std::string_view bytes, std::uint64_t offset, std::uint64_t seed) {
  std::uint64_t proven = 0;
  for (std::size_t at = 0; at + kRecordHeadBytes <= bytes.size(); at += kRecordAlignment) {
    if (const auto head = read_head(bytes, offset + at, seed, offset)) {
      proven = std::max(proven, head->synced_through);
    }
  }
  return proven;
}

}  // namespace holdfast::storage

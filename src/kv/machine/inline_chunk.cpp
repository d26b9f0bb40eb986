#include "kv/machine/inline_chunk.hpp"

#include "base/check.hpp"
#include "kv/core/text.hpp"

namespace holdfast::kv {
namespace {

constexpr std::size_t kInlinePartBytes = 256 << 10;

// The bytes of the head of a run, and those that follow each of its pairs.
std::size_t run_head_bytes(Type type) {
  return sizeof(std::uint32_t) + (type == Type::kString ? 0 : 1);
}
std::size_t pair_tail_bytes(Type type) {
  return type == Type::kString ? 0 : sizeof(std::uint32_t);
}

// Returns the length that a value or a piece has in a backup.
std::size_t inline_bytes_of(std::uint32_t mark, Type type, std::string_view stored) {
  Reader in(stored);
  if (mark == kStubs) return get_stub(type, in).length;
  if (mark != kPartStubs) return stored.size();
  const collection::Stub::Cells cells = get_part_stub(type, in).cells;
  return type == Type::kList ? collection::List::piece_bytes_of(cells.count, cells.text)
                             : collection::Stream::piece_bytes_of(cells.count, cells.text);
}

std::expected<std::string, std::string> piece_of(Type type, const NodeRef& stub) {
  Content content = make_content(type);
  const DirectReads reads;
  std::string piece;
  const auto put = [&](auto& value) {
    value.cells().exchange({}, {&stub, 1});
    return value.put_piece(value.piece_at(0), SIZE_MAX, piece) == 0;
  };
  if (read_or([&] { return with_sequence(content, put); }, false)) return piece;
  return std::unexpected(reads.failure());
}

}  // namespace

std::optional<InlineChunk> InlineChunk::of(std::string chunk) {
  InlineChunk result;
  result.chunk_ = std::move(chunk);
  Reader in(result.chunk_);
  const auto kind = get_chunk_kind(in);
  if (!kind) return std::nullopt;
  if (kind == ChunkKind::kOtherKeys) in.u32();
  result.head_bytes_ = result.chunk_.size() - in.remaining();
  const bool has_keys = kind == ChunkKind::kKeys || kind == ChunkKind::kOtherKeys;
  if (has_keys && !result.split(in)) return std::nullopt;
  if (!has_keys && kind != ChunkKind::kColdFiles)
    result.parts_.push_back({0, 0, result.chunk_.size()});
  return result;
}

bool InlineChunk::split(Reader in) {
  while (!in.at_end()) {
    const std::uint32_t number = in.u32();
    const std::uint32_t count = number & ~(kCollections | kStubs);
    const std::uint8_t type = number == count ? 0 : in.u8();
    if (type >= kTypeCount) in.fail();
    for (std::uint32_t i = 0; i < count && in.ok(); ++i) {
      const Item item{chunk_.size() - in.remaining(), Type{type}, number - count, i == 0};
      const Pair pair = pair_of(item, in);
      const std::size_t value = inline_bytes_of(item.mark, item.type, pair.value);
      add(item, kPairBytes + pair.key.size() + value + pair_tail_bytes(item.type));
    }
  }
  return in.ok();
}

void InlineChunk::add(Item item, std::size_t bytes) {
  if (parts_.empty() || parts_.back().bytes >= kInlinePartBytes) {
    parts_.push_back({items_.size(), items_.size(), head_bytes_});
    item.begins_run = true;
  }
  parts_.back().bytes += bytes + (item.begins_run ? run_head_bytes(item.type) : 0);
  ++parts_.back().end;
  items_.push_back(item);
}

// A stub is stored like a string, whatever the type of its value.
Pair InlineChunk::pair_of(const Item& item, Reader& in) {
  return get_pair(item.mark == kStubs ? Type::kString : item.type, in);
}

std::expected<std::string, std::string> InlineChunk::read(const Item& item, const Pair& pair,
                                                          ColdStorage& storage) {
  Reader in(pair.value);
  if (item.mark == kPartStubs) {
    const StoredPart part = get_part_stub(item.type, in);
    return piece_of(item.type, part.make_stub(storage.file(part.record.file)));
  }
  const StoredStub stub = get_stub(item.type, in);
  return storage.file(stub.file)->read(stub.offset, stub.length);
}

void InlineChunk::expect_reads(const Part& part, ColdStorage& storage) const {
  for (const Item& item : std::span(items_).subspan(part.first, part.end - part.first)) {
    if ((item.mark & kStubs) == 0) continue;
    Reader in(std::string_view(chunk_).substr(item.offset));
    Reader bytes(pair_of(item, in).value);
    const StoredStub stub = get_stub(item.type, bytes);
    storage.file(stub.file)->expect_read(stub.offset, stub.length);
  }
}

std::expected<std::string, std::string> InlineChunk::make(std::size_t part,
                                                          ColdStorage& storage) const {
  if (items_.empty()) return chunk_;
  expect_reads(parts_[part], storage);
  std::string made = chunk_.substr(0, head_bytes_);
  made.reserve(parts_[part].bytes);
  Writer out(made);
  std::size_t run = 0;
  std::uint32_t pairs = 0;
  for (std::size_t at = parts_[part].first; at < parts_[part].end; ++at) {
    const Item& item = items_[at];
    if (item.begins_run) {
      run = out.size();
      pairs = 0;
      out.put(pairs);
      if (item.type != Type::kString) out.put(std::to_underlying(item.type));
    }
    out.patch(run, ++pairs | mark_of_run(item.type, false));
    Reader in(std::string_view(chunk_).substr(item.offset));
    Pair pair = pair_of(item, in);
    std::expected<std::string, std::string> record;
    if ((item.mark & kStubs) != 0) {
      record = read(item, pair, storage);
      if (!record) {
        return std::unexpected("the value of the key '" + printable(pair.key, 128) +
                               "' can't be read: " + record.error());
      }
      pair.value = *record;
    }
    put_pair(pair, out);
    if (item.type != Type::kString) out.put(pair.piece | (pair.is_complete ? 0 : kContinued));
  }
  CHECK(made.size() == parts_[part].bytes);
  return made;
}

}  // namespace holdfast::kv

#include "kv/shards/move_records.hpp"

#include <utility>

#include "kv/shards/string_sender.hpp"
#include "kv/store/shifted_times.hpp"

namespace holdfast::kv {

void MoveRecord::encode(Writer& out) const {
  out.put(kind == Kind::kPair ? std::to_underlying(pair.type) : std::to_underlying(kind));
  if (writes_key()) put_pair(pair, out);
  if (kind == Kind::kPair && pair.type != Type::kString) out.put(pair.piece);
  if (kind == Kind::kRemoval) out.put_bytes(pair.key);
  if (kind == Kind::kScript) out.put_bytes(pair.value);
}

MoveRecord MoveRecord::decode(Reader& in) {
  const std::uint8_t first = in.u8();
  if (first < kTypeCount) return {Kind::kPair, get_pair(Type{first}, in)};
  MoveRecord record{Kind{first}};
  if (record.kind < Kind::kPadding) in.fail();
  if (record.writes_key()) record.pair = get_pair(Type::kString, in);
  if (record.kind == Kind::kRemoval) record.pair.key = in.bytes();
  if (record.kind == Kind::kScript) record.pair.value = in.bytes();
  return record;
}

void for_each_moved_key(
    std::string_view records,
    absl::FunctionRef<void(std::string_view key, std::size_t record_bytes)> visit) {
  for (Reader in(records); !in.at_end();) {
    const std::size_t before = in.remaining();
    const MoveRecord record = MoveRecord::decode(in);
    if (!in.ok() || !record.writes_key()) continue;
    const bool may_reserve = record.kind == MoveRecord::Kind::kStringChange;
    const std::size_t reserved = may_reserve ? reserved_by_string_change(record.pair.value) : 0;
    visit(record.pair.key, before - in.remaining() + reserved);
  }
}

void ChunkWriter::put(const MoveRecord& record) {
  Writer out(records_);
  record.encode(out);
}

void ChunkWriter::put_value(const Entry& entry, std::string_view value, std::uint32_t piece) {
  const Pair pair{entry.key(), value, entry.expires_ms(), entry.revision(), entry.type(), piece};
  std::string buffer;
  put({MoveRecord::Kind::kPair, shifted_pair(pair, shift_, buffer)});
}

void ChunkWriter::put_change(const Entry& entry, std::string_view change) {
  put({entry.type() == Type::kString ? MoveRecord::Kind::kStringChange
                                     : MoveRecord::Kind::kCollectionChange,
       {entry.key(), change, shift_(entry.expires_ms()), entry.revision()}});
}

std::string ChunkWriter::finish() {
  if (records_.empty() && is_full()) put({MoveRecord::Kind::kPadding});
  return std::move(records_);
}

}  // namespace holdfast::kv

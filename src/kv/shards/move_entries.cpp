#include "kv/shards/move_entries.hpp"

#include <algorithm>

#include "base/integer.hpp"
#include "kv/store/entry.hpp"

namespace holdfast::kv {

void FieldWriter::put(SlotSpan span) {
  put(std::uint64_t{span.first});
  put(std::uint64_t{span.last});
}

void FieldWriter::put(const SlotSet& slots) {
  Writer out(words.emplace_back());
  slots.encode(out);
}

void FieldWriter::put(const ChunkId& id) {
  put(id.from);
  put(id.step);
  put(id.number);
}

void FieldWriter::put(MovedRevisions revisions) {
  put(revisions.last);
  put(revisions.all_changed);
}

bool FieldReader::get(std::string_view& bytes) {
  if (words.empty()) return false;
  bytes = words.front();
  words = words.subspan(1);
  return true;
}

bool FieldReader::get(std::uint64_t& number) {
  std::string_view word;
  if (!get(word)) return false;
  const auto parsed = parse_unsigned<std::uint64_t>(word);
  number = parsed.value_or(0);
  return parsed.has_value();
}

bool FieldReader::get(Index& step) {
  std::uint64_t number = 0;
  if (!get(number) || number == 0) return false;
  step = Index(number);
  return true;
}

bool FieldReader::get(ShardId& shard) {
  std::uint64_t number = 0;
  if (!get(number) || number == 0 || number > kShardsMax) return false;
  shard = ShardId(number);
  return true;
}

bool FieldReader::get(SlotSpan& span) {
  std::uint64_t first = 0, last = 0;
  if (!get(first) || !get(last) || first > last || last >= kSlotCount) return false;
  span = {static_cast<std::uint16_t>(first), static_cast<std::uint16_t>(last)};
  return true;
}

bool FieldReader::get(SlotSet& slots) {
  std::string_view word;
  if (!get(word)) return false;
  Reader in(word);
  slots = SlotSet::decode(in);
  return in.finished();
}

bool FieldReader::get(ChunkId& id) {
  return get(id.from) && get(id.step) && get(id.number);
}

bool FieldReader::get(MovedRevisions& revisions) {
  return get(revisions.last) && get(revisions.all_changed) &&
         std::max(revisions.last, revisions.all_changed) <= Entry::kRevisionMax / 2;
}

}  // namespace holdfast::kv

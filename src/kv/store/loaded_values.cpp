#include "kv/store/loaded_values.hpp"

namespace holdfast::kv {

const Content& LoadedValues::load(std::string_view key, const ColdValue& value) {
  constexpr std::uint64_t kCopyOverheadBytes = 160;
  const ColdPlace& place = value.place;
  const RecordId record{place.file()->id(), place.offset()};
  if (const auto found = by_record_.find(record); found != by_record_.end()) {
    copies_.splice(copies_.begin(), copies_, found->second);
    return found->second->content;
  }
  ++disk_reads_;
  read_bytes_ += value.summary.weight;
  const auto bytes = place.file()->read(place.offset(), place.length());
  auto content = bytes ? decode_record(*bytes, value.summary) : std::nullopt;
  if (!content) {
    place.file()->suspect();
    note_damage({std::string(key), value.summary,
                 bytes ? "its record holds another value" : bytes.error()});
    throw UnreadableValue();
  }
  const bool is_string = value.summary.type == Type::kString;
  const std::uint64_t memory =
      kCopyOverheadBytes + (is_string ? value.summary.weight : bytes_of(*content));
  copies_.push_front({record, std::move(*content), memory});
  by_record_.emplace(record, copies_.begin());
  bytes_ += memory;
  return copies_.front().content;
}

void LoadedValues::forget(const ColdPlace& place) {
  const auto found = by_record_.find(RecordId(place.file()->id(), place.offset()));
  if (found != by_record_.end()) drop(found->second);
}

void LoadedValues::trim() {
  while (bytes_ > limit_bytes_) drop(std::prev(copies_.end()));
}

void LoadedValues::drop(std::list<Copy>::iterator copy) {
  bytes_ -= copy->bytes;
  by_record_.erase(copy->record);
  copies_.erase(copy);
}

// The list is bounded. Damage that is left out is found again when the Cooler next tries to empty
// the file.
void LoadedValues::note_damage(DamagedValue value) {
  constexpr std::size_t kNotedMax = 1 << 16;
  if (damage_.size() < kNotedMax) damage_.push_back(std::move(value));
}

}  // namespace holdfast::kv

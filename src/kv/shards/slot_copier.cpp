#include "kv/shards/slot_copier.hpp"

#include <utility>

#include "kv/store/key_scan.hpp"

namespace holdfast::kv {
namespace {

bool awaits_disk(const Entry* entry) {
  if (entry == nullptr || !entry->is_cold()) return false;
  const ColdPlace& place = entry->cold().place;
  return !place.file()->loaded_values().has_copy(place);
}

}  // namespace

void SlotCopier::note_change(std::optional<std::string_view> key, ChangedBytes bytes) {
  was_flushed_ |= !key;
  if (!key) return;
  const std::uint16_t slot = key_slot(*key);
  if (!span_.contains(slot) || slot > next_slot_) return;
  if (!changed_.contains(*key)) changed_.emplace(*key);
  large_.note_change(*key, bytes);
}

// A chunk ends before a key that was cooled during the wait, unless that is its first key. So the
// first key is fetched again. The number of tries is limited, because clients may keep changing it.
bool SlotCopier::fetch_values(const Keyspace& keyspace, std::size_t bytes) {
  constexpr std::size_t kKeysMax = 256;
  constexpr int kRefetchesMax = 3;
  if (fetched_) {
    if (!fetched_->is_complete()) return false;
    const Entry* first = due_.empty() ? nullptr : keyspace.tables().find(due_.front());
    if (!awaits_disk(first) || refetches_ == kRefetchesMax) return true;
    ++refetches_;
    fetched_->add(first->cold());
    return false;
  }
  if (keyspace.cold().keys == 0 || was_flushed_) return true;
  ValueHold& values = fetched_.emplace();
  refetches_ = large_.is_sending() ? kRefetchesMax : 0;
  if (large_.is_sending()) {
    large_.fetch_parts(bytes, values);
    return values.is_complete();
  }
  std::uint64_t weight = 0;
  for (std::size_t at = 0; at < kKeysMax && weight < bytes; ++at) {
    if (at == due_.size() && !find_more_keys(keyspace)) break;
    const Entry* entry = keyspace.tables().find(due_[at]);
    if (entry == nullptr) continue;
    if (entry->is_cold()) values.add(entry->cold());
    const collection::CellRange first_cells{0, cells_within(entry->cells(), bytes) + 1};
    for_each_part(entry->cells(), first_cells, [&](const PartStub& part, collection::CellRange) {
      values.add(part.record());
      return true;
    });
    weight += entry->value_weight();
  }
  return values.is_complete();
}

std::string SlotCopier::next_chunk(const Keyspace& keyspace, const Scripts& scripts,
                                   std::size_t bytes) {
  if (was_flushed_) return {};
  const std::optional<ValueHold> fetched = std::exchange(fetched_, {});
  ChunkWriter chunk(bytes, shift_);
  const auto has_more = [&] {
    return large_.is_sending() || unfinished_ || !due_.empty() || find_more_keys(keyspace);
  };
  if (has_more()) large_.maybe_refresh(bytes);
  while (!chunk.is_full() && has_more()) {
    if (large_.is_sending()) {
      large_.put_next(keyspace, chunk);
    } else if (unfinished_) {
      put_next_piece(chunk);
    } else if (chunk.used() > 0 && keyspace.cold().keys > 0 &&
               awaits_disk(keyspace.tables().find(due_.front()))) {
      break;
    } else {
      put_key(keyspace, due_.front(), chunk);
      due_.pop_front();
    }
  }
  // Copy the cached scripts too, because some clients send a script once and then use EVALSHA at
  // whichever shard has the key.
  for (const auto& [hash, kept] : scripts.all()) {
    if (chunk.is_full()) break;
    if (kept.used && sent_scripts_.insert(hash).second)
      chunk.put({MoveRecord::Kind::kScript, {{}, kept.source}});
  }
  return chunk.finish();
}

// Queues the next keys of the slots for sending. Expired keys that are still stored are included,
// so that their expiry event is not lost: the shard that finally removes them reports it.
bool SlotCopier::find_more_keys(const Keyspace& keyspace) {
  constexpr std::size_t kKeysFound = 1000;
  std::vector<PositionedKey> keys;
  while (keys.empty() && next_slot_ <= span_.last) {
    next_position_ = keyspace.size_of_slot(next_slot_) == 0
                         ? 0
                         : add_keys(keyspace, next_slot_, next_position_, kKeysFound, keys, true)
                               .next.value_or(0);
    if (next_position_ == 0) ++next_slot_;
  }
  for (const PositionedKey& key : keys) due_.emplace_back(key.key);
  return !keys.empty();
}

void SlotCopier::put_key(const Keyspace& keyspace, const std::string& key, ChunkWriter& chunk) {
  changed_.erase(key);
  const Entry* entry = keyspace.tables().find(key);
  if (entry != nullptr && large_.wants(keyspace, *entry)) return large_.send(keyspace, *entry);
  large_.forget(keyspace, key);
  if (entry == nullptr) {
    chunk.put({MoveRecord::Kind::kRemoval, {key, {}}});
  } else if (entry->type() == Type::kString) {
    chunk.put_value(*entry, entry->view());
  } else {
    unfinished_ = {resident_copy(*entry)};
  }
}

void SlotCopier::put_next_piece(ChunkWriter& chunk) {
  auto& [entry, number, next] = unfinished_.value();
  std::string piece;
  next = put_piece(entry->content(), next, chunk.room(), piece);
  chunk.put_value(*entry, piece, number++);
  if (next == 0) unfinished_.reset();
}

void SlotCopier::begin_round() {
  large_.begin_round();
  while (!changed_.empty()) due_.push_back(std::move(changed_.extract(changed_.begin()).value()));
}

SlotCopier::Backlog SlotCopier::backlog(const Keyspace& keyspace) const {
  Backlog backlog;
  if (was_flushed_) return backlog;
  std::uint64_t effort_left = 4'000'000;
  for (const std::string& key : changed_) {
    const Entry* entry = keyspace.tables().find(key);
    const std::uint64_t bytes =
        entry == nullptr ? key.size() + kPairBytes : large_.backlog(*entry, effort_left);
    backlog.bytes += bytes;
    if (bytes <= backlog.largest_bytes) continue;
    backlog.largest_key = key;
    backlog.largest_bytes = bytes;
  }
  return backlog;
}

}  // namespace holdfast::kv

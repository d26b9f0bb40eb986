#include "kv/store/keyspace_snapshot.hpp"

#include <algorithm>
#include <utility>

#include "base/check.hpp"
#include "kv/core/command.hpp"
#include "kv/store/snapshot_chunk.hpp"

namespace holdfast::kv {

// Writes runs of pairs until the chunk has the requested size.
class KeyRuns {
 public:
  explicit KeyRuns(const ChunkTarget& target)
      : chunk_(target.chunk),
        files_(target.files),
        begin_(chunk_.size()),
        bytes_(std::max<std::size_t>(target.bytes, 1)) {}

  bool has_room() const { return chunk_.size() - begin_ + extra_bytes_ < bytes_; }
  bool is_empty() const { return chunk_.size() == begin_; }
  // Skipping or destroying an entry takes time too: about as much as writing this many bytes.
  void count_skipped() { extra_bytes_ += 8; }
  void count_destroyed() { extra_bytes_ += 64; }

  void put(const Entry& entry) {
    begin_pair(Type::kString, 0);
    Writer out(chunk_);
    put_pair({entry.key(), entry.view(), entry.expires_ms(), entry.revision()}, out);
  }
  void put_stub(const Entry& entry) {
    begin_pair(entry.type(), kStubs);
    const ColdFileRef& file = entry.cold().place.file();
    files_.try_emplace(file->id(), file);
    stub_.clear();
    Writer stub(stub_);
    kv::put_stub(entry.cold(), stub);
    Writer out(chunk_);
    put_pair({entry.key(), stub_, entry.expires_ms(), entry.revision()}, out);
  }
  // Writes the next piece of a collection; see List::put_piece(). `piece` is its number.
  std::uint64_t put_piece(const Entry& entry, std::uint32_t piece, std::uint64_t next) {
    if (!entry.has_parts()) {
      return put_framed(entry, piece, kCollections, [&](std::size_t bytes) {
        return kv::put_piece(entry.content(), next, bytes, chunk_);
      });
    }
    return with_sequence(entry.content(), [&](const auto& value) {
      std::uint64_t index = value.cell_of_piece(next);
      const std::uint64_t end = first_cold_cell(value.root(), {index, value.count()});
      if (end > index || end == value.count() || value.piece_at(index) != next) {
        return put_framed(entry, piece, kCollections, [&](std::size_t bytes) {
          return value.put_piece(next, bytes, end, chunk_);
        });
      }
      const PartStub& part = as_part(node_with(*value.root(), index));
      files_.try_emplace(part.file().id(), part.record().place.file());
      return put_framed(entry, piece, kPartStubs, [&](std::size_t /*bytes*/) {
        Writer out(chunk_);
        put_part_stub(part, out);
        return value.piece_at(end + part.cells.count);
      });
    });
  }
  // A piece ends at each stub, so a value with parts may have many in one chunk.
  std::uint64_t put_pieces(const Entry& entry, std::uint32_t& piece, std::uint64_t next) {
    do {
      next = put_piece(entry, piece++, next);
    } while (next != 0 && entry.has_parts() && has_room());
    return next;
  }

  void end_run() {
    if (pairs_ == 0) return;
    Writer(chunk_).patch(run_, std::exchange(pairs_, 0) | mark_);
  }

 private:
  // Writes a pair whose value is appended by put_value(bytes), which returns the next position.
  template <class PutValue>
  std::uint64_t put_framed(const Entry& entry, std::uint32_t piece, std::uint32_t mark,
                           const PutValue& put_value) {
    begin_pair(entry.type(), mark);
    Writer out(chunk_);
    out.put_bytes(entry.key());
    out.put_bytes({});
    const std::size_t begin = chunk_.size();
    const std::uint64_t next = put_value(bytes_ - std::min(bytes_, begin - begin_));
    const std::size_t size = chunk_.size() - begin;
    out.patch(begin - sizeof(std::uint32_t), static_cast<std::uint32_t>(size));
    out.put(entry.expires_ms());
    out.put(entry.revision());
    out.put(next == 0 ? piece : piece | kContinued);
    return next;
  }

  // Makes sure that the current run has this type and mark, and counts a pair.
  void begin_pair(Type type, std::uint32_t mark) {
    if (type != type_ || mark != mark_) end_run();
    type_ = type;
    mark_ = mark;
    if (pairs_++ > 0) return;
    Writer out(chunk_);
    run_ = out.size();
    out.put(pairs_);
    if (mark != 0) out.put(static_cast<std::uint8_t>(type));
  }

  std::string& chunk_;
  ColdFiles& files_;
  std::size_t begin_;
  std::size_t bytes_;
  std::size_t extra_bytes_ = 0;  // see count_skipped()
  std::size_t run_ = 0;          // offset at which the current run begins
  std::uint32_t pairs_ = 0;      // in the current run
  Type type_ = Type::kString;    // of the current run
  std::uint32_t mark_ = 0;       // of the current run; see mark_of_run()
  std::string stub_;             // reused, so that a stub does not allocate
};

void KeyspaceSnapshot::before_change(const EntryHandle& entry) {
  keep_old_version(entry);
}

void KeyspaceSnapshot::before_erase(std::uint16_t slot, Table::Iterator at) {
  keep_old_version(*at);
  if (is_walking(slot) && at_ == at) ++*at_;
}

// The snapshot then reads the part again from its beginning, and skips what it has written.
void KeyspaceSnapshot::forget_entry(std::uint16_t slot) {
  if (is_walking(slot)) at_.reset();
}

void KeyspaceSnapshot::keep_old_version(const EntryHandle& entry) {
  if (entry->done_snapshot == number_) return;
  entry->done_snapshot = number_;
  old_versions_.push_back(entry.clone());
  old_version_bytes_ += snapshot_bytes_of(*entry) - kPairBytes;
}

bool KeyspaceSnapshot::needs_tables() const {
  return taken_.empty() && slot_ < kSlotCount;
}

// Begins again with the first slot, so that the entries already written are also destroyed chunk by
// chunk.
void KeyspaceSnapshot::take_tables(std::vector<Slot> slots, std::size_t bytes) {
  CHECK(needs_tables());
  taken_ = std::move(slots);
  taken_bytes_ = bytes;
  slot_ = 0;
  position_ = 0;
  at_.reset();
}

bool KeyspaceSnapshot::put_next(std::vector<Slot>& live, const ChunkTarget& target,
                                collection::Garbage& garbage) {
  KeyRuns out(target);
  if (unfinished_) continue_collection(out, garbage);
  put_old_versions(out, garbage);
  if (live.empty() && taken_.empty()) slot_ = kSlotCount;
  while (slot_ < kSlotCount && can_begin_entry(out)) {
    std::vector<Slot>& slots = taken_.empty() ? live : taken_;
    if (!at_ && position_ == 0) {
      const auto has_keys = [](const Slot& slot) { return !slot.entries.empty(); };
      const Slot* next = std::find_if(&slots[slot_], &slots.back(), has_keys);
      slot_ = static_cast<std::uint16_t>(next - slots.data());
      if (slot_ + 1 < kSlotCount) slots[slot_ + 1].entries.part_of(0).prefetch_bucket(0);
    }
    put_part(slots[slot_].entries, out, garbage);
  }
  out.end_run();
  return !out.is_empty() || slot_ < kSlotCount;
}

bool KeyspaceSnapshot::can_begin_entry(const KeyRuns& out) const {
  return !unfinished_ && out.has_room();
}

void KeyspaceSnapshot::put(const EntryHandle& entry, KeyRuns& out) {
  if (entry->is_cold()) return out.put_stub(*entry);
  if (entry->type() == Type::kString) return out.put(*entry);
  std::uint32_t piece = 0;
  const std::uint64_t next = out.put_pieces(*entry, piece, 0);
  if (next != 0) unfinished_ = Unfinished{entry.clone(), piece, next};
}

void KeyspaceSnapshot::continue_collection(KeyRuns& out, collection::Garbage& garbage) {
  auto& [entry, piece, next] = *unfinished_;
  next = out.put_pieces(*entry, piece, next);
  out.end_run();
  if (next != 0) return;
  entry.discard_large(garbage);
  unfinished_.reset();
}

void KeyspaceSnapshot::put_old_versions(KeyRuns& out, collection::Garbage& garbage) {
  for (; !old_versions_.empty() && can_begin_entry(out); old_versions_.pop_back()) {
    const EntryHandle& entry = old_versions_.back();
    put(entry, out);
    out.end_run();
    old_version_bytes_ -= snapshot_bytes_of(*entry) - kPairBytes;
    entry.discard_large(garbage);
  }
}

void KeyspaceSnapshot::put_part(SlotTable& slot, KeyRuns& out, collection::Garbage& garbage) {
  const Table& part = slot.part_of(position_);
  const auto next = slot.next_part(position_);
  const auto end = Table::end();
  auto at = at_ ? *at_ : part.begin();
  for (Lookahead ahead(at); at != end && can_begin_entry(out);) {
    ahead.advance();
    const auto here = at;
    ++at;
    Entry& entry = **here;
    if (entry.done_snapshot == number_) {
      out.count_skipped();
    } else {
      put(*here, out);
      entry.done_snapshot = number_;
    }
    if (taken_.empty()) continue;
    out.count_destroyed();
    destroy(slot, here, garbage);  // also deletes the part after its last entry
  }
  out.end_run();
  at_ = at;
  if (at != end) return;
  at_.reset();
  position_ = next.value_or(0);
  if (!next) ++slot_;
}

void KeyspaceSnapshot::destroy(SlotTable& slot, Table::Iterator at, collection::Garbage& garbage) {
  taken_bytes_ -= snapshot_bytes_of(**at);
  at->discard_large(garbage);
  slot.erase(position_, at);
}

}  // namespace holdfast::kv

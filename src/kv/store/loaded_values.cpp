#include "kv/store/loaded_values.hpp"
#include "base/check.hpp"

#include <algorithm>

namespace holdfast::kv {
namespace {

constexpr std::uint64_t kCopyOverheadBytes = 192;
// A stub remembers a read for this many generations; see LoadedValues::generation().
constexpr std::uint16_t kGenerationsRemembered = 4;

}  // namespace

void ColdRead::execute() {
  const ColdPlace& place = value.place;
  auto bytes = place.file()->read(place.offset(), place.length());
  if (!bytes) {
    result = std::unexpected(std::move(bytes.error()));
  } else if (auto content = decode_record(*bytes, value.summary)) {
    result = std::move(*content);
  } else {
    place.file()->suspect();
    result = std::unexpected("its record holds another value");
  }
}

std::pair<LoadedValues::CopyRef, bool> LoadedValues::find_or_add(const ColdValue& value) {
  const auto [found, is_new] = by_record_.try_emplace(id_of(value.place));
  if (is_new) {
    pinned_.copies.push_front({found->first, &pinned_, ValueHold::bytes_of(value)});
    found->second = pinned_.copies.begin();
    pinned_.bytes += found->second->bytes;
  }
  return {found->second, is_new};
}

// If another thread is reading the value, it is read again here, because that thread may still have
// other reads before it. A failure is reported only once, so the next load tries the disk again.
LoadedValues::CopyRef LoadedValues::find_or_read(const ColdValue& value) {
  if (is_disk_forbidden_ && !has_copy(value.place)) throw UnreadableValue();
  const CopyRef copy = find_or_add(value).first;
  if (copy->state != State::kReading) return copy;
  ColdRead read{value};
  if (disk_wait_) {
    read.took = disk_wait_([&read] { read.execute(); });
  } else {
    read.execute();
  }
  count_read(read);
  ++counts_.blocking_reads;
  counts_.blocking_bytes += value.summary.weight;
  fill(copy, std::move(read));
  if (copy->state == State::kLoaded) requeue(copy);
  return copy;
}

LoadedValues::CopyRef LoadedValues::find_or_read(const Entry& entry) {
  const CopyRef copy = find_or_read(entry.cold());
  if (copy->state == State::kLoaded) return copy;
  note_damage({std::string(entry.key()), entry.cold().summary, copy->content.error()});
  drop(copy);
  throw UnreadableValue();
}

const Content& LoadedValues::load(const PartStub& part) {
  const std::size_t copies_before = by_record_.size();
  const CopyRef copy = find_or_read(part.record());
  if (copy->state != State::kLoaded) {
    if (parts_.users.empty()) parts_.users.emplace_back();
    for (const std::string& key : parts_.users)
      note_damage({key, part.summary(), copy->content.error(), collection::share(part)});
    drop(copy);
    throw UnreadableValue();
  }
  if (by_record_.size() > copies_before) note_passed(copy);
  const std::uint32_t last_use = std::exchange(copy->used_in_turn, turn_);
  if (last_use == 0) parts_.bytes_in_turn += copy->bytes;
  if (last_use != turn_) {
    copy->is_left = false;
    requeue(copy);
  }
  if (const auto follows = std::exchange(copy->follows, std::nullopt)) {
    if (const auto before = by_record_.find(*follows); before != by_record_.end()) {
      before->second->is_left = true;
      requeue(before->second);
    }
  }
  return *copy->content;
}

// A scan drops the parts that it has read itself. No other copy may go before the next trim().
void LoadedValues::note_passed(CopyRef copy) {
  constexpr std::size_t kKeptPartsMin = 2;
  constexpr std::uint64_t kKeptBytesMin = 1 << 20;
  parts_.passed.emplace_back(copy->record, copy->bytes);
  parts_.passed_bytes += copy->bytes;
  while (parts_.passed.size() > kKeptPartsMin &&
         parts_.passed_bytes > std::max(limits_.recent_bytes / 2, kKeptBytesMin)) {
    const auto [record, bytes] = parts_.passed.front();
    parts_.passed.pop_front();
    parts_.passed_bytes -= bytes;
    const auto found = by_record_.find(record);
    if (found != by_record_.end() && found->second->queue == &recent_) drop(found->second);
  }
}

void LoadedValues::note_user(std::string_view key) {
  if (parts_.users.empty() || parts_.users.back() != key) parts_.users.emplace_back(key);
}

void LoadedValues::read_ahead(const PartStub& part, bool is_urgent) {
  if (reading_bytes_ > 4 * limits_.ahead_bytes || part.file().is_suspect()) return;
  const auto [copy, is_new] = find_or_add(part.record());
  if (is_new) request(copy, part.record(), is_urgent);
  copy->is_ahead = true;
  if (std::exchange(copy->is_left, false)) requeue(copy);
}

// Two stubs may stand for cells of one record.
void LoadedValues::note_order(const PartStub& first, const PartStub& second) {
  const RecordId before = id_of(first.record().place);
  const auto found = by_record_.find(id_of(second.record().place));
  if (found != by_record_.end() && found->first != before) found->second->follows = before;
}

bool LoadedValues::is_followed(const ColdPlace& place) const {
  const auto found = by_record_.find(id_of(place));
  return found != by_record_.end() && (found->second->used_in_turn != 0 || found->second->is_ahead);
}

bool LoadedValues::was_used_in_turn(const ColdPlace& place) const {
  const auto found = by_record_.find(id_of(place));
  return found != by_record_.end() && found->second->used_in_turn == turn_;
}

std::uint64_t LoadedValues::window_for(std::uint64_t weight) const {
  return std::min(limits_.ahead_bytes,
                  3 * limits_.part_weight + 2 * (weight + parts_.bytes_in_turn));
}

void LoadedValues::request(CopyRef copy, const ColdValue& value, bool is_urgent) {
  copy->is_urgent = is_urgent;
  wanted_.push_back({value, is_urgent});
  reading_bytes_ += ValueHold::bytes_of(value);
}

// A third use promotes a copy, and so does a second one if the copy was dropped in between. Many
// scans use each value twice in a row, for example with HLEN and HGETALL. So any other second use
// promotes it only while the frequent copies take less than Limits::used_twice_bytes.
void LoadedValues::use(const Entry& entry) {
  const CopyRef copy = find_or_read(entry);
  if (std::exchange(copy->used_in_turn, turn_) == turn_) return;
  copy->is_left = false;
  if (!copy->is_frequent) {
    const std::uint16_t last = entry.read_generation();
    const int age = (generation() + Entry::kGenerationMax - last) % Entry::kGenerationMax;
    const bool has_returned = copy->uses == 0 && last != 0 && age <= kGenerationsRemembered;
    const bool has_room = frequent_.bytes + copy->bytes <= limits_.used_twice_bytes;
    copy->is_frequent = ++copy->uses > (has_room ? 1 : 2) || has_returned;
    counts_.promoted_bytes += copy->is_frequent ? copy->bytes : 0;
    entry.set_read_generation(generation());
  }
  requeue(copy);
}

// Generations measure time in bytes read: kGenerationsRemembered of them pass while as many bytes
// are read as the frequent copies may take. They are numbered from 1, and the numbers wrap around.
std::uint16_t LoadedValues::generation() const {
  return static_cast<std::uint16_t>(generation_ % Entry::kGenerationMax + 1);
}

void LoadedValues::count_read(const ColdRead& read) {
  ++counts_.reads;
  counts_.read_time += read.took;
  generation_bytes_ += ValueHold::bytes_of(read.value);
  if (generation_bytes_ < limits_.frequent_bytes / kGenerationsRemembered) return;
  generation_bytes_ = 0;
  ++generation_;
}

bool LoadedValues::has_copy(const ColdPlace& place) const {
  const auto found = by_record_.find(id_of(place));
  return found != by_record_.end() && found->second->state != State::kReading;
}

void LoadedValues::finish(ColdRead read) {
  reading_bytes_ -= ValueHold::bytes_of(read.value);
  count_read(read);
  const auto found = by_record_.find(id_of(read.value.place));
  if (found == by_record_.end() || found->second->state != State::kReading) return;
  const CopyRef copy = found->second;
  fill(copy, std::move(read));
  if (copy->state == State::kFailed && copy->holds == 0) return drop(copy);
  requeue(copy);
}

void LoadedValues::fill(CopyRef copy, ColdRead read) {
  copy->state = read.result ? State::kLoaded : State::kFailed;
  copy->content = std::move(read.result);
  if (!copy->content || read.value.summary.type == Type::kString) return;
  pinned_.bytes -= copy->bytes;
  copy->bytes = kCopyOverheadBytes + bytes_of(*copy->content);
  pinned_.bytes += copy->bytes;
}

// Moves the copy to the front of the queue in which it belongs, or to the back if it was left.
void LoadedValues::requeue(CopyRef copy) {
  const bool is_pinned = copy->holds > 0 || copy->state == State::kReading;
  Queue& from = *copy->queue;
  Queue& to = is_pinned ? pinned_ : copy->is_frequent ? frequent_ : recent_;
  to.copies.splice(copy->is_left ? to.copies.end() : to.copies.begin(), from.copies, copy);
  from.bytes -= copy->bytes;
  to.bytes += copy->bytes;
  copy->queue = &to;
}

// A held copy loses its value at once. The rest of it goes when the last hold is released.
void LoadedValues::drop(CopyRef copy) {
  if (std::exchange(copy->state, State::kForgotten) != State::kForgotten)
    by_record_.erase(copy->record);
  copy->queue->bytes -= std::exchange(copy->bytes, 0);
  copy->content = Content();
  if (copy->holds == 0) copy->queue->copies.erase(copy);
}

void LoadedValues::forget(const ColdPlace& place) {
  const auto found = by_record_.find(id_of(place));
  if (found != by_record_.end()) drop(found->second);
}

void LoadedValues::forget_unheld(const ColdPlace& place) {
  const auto found = by_record_.find(id_of(place));
  if (found != by_record_.end() && found->second->queue != &pinned_) drop(found->second);
}

void LoadedValues::relocate(const ColdPlace& from, const ColdPlace& to) {
  const auto found = by_record_.find(id_of(from));
  if (found == by_record_.end() || found->second->state != State::kLoaded) return;
  const CopyRef copy = found->second;
  if (!by_record_.try_emplace(id_of(to), copy).second) return;
  by_record_.erase(std::exchange(copy->record, id_of(to)));
}

void LoadedValues::begin_turn(const Limits& limits) {
  limits_ = limits;
  ++turn_;
  parts_.bytes_in_turn = 0;
  trim();
}

void LoadedValues::trim() {
  parts_.users.clear();
  if (std::exchange(parts_.passed_bytes, 0) > 0) parts_.passed.clear();
  while (recent_.bytes > limits_.recent_bytes) drop(std::prev(recent_.copies.end()));
  while (frequent_.bytes > limits_.frequent_bytes) drop(std::prev(frequent_.copies.end()));
}

// The list is bounded. Damage that is left out is found again when the Cooler next tries to empty
// the file.
void LoadedValues::note_damage(DamagedValue value) {
  constexpr std::size_t kNotedMax = 1 << 16;
  if (damage_.size() < kNotedMax) damage_.push_back(std::move(value));
}

LoadedValues& loaded_values_of_parts(const Entry& entry) {
  LoadedValues* loaded = nullptr;
  for_each_part(entry.cells(), kAllCells, [&](const PartStub& part, collection::CellRange) {
    loaded = &part.file().loaded_values();
    return false;
  });
  CHECK(loaded != nullptr);
  return *loaded;
}

std::uint64_t ValueHold::bytes_of(const ColdValue& value) {
  return kCopyOverheadBytes + std::max(value.summary.weight, value.place.length());
}

// An urgent read does not wait for an ordinary one of the same value, which may be far back in
// line.
void ValueHold::add(const ColdValue& value, bool is_urgent) {
  loaded_ = &value.place.file()->loaded_values();
  const auto [copy, is_new] = loaded_->find_or_add(value);
  const bool overtakes =
      is_urgent && !copy->is_urgent && copy->state == LoadedValues::State::kReading;
  if (is_new || overtakes) loaded_->request(copy, value, is_urgent);
  copies_.push_back(copy);
  if (copy->holds++ == 0) loaded_->requeue(copy);
  bytes_ += bytes_of(value);
  if (account_ != nullptr) *account_ += bytes_of(value);
}

bool ValueHold::is_complete() const {
  while (complete_ < copies_.size() && copies_[complete_]->state != LoadedValues::State::kReading)
    ++complete_;
  return complete_ == copies_.size();
}

// NOLINTNEXTLINE(bugprone-exception-escape): only a lack of memory can throw, which is fatal.
void ValueHold::swap(ValueHold& other) noexcept {
  std::swap(loaded_, other.loaded_);
  std::swap(account_, other.account_);
  std::swap(bytes_, other.bytes_);
  copies_.swap(other.copies_);
  std::swap(complete_, other.complete_);
}

void ValueHold::release() {
  using enum LoadedValues::State;
  if (account_ != nullptr) *account_ -= bytes_;
  for (const LoadedValues::CopyRef copy : copies_) {
    if (--copy->holds > 0) continue;
    if (copy->state == kFailed || copy->state == kForgotten) {
      loaded_->drop(copy);
    } else {
      loaded_->requeue(copy);
    }
  }
}

}  // namespace holdfast::kv

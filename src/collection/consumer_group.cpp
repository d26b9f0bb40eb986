#include "collection/consumer_group.hpp"

#include <array>
#include <string>
#include <vector>

#include "base/check.hpp"
#include "base/checksum.hpp"
#include "base/work_meter.hpp"

namespace holdfast::collection {
namespace {

constexpr std::size_t kNumberBytes = 8;
constexpr std::size_t kPairBytes = 2 * kNumberBytes;  // two times

using SortedCells = Tree<Order::kSorted>;

// The bytes of a name, so that no name is the beginning of another one, and of two numbers.
std::string name_and(std::string_view name, std::uint64_t first, std::uint64_t second) {
  std::string bytes(OrderedNumber(name.size()).view());
  bytes += name;
  bytes += OrderedNumber(first).view();
  bytes += OrderedNumber(second).view();
  return bytes;
}

std::string_view name_in(const Cell& cell) {
  const std::string_view text = cell.text();
  return text.substr(kNumberBytes, text.size() - kNumberBytes - kPairBytes);
}

std::strong_ordering compare_names(std::string_view a, std::string_view b) {
  return a.size() != b.size() ? a.size() <=> b.size() : a <=> b;
}

// The first cell with the name, or the place at which it would be.
Cursor find_name(const SortedCells& cells, std::string_view name) {
  count_work(Effort::kIdSearch, depth_of(cells.count()));
  count_work(Effort::kCopy, 4 * name.size());
  return cells.find(name.size(),
                    [&](const Cell& cell) { return compare_names(name_in(cell), name); });
}

Cursor search_owned(const Tree<Order::kOwners>& owned, std::string_view name, StreamId id) {
  count_work(Effort::kIdSearch, depth_of(owned.count()));
  return owned.find(name.size(), [&](const Cell& cell) {
    const OwnerCell other = OwnerCell::read(cell);
    const auto order = compare_names(other.consumer, name);
    return order != 0 ? order : other.id <=> id;
  });
}

Cursor find_owned(const Tree<Order::kOwners>& owned, std::string_view name, StreamId id) {
  count_work(Effort::kCopy, 16 * name.size());
  return search_owned(owned, name, id);
}

// Returns the blob with the name for a new OwnerCell at this place, or null if the name is short.
Ref<Blob> common_name(Cursor place, std::string_view name) {
  if (name.size() <= OwnerCell::kShortNameMax) return {};
  const auto has_name = [&] { return !place.at_end() && OwnerCell::read(*place).consumer == name; };
  return has_name() || (place.previous() && has_name()) ? (*place).share_blob()
                                                        : Blob::make_common(name);
}

}  // namespace

void ConsumerGroup::Consumer::encode(Writer& out) const {
  out.put_bytes(name);
  out.put(seen_ms);
  out.put(active_ms);
}

void ConsumerGroup::Pending::encode(Writer& out) const {
  id.encode(out);
  out.put_bytes(consumer);
  out.put(delivered_ms);
  out.put(deliveries);
}

void ConsumerGroup::put_head(Writer& out) const {
  last_delivered.encode(out);
  out.put(static_cast<std::uint8_t>(entries_read.has_value()));
  out.put(entries_read.value_or(0));
}

void ConsumerGroup::set_head(Reader& in) {
  last_delivered = StreamId::decode(in);
  const bool is_known = in.u8() == 1;
  entries_read = in.u64();
  if (!is_known) entries_read.reset();
}

std::uint64_t ConsumerGroup::bytes() const {
  return sizeof(*this) + consumers_.bytes() + pending_.bytes() + owned_.bytes();
}

std::uint64_t ConsumerGroup::piece_bytes() const {
  constexpr std::uint64_t kHeadBytes = kIdBytes + 1 + kNumberBytes;
  constexpr std::uint64_t kPartBytes = 1 + sizeof(std::uint32_t);  // its kind, and a name's length
  const std::uint64_t names_and_times = consumers_.text_bytes() - kNumberBytes * consumers();
  return kHeadBytes + kPartBytes * consumers() + names_and_times +
         (kPartBytes + kIdBytes + kPairBytes) * pending() + pending_.text_bytes();
}

std::uint64_t ConsumerGroup::digest() const {
  const std::array<std::uint64_t, 5> numbers = {last_delivered.ms, last_delivered.seq,
                                                entries_read ? *entries_read + 1 : 0,
                                                consumers_.sum().digest, pending_.sum().digest};
  return checksum({reinterpret_cast<const char*>(numbers.data()), sizeof(numbers)});
}

ConsumerGroup ConsumerGroup::clone() const {
  ConsumerGroup group;
  group.last_delivered = last_delivered;
  group.entries_read = entries_read;
  group.consumers_ = consumers_.clone();
  group.pending_ = pending_.clone();
  group.owned_ = owned_.clone();
  return group;
}

void ConsumerGroup::discard(Garbage& garbage) {
  consumers_.discard(garbage);
  pending_.discard(garbage);
  owned_.discard(garbage);
}

ConsumerGroup::Consumer ConsumerGroup::consumer_of(const Cell& cell) {
  count_work(Effort::kVisit, 1);
  const std::string_view name = name_in(cell);
  const std::string_view times = cell.text().substr(kNumberBytes + name.size());
  return {name, OrderedNumber::read(times), OrderedNumber::read(times.substr(kNumberBytes))};
}

std::optional<ConsumerGroup::Consumer> ConsumerGroup::find_consumer(std::string_view name) const {
  const Cursor at = find_name(consumers_, name);
  if (at.at_end() || name_in(*at) != name) return std::nullopt;
  return consumer_of(*at);
}

bool ConsumerGroup::set_consumer(const Consumer& consumer) {
  count_work(Effort::kIdChange, depth_of(consumers()));
  const auto& [name, seen_ms, active_ms] = consumer;
  const Cursor at = find_name(consumers_, name);
  const bool exists = !at.at_end() && name_in(*at) == name;
  const NewCell cell({}, name_and(name, seen_ms, active_ms));
  if (exists) {
    consumers_.replace(at, cell);
  } else {
    consumers_.insert(at, cell);
  }
  return !exists;
}

std::optional<std::uint64_t> ConsumerGroup::erase_consumer(std::string_view name,
                                                           Garbage& garbage) {
  const Cursor at = find_name(consumers_, name);
  if (at.at_end() || name_in(*at) != name) return std::nullopt;
  const std::string same_name(name);  // the argument may be a view of the group
  consumers_.erase(at);
  const std::uint64_t first = first_owned(same_name);
  const std::uint64_t count = pending_of(same_name);
  erase_from_pending(first, count, garbage);
  for (auto& removed : owned_.cut(first, first + count)) removed.discard(garbage);
  return count;
}

// Erases `count` entries of one consumer from pending_, beginning with this index in owned_.
// Consumers often get many entries in a row. Such entries are next to each other in pending_ as
// well, and are cut off together.
void ConsumerGroup::erase_from_pending(std::uint64_t first, std::uint64_t count, Garbage& garbage) {
  constexpr std::uint64_t kFew = 32;
  if (count == 0) return;
  const auto index_of = [&](const Cell& cell) { return find(OwnerCell::read(cell).id).index(); };
  const std::uint64_t begin = index_of(*owned_.at(first));
  const std::uint64_t end = index_of(*owned_.at(first + count - 1)) + 1;
  if (end - begin == count) {
    count_work(Effort::kCut, depth_of(pending()));
    for (auto& removed : pending_.cut(begin, end)) removed.discard(garbage);
  } else if (count > kFew) {
    erase_from_pending(first, count / 2, garbage);
    erase_from_pending(first + count / 2, count - count / 2, garbage);
  } else {
    std::vector<std::uint64_t> indexes;
    owned_.visit(first, count, Direction::kForward,
                 [&](const Cell& cell) { indexes.push_back(index_of(cell)); });
    // Each leaf with one of the entries gets a new digest.
    constexpr std::uint64_t kInLeaf = 50;
    count_work(Effort::kVisit, std::min(end - begin, kInLeaf * count));
    pending_.erase(indexes);
  }
}

Cursor ConsumerGroup::find(StreamId id) const {
  count_work(Effort::kIdSearch, depth_of(pending()));
  return pending_.find(id.ms, [&](const Cell& cell) { return PendingCell::id_of(cell) <=> id; });
}

ConsumerGroup::Pending ConsumerGroup::pending_of(const Cell& cell) {
  count_work(Effort::kVisit, 1);
  const auto [id, consumer, delivered_ms, deliveries] = PendingCell::read(cell);
  return {id, consumer, delivered_ms, deliveries};
}

std::optional<ConsumerGroup::Pending> ConsumerGroup::find_pending(StreamId id) const {
  const Cursor at = find(id);
  if (at.at_end() || PendingCell::id_of(*at) != id) return std::nullopt;
  return pending_of(*at);
}

void ConsumerGroup::set_pending(const Pending& pending) {
  count_work(Effort::kIdChange, 2 * depth_of(pending_.count()));
  const std::string name(pending.consumer);  // it may be a view of the group
  CHECK(find_consumer(name));
  erase_pending(pending.id);
  const Cursor place = find_owned(owned_, name, pending.id);
  const Ref<Blob> blob = common_name(place, name);
  owned_.insert(place, OwnerCell{pending.id, name}.make(blob));
  pending_.insert(
      find(pending.id),
      PendingCell{pending.id, name, pending.delivered_ms, pending.deliveries}.make(blob));
}

bool ConsumerGroup::erase_pending(StreamId id) {
  const Cursor at = find(id);
  if (at.at_end() || PendingCell::id_of(*at) != id) return false;
  count_work(Effort::kIdChange, 2 * depth_of(pending()));
  owned_.erase(find_owned(owned_, pending_of(*at).consumer, id));
  pending_.erase(at);
  return true;
}

std::uint64_t ConsumerGroup::first_owned(std::string_view consumer) const {
  count_work(Effort::kCopy, 4 * consumer.size());
  return search_owned(owned_, consumer, StreamId()).index();
}

std::uint64_t ConsumerGroup::pending_of(std::string_view consumer) const {
  count_work(Effort::kIdSearch, depth_of(pending()));
  const Cursor end = owned_.find(consumer.size(), [&](const Cell& cell) {
    return compare_names(OwnerCell::read(cell).consumer, consumer) > 0
               ? std::strong_ordering::greater
               : std::strong_ordering::less;
  });
  return end.index() - first_owned(consumer);
}

std::uint64_t ConsumerGroup::pending_below(std::string_view consumer, StreamId id) const {
  return find_owned(owned_, consumer, id).index() - first_owned(consumer);
}

}  // namespace holdfast::collection

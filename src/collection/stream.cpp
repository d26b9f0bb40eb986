#include "collection/stream.hpp"

#include <algorithm>
#include <array>

#include "base/check.hpp"
#include "base/checksum.hpp"
#include "base/codec.hpp"
#include "base/work_meter.hpp"

namespace holdfast::collection {
namespace {

constexpr unsigned char kLong = EntryCell::kLong;

void put_string(std::string_view text, std::string& packed) {
  if (text.size() < kLong) {
    packed += static_cast<char>(text.size());
    packed += text;
  } else {
    packed += static_cast<char>(kLong);
    Writer(packed).put_bytes(text);
  }
}

// Returns the number of strings, or zero if the bytes are malformed.
std::size_t count_strings(std::string_view packed) {
  Reader in(packed);
  std::size_t strings = 0;
  for (; !in.at_end(); ++strings) {
    const std::size_t length = in.u8();
    if (length < kLong) {
      in.raw(length);
    } else if (in.bytes().size() < kLong) {
      return 0;  // there must be one form only, so that equal entries have equal digests
    }
  }
  return in.ok() ? strings : 0;
}

// Limits for the name lists of a stream, so that streams with ever new names stay as fast.
constexpr std::size_t kNameListsMax = 16;
constexpr std::size_t kNameListBytesMax = 1000;

// A piece of a serialized stream consists of these parts. The first byte of each part is its kind.
enum class Part : std::uint8_t {
  kStream,  // last id, max deleted id, entries added, u8 number of name lists, name lists; only at
            // the beginning
  kEntry,   // id, and the other bytes of the entry, in the plain form of EntryCell
  kGroup,   // name, last delivered id, u8 whether entries_read is known, entries_read
  kConsumer,  // of the last group: name, times
  kPending,   // of the last group: id, name of the consumer, time, number of deliveries
};

void put_kind(Part kind, Writer& out) {
  out.put(static_cast<std::uint8_t>(kind));
}

void put_entry(const Cell& cell, Writer& out) {
  EntryCell::parts(cell).id.encode(out);
  EntryCell::Buffer buffer;
  out.put_bytes(EntryCell::plain_fields(cell, buffer));
}

bool add_consumer(Reader& in, ConsumerGroup& group) {
  const auto consumer = ConsumerGroup::Consumer::decode(in);
  return in.ok() && group.set_consumer(consumer);
}

bool add_pending(Reader& in, ConsumerGroup& group) {
  const auto pending = ConsumerGroup::Pending::decode(in);
  if (!in.ok() || !group.find_consumer(pending.consumer) || group.find_pending(pending.id))
    return false;
  group.set_pending(pending);
  return true;
}

}  // namespace

std::uint64_t Stream::bytes() const {
  std::uint64_t bytes = sizeof(Stream) + entries_.bytes();
  for (const std::string& names : name_lists_) bytes += sizeof(names) + names.size();
  return bytes + groups.bytes();
}

std::uint64_t Stream::weight() const {
  constexpr std::uint64_t kGroupWeight = 128;
  std::uint64_t weight = entries_.weight();
  for (const std::string& names : name_lists_) weight += names.size();
  return weight + kGroupWeight * groups.size() + groups.weight();
}

std::uint64_t Stream::digest() const {
  const std::array<std::uint64_t, 6> numbers = {last_id.ms,        last_id.seq,
                                                max_deleted_id.ms, max_deleted_id.seq,
                                                entries_added,     entries_.sum().digest};
  std::uint64_t digest = checksum({reinterpret_cast<const char*>(numbers.data()), sizeof(numbers)});
  for (const std::string& names : name_lists_) digest = checksum(names, digest);
  for (const auto& [name, group] : groups) digest += checksum(name, group.digest());
  return digest;
}

Stream Stream::clone() const {
  Stream stream;
  stream.last_id = last_id;
  stream.max_deleted_id = max_deleted_id;
  stream.entries_added = entries_added;
  stream.groups = groups;
  stream.name_lists_ = name_lists_;
  stream.recent_names_ = recent_names_;
  stream.entries_ = entries_.clone();
  return stream;
}

Stream Stream::slice(CellRange range) const {
  Stream stream;
  stream.name_lists_ = name_lists_;
  stream.entries_ = entries_.slice(range);
  stream.last_id = last_id;
  return stream;
}

void Stream::discard(Garbage& garbage) {
  entries_.discard(garbage);
  groups.discard(garbage);
  *this = Stream();
}

std::uint64_t Stream::count_below(StreamId id) const {
  count_work(Effort::kIdSearch, depth_of(count()));
  return entries_.index_of(id);
}

NewCell Stream::make_cell(StreamId id, std::string_view fields) {
  const bool may_share = fields[0] == 0 && fields.size() <= sizeof(EntryCell::Buffer);
  if (!may_share) return EntryCell::make(id, fields);
  std::string names;
  std::string values(1, '\0');
  Fields({}, fields.substr(1)).visit([&](std::string_view name, std::string_view value) {
    put_string(name, names);
    put_string(value, values);
  });
  const Ref<Blob> common =
      values.size() <= NewCell::kShortMax ? recent_names_.use(id, names) : Ref<Blob>();
  return EntryCell::make(id, common ? values : fields, common);
}

Stream::Entry Stream::entry_of(const Cell& cell) const {
  count_work(Effort::kVisit, 1);
  const EntryCell::Parts parts = EntryCell::parts(cell);
  const std::size_t list = parts.name_list;
  const std::string_view names = list == 0 ? parts.names : name_lists_[list - 1];
  return {parts.id, Fields(names, parts.strings, cell.mark)};
}

std::size_t Stream::name_list(std::string_view names) {
  const auto found = std::ranges::find(name_lists_, names);
  const auto number = static_cast<std::size_t>(found - name_lists_.begin()) + 1;
  if (found != name_lists_.end()) return number;
  if (number > kNameListsMax || names.size() > kNameListBytesMax) return 0;
  name_lists_.emplace_back(names);
  return number;
}

void Stream::append(StreamId id, std::span<const std::string_view> fields) {
  count_work(Effort::kIdChange, depth_of(count()));
  CHECK(id > last_id && !fields.empty() && fields.size() % 2 == 0);
  std::string names, packed;
  for (std::size_t i = 0; i < fields.size(); i += 2) put_string(fields[i], names);
  const std::size_t list = name_list(names);
  packed += static_cast<char>(list);
  for (std::size_t i = 0; i < fields.size(); ++i) {
    if (list == 0 || i % 2 == 1) put_string(fields[i], packed);
  }
  entries_.append(make_cell(id, packed));
  last_id = id;
  ++entries_added;
}

void Stream::pack(std::string_view text, std::string& packed) {
  put_string(text, packed);
}

void Stream::append_packed(StreamId id, std::string_view names, std::string& values) {
  CHECK(id > last_id);
  const std::size_t list = name_list(names);
  if (list == 0) {
    std::vector<std::string_view> fields;  // plain strings stay valid after the visit
    Fields(names, std::string_view(values).substr(1))
        .visit([&](std::string_view name, std::string_view value) {
          fields.insert(fields.end(), {name, value});
        });
    return append(id, fields);
  }
  values[0] = static_cast<char>(list);
  entries_.append(EntryCell::make(id, values));
  last_id = id;
  ++entries_added;
}

bool Stream::erase(StreamId id) {
  const std::uint64_t index = count_below(id);
  if (index == count() || entries_.id_at(index) != id) return false;
  count_work(Effort::kIdChange, depth_of(count()));
  entries_.erase(index);
  max_deleted_id = std::max(max_deleted_id, id);
  return true;
}

void Stream::trim(std::uint64_t index, std::uint64_t count, Garbage& garbage) {
  if (count > 0) count_work(Effort::kCut, depth_of(this->count()));
  entries_.erase({index, index + count}, garbage);
}

std::uint64_t Stream::bytes_of(std::uint64_t index, std::uint64_t count) const {
  count_work(Effort::kVisit, count);
  constexpr std::uint64_t kPackedIdBytes = 8;  // Redis stores the difference to an earlier id
  std::uint64_t bytes = 0;
  entries_.visit(index, count, Direction::kForward, [&](const Cell& cell) {
    bytes += kPackedIdBytes + EntryCell::fields_bytes(cell);
    return true;
  });
  return bytes;
}

std::optional<Stream::Entry> Stream::find_entry(StreamId id) const {
  count_work(Effort::kIdSearch, depth_of(count()));
  return entries_.find(id).transform([this](const Cell& cell) { return entry_of(cell); });
}

std::uint64_t Stream::put_piece(std::uint64_t next, std::size_t bytes, std::uint64_t end,
                                std::string& piece) const {
  const std::size_t begin = piece.size();
  Writer out(piece);
  bool is_full = false;
  const auto has_room = [&] {
    ++next;
    is_full = piece.size() - begin >= bytes;
    return !is_full;
  };
  std::uint64_t first = 0;  // number of the first part of a section
  // Calls put(index, count) for the parts of a section that are still to be written.
  const auto put_section = [&](std::uint64_t parts, const auto& put) {
    const std::uint64_t after = first + parts;
    if (!is_full && next < after) put(next - first, after - next);
    first = after;
  };

  put_section(1, [&](std::uint64_t, std::uint64_t) {
    put_kind(Part::kStream, out);
    put_head(out);
    has_room();
  });
  put_section(count(), [&](std::uint64_t index, std::uint64_t /*count*/) {
    entries_.visit(index, end - index, Direction::kForward, [&](const Cell& cell) {
      put_kind(Part::kEntry, out);
      put_entry(cell, out);
      return has_room();
    });
    is_full |= end < count();
  });
  for (const auto& [name, group] : groups) {
    put_section(1, [&](std::uint64_t, std::uint64_t) {
      put_kind(Part::kGroup, out);
      out.put_bytes(name);
      group.put_head(out);
      has_room();
    });
    put_section(group.consumers(), [&](std::uint64_t index, std::uint64_t count) {
      group.visit_consumers(index, count, [&](const ConsumerGroup::Consumer& consumer) {
        put_kind(Part::kConsumer, out);
        consumer.encode(out);
        return has_room();
      });
    });
    put_section(group.pending(), [&](std::uint64_t index, std::uint64_t count) {
      group.visit_pending(index, count, [&](const ConsumerGroup::Pending& pending) {
        put_kind(Part::kPending, out);
        pending.encode(out);
        return has_room();
      });
    });
  }
  return next == first ? 0 : next;
}

std::uint64_t Stream::piece_bytes_of(std::uint64_t entries, std::uint64_t text_bytes) {
  return (1 + kIdBytes + sizeof(std::uint32_t)) * entries + text_bytes;
}

std::uint64_t Stream::piece_bytes() const {
  constexpr std::uint64_t kLengthBytes = sizeof(std::uint32_t);
  constexpr std::uint64_t kStreamPartBytes = 1 + 2 * kIdBytes + sizeof(entries_added) + 1;
  std::uint64_t bytes = kStreamPartBytes + piece_bytes_of(count(), entries_.text_bytes());
  for (const std::string& names : name_lists_) bytes += kLengthBytes + names.size();
  return bytes + (1 + kLengthBytes) * groups.size() + groups.piece_bytes();
}

std::string Stream::shifted_piece(std::string_view piece, TimeShift shift) {
  std::string shifted;
  Writer out(shifted);
  Reader in(piece);
  while (in.ok() && !in.at_end()) {
    const Part kind{in.u8()};
    put_kind(kind, out);
    if (kind == Part::kConsumer) {
      ConsumerGroup::Consumer::decode(in).shifted(shift).encode(out);
    } else if (kind == Part::kPending) {
      ConsumerGroup::Pending::decode(in).shifted(shift).encode(out);
    } else if (kind == Part::kEntry) {
      StreamId::decode(in).encode(out);
      out.put_bytes(in.bytes());
    } else if (kind == Part::kGroup) {
      out.put_bytes(in.bytes());
      ConsumerGroup group;
      group.set_head(in);
      group.put_head(out);
    } else if (Stream stream; kind == Part::kStream && stream.set_head(in)) {
      stream.put_head(out);
    } else {
      in.fail();
    }
  }
  return in.ok() ? shifted : std::string(piece);
}

bool Stream::has_name_lists_of(const Stream& older) const {
  return std::ranges::mismatch(older.name_lists_, name_lists_).in1 == older.name_lists_.end();
}

void Stream::put_head(Writer& out) const {
  last_id.encode(out);
  max_deleted_id.encode(out);
  out.put(entries_added);
  out.put(static_cast<std::uint8_t>(name_lists_.size()));
  for (const std::string& names : name_lists_) out.put_bytes(names);
}

bool Stream::set_head(Reader& in) {
  const StreamId last = StreamId::decode(in);
  if (count() > 0 && last < id_at(count() - 1)) return false;
  last_id = last;
  max_deleted_id = StreamId::decode(in);
  entries_added = in.u64();
  const std::size_t lists = in.u8();
  for (std::size_t number = 1; number <= lists; ++number) {
    const std::string_view names = in.bytes();
    if (count_strings(names) == 0 || name_list(names) != number) return false;
  }
  return in.ok();
}

std::uint64_t Stream::put_entries(std::uint64_t index, std::uint64_t count, std::size_t bytes,
                                  Writer& out) const {
  std::uint64_t written = 0;
  entries_.visit(index, count, Direction::kForward, [&](const Cell& cell) {
    put_entry(cell, out);
    ++written;
    return out.size() < bytes;
  });
  return written;
}

bool Stream::insert_entry(Reader& in) {
  const StreamId id = StreamId::decode(in);
  const std::string_view fields = in.bytes();
  if (!in.ok() || id > last_id || !is_valid(fields)) return false;
  const std::uint64_t index = is_after_entries(id) ? count() : count_below(id);
  if (index < count() && entries_.id_at(index) == id) return false;
  entries_.insert(index, make_cell(id, fields));
  return true;
}

bool Stream::is_valid(std::string_view fields) const {
  if (fields.empty()) return false;
  const auto list = static_cast<unsigned char>(fields[0]);
  const std::size_t strings = count_strings(fields.substr(1));
  if (list == 0) return strings > 0 && strings % 2 == 0;
  return list <= name_lists_.size() && strings == count_strings(name_lists_[list - 1]);
}

bool Stream::add_piece(std::string_view piece) {
  Reader in(piece);
  while (!in.at_end()) {
    if (!add_part(in) || !in.ok()) return false;
  }
  return true;
}

bool Stream::add_stub(const Ref<Node>& stub) {
  const Stub::Cells& added = as_stub(*stub).cells;
  if (!is_after_entries(added.first) || added.last > last_id || !groups.empty()) return false;
  entries_.exchange({count(), count()}, {&stub, 1});
  return true;
}

bool Stream::add_part(Reader& in) {
  switch (static_cast<Part>(in.u8())) {
    case Part::kStream:
      if (count() > 0 || !groups.empty()) return false;
      name_lists_.clear();
      return set_head(in);
    case Part::kEntry: {
      const StreamId id = StreamId::decode(in);
      const std::string_view fields = in.bytes();
      const bool is_next = is_after_entries(id);
      if (!in.ok() || !is_next || id > last_id || !groups.empty() || !is_valid(fields)) {
        return false;
      }
      entries_.append(make_cell(id, fields));
      return true;
    }
    case Part::kGroup: {
      const std::string_view name = in.bytes();
      if (!groups.empty() && name <= groups.last().first) return false;
      groups[name].set_head(in);
      return true;
    }
    case Part::kConsumer:
      return !groups.empty() && add_consumer(in, groups[groups.last().first]);
    case Part::kPending:
      return !groups.empty() && add_pending(in, groups[groups.last().first]);
  }
  return false;
}

}  // namespace holdfast::collection

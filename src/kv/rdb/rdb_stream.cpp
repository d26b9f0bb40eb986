#include <algorithm>
#include <array>
#include <map>
#include <vector>

#include "base/integer.hpp"
#include "base/work_meter.hpp"
#include "kv/rdb/listpack.hpp"
#include "kv/rdb/rdb_value.hpp"
#include "kv/store/stream_count.hpp"

// Streams in RDB files. The entries are in listpacks. The first strings of a listpack are:
//   number of entries, number of deleted entries, number of fields, the names of these fields, 0
// and each entry is:
//   flags, milliseconds and sequence number of its id, both minus those of the listpack's id,
//   the values of the fields; or the number of fields, and names and values,
//   the number of these strings

namespace holdfast::kv {
namespace {

using collection::ConsumerGroup;
using collection::Stream;
using collection::StreamId;
using Format = PackedReader::Format;

using enum rdb::Type;

constexpr std::uint64_t kIsDeleted = 1;
constexpr std::uint64_t kHasSameFields = 2;

StreamId read_id(RdbReader& in) {
  const std::uint64_t ms = in.length();
  return {ms, in.length()};
}

void put_id(StreamId id, std::string& out) {
  put_rdb_length(id.ms, out);
  put_rdb_length(id.seq, out);
}

// An id as the key of a tree: 16 bytes, the highest first.
StreamId read_key(RdbReader& in) {
  const std::uint64_t ms = in.big(8);
  return {ms, in.big(8)};
}

std::string key_of(StreamId id) {
  std::string key;
  put_big(id.ms, 8, key);
  put_big(id.seq, 8, key);
  return key;
}

void read_entries(StreamId first, PackedReader& packed, Stream& stream, RdbReader& in) {
  const std::uint64_t count = packed.next_number() + packed.next_number();
  std::vector<std::string> names;
  for (std::uint64_t i = packed.next_number(); i > 0 && packed.ok(); --i) {
    names.emplace_back(packed.next());
  }
  packed.next();
  std::vector<std::string> texts;
  for (std::uint64_t i = 0; i < count && packed.ok() && in.ok(); ++i) {
    const std::uint64_t flags = packed.next_number();
    // A difference of 2^63 or more is stored as a negative number.
    const auto ms_after = parse_integer(packed.next());
    if (!ms_after || (*ms_after < 0 && !in.reads_all_encodings())) return in.fail();
    const std::uint64_t ms = first.ms + static_cast<std::uint64_t>(*ms_after);
    // This difference may be negative if the milliseconds are not equal.
    const std::int64_t seq = parse_integer(packed.next()).value_or(0);
    const StreamId id{ms, first.seq + static_cast<std::uint64_t>(seq)};
    const bool has_names = (flags & kHasSameFields) == 0;
    const std::uint64_t fields = has_names ? packed.next_number() : names.size();
    texts.clear();
    for (std::uint64_t field = 0; field < fields && packed.ok(); ++field) {
      texts.emplace_back(has_names ? packed.next() : std::string_view(names[field]));
      if (!has_names) in.count_repeated(names[field].size());
      texts.emplace_back(packed.next());
    }
    packed.next();
    if ((flags & kIsDeleted) != 0) continue;
    if (!packed.ok() || texts.empty() || id <= stream.last_id) return in.fail();
    const std::vector<std::string_view> views(texts.begin(), texts.end());
    stream.append(id, views);
  }
  if (!packed.ok() || !packed.at_end()) in.fail();
}

struct StoredDelivery {
  std::uint64_t ms;
  std::uint64_t count;
};

// Skips the consumers if `group` is null.
void read_consumers(unsigned type, std::map<StreamId, StoredDelivery> pending, ConsumerGroup* group,
                    RdbReader& in) {
  for (std::uint64_t count = in.length(); count > 0 && in.ok(); --count) {
    const std::string name = in.string();
    const std::uint64_t seen_ms = in.little(8);
    const std::uint64_t active_ms = type < kStream3 ? seen_ms : in.little(8);
    // Redis writes -1 for a consumer that was never active.
    const ConsumerGroup::Consumer consumer{name, seen_ms, active_ms == UINT64_MAX ? 0 : active_ms};
    if (group != nullptr && !group->set_consumer(consumer)) in.fail();
    for (std::uint64_t owned = in.length(); owned > 0 && in.ok(); --owned) {
      const StreamId id = read_key(in);
      if (group == nullptr) continue;
      in.count_repeated(2 * name.size());
      const auto delivery = pending.extract(id);
      if (!in.ok() || delivery.empty()) return in.fail();
      group->set_pending({id, name, delivery.mapped().ms, delivery.mapped().count});
    }
  }
  // XNACK has released these entries. See IMPORT XNACK for how they are stored.
  for (std::uint64_t count = type < kStream5 ? 0 : in.length(); count > 0 && in.ok(); --count) {
    const auto delivery = pending.extract(read_key(in));
    if (group == nullptr) continue;
    if (!in.ok() || delivery.empty()) return in.fail();
    group->set_consumer({});
    group->set_pending(
        {.id = delivery.key(), .consumer = "", .deliveries = delivery.mapped().count});
  }
  if (!pending.empty()) in.fail();
}

// Redis 8.6 remembers which entries each producer has added lately, for the option IDMP of XADD.
std::uint64_t skip_producers(RdbReader& in) {
  in.length();  // for how long
  in.length();  // how many at most
  const std::uint64_t count = in.length();
  for (std::uint64_t producers = count; producers > 0 && in.ok(); --producers) {
    in.string();
    for (std::uint64_t entries = in.length(); entries > 0 && in.ok(); --entries) {
      in.string();
      read_id(in);
    }
  }
  in.length();  // two counters
  in.length();
  return count;
}

void read_group(unsigned type, Stream* stream, RdbReader& in) {
  const std::string name = in.string();
  ConsumerGroup group;
  group.last_delivered = read_id(in);
  if (type >= kStream2) {
    const std::uint64_t entries_read = in.length();
    if (entries_read != UINT64_MAX) group.entries_read = entries_read;
  } else if (stream != nullptr && stream->count() == stream->entries_added) {
    // The counts differ if the entries were read separately.
    group.entries_read = added_up_to(*stream, group.last_delivered, kRules);
  }
  std::map<StreamId, StoredDelivery> pending;
  for (std::uint64_t count = in.length(); count > 0 && in.ok(); --count) {
    const StreamId id = read_key(in);
    const StoredDelivery delivery{in.little(8), in.length()};
    if (stream != nullptr && !pending.emplace(id, delivery).second) in.fail();
  }
  read_consumers(type, std::move(pending), stream == nullptr ? nullptr : &group, in);
  if (stream == nullptr) return;
  if (stream->groups.find(name) != nullptr) in.fail();
  stream->groups[name] = std::move(group);
}

void put_group(const std::string& name, const ConsumerGroup& group, std::string& out) {
  count_work(Effort::kGroupChange);
  put_rdb_string(name, out);
  put_id(group.last_delivered, out);
  put_rdb_length(group.entries_read.value_or(UINT64_MAX), out);
  put_rdb_length(group.pending(), out);
  group.visit_pending(0, group.pending(), [&](const ConsumerGroup::Pending& pending) {
    out += key_of(pending.id);
    put_little(pending.delivered_ms, 8, out);
    put_rdb_length(pending.deliveries, out);
  });
  put_rdb_length(group.consumers(), out);
  group.visit_consumers(0, group.consumers(), [&](const ConsumerGroup::Consumer& consumer) {
    put_rdb_string(consumer.name, out);
    put_little(consumer.seen_ms, 8, out);
    const std::uint64_t owned = group.pending_of(consumer.name);
    put_rdb_length(owned, out);
    group.visit_pending_of(consumer.name, 0, owned, [&](StreamId id) { out += key_of(id); });
  });
}

}  // namespace

std::uint64_t put_items(const RdbHead& head, const Stream& stream, std::string& out) {
  constexpr std::uint64_t kEntriesMax = 100;
  constexpr std::size_t kBytesMax = 4096;
  const auto fields_of = [](const Stream::Entry& entry) {
    std::array<std::vector<std::string>, 2> fields;  // names and values
    entry.fields.visit([&](std::string_view name, std::string_view value) {
      fields[0].emplace_back(name);
      fields[1].emplace_back(value);
    });
    return fields;
  };
  std::uint64_t count = 0;
  for (std::uint64_t begin = 0; begin < stream.count(); ++count) {
    const StreamId first = stream.id_at(begin);
    const std::vector<std::string> names = fields_of(stream.at(begin))[0];
    Listpack entries(head.has_short_lengths);
    std::uint64_t size = 0;
    const std::uint64_t size_max = std::min(kEntriesMax, stream.count() - begin);
    stream.visit(begin, size_max, collection::Direction::kForward, [&](const Stream::Entry& entry) {
      const auto fields = fields_of(entry);
      const bool is_same = fields[0] == names;
      entries.add(static_cast<std::int64_t>(is_same ? kHasSameFields : 0));
      entries.add(static_cast<std::int64_t>(entry.id.ms - first.ms));
      entries.add(static_cast<std::int64_t>(entry.id.seq - first.seq));
      const auto fields_count = static_cast<std::int64_t>(names.size());
      if (!is_same) entries.add(static_cast<std::int64_t>(fields[0].size()));
      for (std::size_t i = 0; i < fields[0].size(); ++i) {
        if (!is_same) entries.add(fields[0][i]);
        entries.add(fields[1][i]);
      }
      entries.add(is_same ? fields_count + 3 : static_cast<std::int64_t>(2 * fields[0].size() + 4));
      ++size;
      return entries.bytes() < kBytesMax;
    });
    Listpack listpack(head.has_short_lengths);
    listpack.add(static_cast<std::int64_t>(size));
    listpack.add(std::int64_t{0});
    listpack.add(static_cast<std::int64_t>(names.size()));
    for (const std::string& name : names) listpack.add(name);
    listpack.add(std::int64_t{0});
    listpack.append(entries);
    put_rdb_string(key_of(first), out);
    put_rdb_string(listpack.finish(), out);
    begin += size;
  }
  return count;
}

void put_rdb_value(const Stream& stream, std::string& out, bool has_short_lengths) {
  std::string items;
  out += static_cast<char>(kStream2);
  put_rdb_length(put_items({.has_short_lengths = has_short_lengths}, stream, items), out);
  out += items;
  put_stream_rest(stream, stream.count(), stream.count() == 0 ? StreamId() : stream.id_at(0), out);
}

bool has_disputed_string(const Stream& stream) {
  bool has = false;
  stream.visit(0, stream.count(), collection::Direction::kForward, [&](const Stream::Entry& entry) {
    entry.fields.visit([&](std::string_view name, std::string_view value) {
      has = has || Listpack::is_disputed(name) || Listpack::is_disputed(value);
    });
  });
  return has;
}

void put_stream_rest(const Stream& stream, std::uint64_t count, StreamId first, std::string& out) {
  put_rdb_length(count, out);
  put_id(stream.last_id, out);
  put_id(first, out);
  put_id(stream.max_deleted_id, out);
  put_rdb_length(stream.entries_added, out);
  put_rdb_length(stream.groups.size(), out);
  for (const auto& [name, group] : stream.groups) put_group(name, group, out);
}

void read_stream_item(std::string_view key, std::string_view listpack, RdbReader& in,
                      Stream& stream) {
  RdbReader id(key, 0);
  const StreamId first = read_key(id);
  if (!id.ok() || !id.at_end()) return in.fail();
  PackedReader packed(listpack, Format::kListpack, in);
  read_entries(first, packed, stream, in);
}

StreamRest read_stream_rest(unsigned type, RdbReader& in, Stream* stream) {
  Stream unused;
  Stream& counters = stream == nullptr ? unused : *stream;
  const std::uint64_t count = in.length();
  const StreamId last = read_id(in);
  if (last < counters.last_id) in.fail();
  counters.last_id = last;
  counters.entries_added = count;
  if (type >= kStream2) {
    read_id(in);  // the first id
    counters.max_deleted_id = read_id(in);
    counters.entries_added = in.length();
  }
  for (std::uint64_t groups = in.length(); groups > 0 && in.ok(); --groups) {
    read_group(type, stream, in);
  }
  return {count, type >= kStream4 ? skip_producers(in) : 0};
}

}  // namespace holdfast::kv

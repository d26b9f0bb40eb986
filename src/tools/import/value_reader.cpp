#include "tools/import/value_reader.hpp"

#include <algorithm>
#include <utility>

#include "kv/rdb/rdb_value.hpp"

namespace holdfast::tools::importing {
namespace {

namespace rdb = kv::rdb;
using collection::ConsumerGroup;
using collection::Stream;

constexpr std::size_t kStreamIdBytes = 16;
constexpr std::size_t kAnyStringBytes = SIZE_MAX / 2;

std::string type_byte(unsigned type) {
  return {static_cast<char>(type)};
}

}  // namespace

std::string_view RdbInput::take(std::size_t size) {
  std::string_view bytes = input_.peek(size);
  if (bytes.size() < size) {
    throw CutOff("the snapshot is cut off or damaged: it ends at offset " +
                 std::to_string(offset() + bytes.size()));
  }
  bytes = bytes.substr(0, size);
  input_.skip(size);
  if (copy != nullptr) *copy += bytes;
  return bytes;
}

void RdbInput::pass(std::uint64_t size) {
  while (size > 0) size -= take(std::clamp<std::uint64_t>(input_.peek().size(), 1, size)).size();
}

std::uint64_t RdbInput::little(unsigned size) {
  return kv::RdbReader(take(size), 0).little(size);
}

std::uint64_t RdbInput::length(unsigned first) {
  if (first >> 6 == rdb::kLength6) return first;
  if (first >> 6 == rdb::kLength14) return (first & 0x3f) << 8 | byte();
  if (first != rdb::kLength32 && first != rdb::kLength64) fail();
  const unsigned size = first == rdb::kLength32 ? 4 : 8;
  return kv::RdbReader(take(size), 0).big(size);
}

RdbInput::StringHead RdbInput::string_head() {
  const unsigned first = byte();
  if (first >> 6 != rdb::kEncoded) {
    const std::uint64_t size = length(first);
    return {size, size, true};
  }
  const unsigned kind = first & 0x3f;
  if (kind <= rdb::kInt32) return {1U << kind, 1U << kind, false};
  if (kind != rdb::kCompressed) fail();
  const std::uint64_t stored = length();
  return {stored, length(), false};
}

std::uint64_t RdbInput::pass_string() {
  const StringHead head = string_head();
  pass(head.stored);
  return head.size;
}

// Keys, names and the sources of scripts are read with this function.
std::string RdbInput::string() {
  constexpr std::uint64_t kBytesMax = 64 << 20;  // a greater length is damage
  std::string bytes;
  copy = &bytes;
  const StringHead head = string_head();
  if (head.size > kBytesMax || head.stored > kBytesMax) fail();
  if (head.is_plain) bytes.clear();
  pass(head.stored);
  copy = nullptr;
  if (head.is_plain) return bytes;
  kv::RdbReader reader(bytes, kBytesMax);
  std::string text = reader.string();
  if (!reader.ok()) fail();
  return text;
}

void RdbInput::pass_module_data() {
  enum Field : std::uint8_t { kEnd, kSigned, kUnsigned, kFloat, kDouble, kString };
  for (std::uint64_t field = length(); field != kEnd; field = length()) {
    if (field == kSigned || field == kUnsigned) {
      length();
    } else if (field == kFloat || field == kDouble) {
      take(field == kFloat ? 4 : 8);
    } else if (field == kString) {
      pass_string();
    } else {
      fail();
    }
  }
}

void RdbInput::fail() const {
  throw Failure("the snapshot is damaged before offset " + std::to_string(offset()));
}

std::string module_name(std::uint64_t bits, unsigned letters) {
  constexpr std::string_view kLetters =
      "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
  std::string name;
  for (unsigned i = letters; i-- > 0;) name += kLetters[bits >> 6 * i & 0x3f];
  return name;
}

ValueReader::Outcome ValueReader::read(unsigned type, unsigned version) {
  outcome_ = {};
  bytes_.clear();
  unpacked_ = 0;
  const bool is_stored = type != rdb::kModule && type != rdb::kArray;
  in_.copy = take_ && is_stored ? &bytes_ : nullptr;
  switch (type) {
    case kv::kRdbString:
      read_string();
      break;
    case rdb::kList:
    case rdb::kSet:
      read_items(type, 0, "e");
      break;
    case rdb::kSortedSetAsText:
      read_items(type, 0, "et");
      break;
    case rdb::kSortedSet:
      read_items(type, 0, "e8");
      break;
    case rdb::kHash:
      read_items(type, 0, "ee");
      break;
    case rdb::kEarlyOrValkeyHash:
      read_items(type, 0, version >= rdb::kValkeyVersion ? "ee8" : "lee");
      break;
    case rdb::kExpiringHash:
      read_items(type, 8, "lee");
      break;
    case rdb::kQuicklist:
      read_items(type, 0, "p");
      break;
    case rdb::kQuicklist2:
      read_items(type, 0, "lp");
      break;
    case rdb::kModule:
      outcome_.left_out = "the value of the module " + module_name(in_.length() >> 10, 9);
      in_.pass_module_data();
      break;
    case rdb::kArray:
      outcome_.left_out = "the array";
      pass_array();
      break;
    default:
      if (rdb::is_stream(type)) {
        read_stream(type);
      } else if (type >= rdb::kZipmap && type <= rdb::kExpiringHashListpack) {
        pass_item(type == rdb::kExpiringHashListpack ? "8p" : "p");
        give(type_byte(type), std::nullopt, true);
      } else {
        throw Failure("the value at offset " + std::to_string(in_.offset()) +
                      " has the unknown type " + std::to_string(type) +
                      ": the snapshot is damaged, or comes from a server " +
                      "that is newer than Redis 8.8 and Valkey 9.1");
      }
  }
  in_.copy = nullptr;
  return std::move(outcome_);
}

// The letters: e is an element, p a string with packed elements, l a length, 8 eight bytes, and t
// a score as text.
void ValueReader::pass_item(std::string_view item) {
  constexpr unsigned kFirstSpecialScore = 253;  // NaN and the infinities have no text
  for (const char field : item) {
    if (field == 'e' || field == 'p') {
      const std::uint64_t size = in_.pass_string();
      unpacked_ += size;
      if (field == 'e') outcome_.longest = std::max(outcome_.longest, size);
    } else if (field == 'l') {
      in_.length();
    } else if (const unsigned size = field == '8' ? 8 : in_.byte(); size < kFirstSpecialScore) {
      in_.take(size);
    }
  }
}

void ValueReader::give(std::string head, std::optional<std::uint64_t> count, bool is_whole) {
  if (!take_) return;
  if (count) kv::put_rdb_length(*count, head);
  bytes_.insert(0, head);
  take_({bytes_, std::exchange(unpacked_, 0), is_whole});
  bytes_.clear();
}

void ValueReader::read_string() {
  const RdbInput::StringHead head = in_.string_head();
  outcome_.longest = head.size;
  if (!take_ || head.stored <= part_bytes_) {
    in_.pass(head.stored);
    unpacked_ = head.size;
    return give(type_byte(kv::kRdbString), std::nullopt, true);
  }
  std::string text;
  if (!head.is_plain) {
    in_.pass(head.stored);
    kv::RdbReader reader(bytes_, kAnyStringBytes);
    text = reader.string();
    if (!reader.ok()) in_.fail();
  }
  bytes_.clear();
  for (std::uint64_t done = 0; done < head.size; done += part_bytes_) {
    const std::uint64_t size = std::min<std::uint64_t>(part_bytes_, head.size - done);
    if (head.is_plain) {
      in_.pass(size);
    } else {
      bytes_.assign(text, done, size);
    }
    give(type_byte(kv::kRdbString), size, false);
  }
}

void ValueReader::read_items(unsigned type, std::size_t head_bytes, std::string_view item) {
  const std::string head = type_byte(type) + std::string(in_.take(head_bytes));
  const std::uint64_t count = in_.length();
  bytes_.clear();
  std::uint64_t given = 0;
  for (std::uint64_t done = 0; done < count; ++done) {
    if (is_part_full()) give(head, done - std::exchange(given, done), false);
    pass_item(item);
  }
  give(head, count - given, given == 0);
}

void ValueReader::pass_array() {
  enum Tag : std::uint8_t { kText, kInteger, kFloat, kShortText };
  const std::uint64_t count = in_.length();
  if (in_.length() == 1) in_.length();  // the place of the next insertion
  for (std::uint64_t i = 0; i < count; ++i) {
    in_.length();
    const std::uint64_t tag = in_.length();
    if (tag > kShortText) in_.fail();
    pass_item(tag == kInteger || tag == kFloat ? "8" : "p");
  }
}

// A part of a stream needs counters that only decoding can find.
void ValueReader::read_stream(unsigned type) {
  const std::uint64_t count = in_.length();
  bytes_.clear();
  std::uint64_t given = 0;
  for (std::uint64_t done = 0; done < count; ++done) {
    if (is_part_full()) give_entries(done - std::exchange(given, done));
    pass_item("pp");
  }
  const std::size_t entry_bytes = bytes_.size();
  pass_stream_rest(type);
  if (given == 0 && !is_part_full()) return give(type_byte(type), count, true);
  std::string rest = bytes_.substr(entry_bytes);
  bytes_.resize(entry_bytes);
  give_entries(count - given);
  bytes_ = std::move(rest);
  give_groups(type);
}

void ValueReader::pass_stream_rest(unsigned type) {
  const auto for_each = [this](const auto& pass) {
    const std::uint64_t count = in_.length();
    for (std::uint64_t i = 0; i < count; ++i) pass();
    return count;
  };
  const auto pass_id = [this] { in_.take(kStreamIdBytes); };
  pass_item(type >= rdb::kStream2 ? "llllllll" : "lll");
  for_each([&] {  // group
    pass_item(type >= rdb::kStream2 ? "plll" : "pll");
    for_each([&] { pass_item("888l"); });  // pending entry
    for_each([&] {                         // consumer
      pass_item(type >= rdb::kStream3 ? "p88" : "p8");
      for_each(pass_id);
    });
    if (type >= rdb::kStream5) for_each(pass_id);
  });
  if (type < rdb::kStream4) return;
  pass_item("ll");
  const std::uint64_t producers = for_each([&] {
    pass_item("p");
    for_each([&] { pass_item("pll"); });
  });
  pass_item("ll");
  if (producers > 0) outcome_.left_out = "the record of idempotent producers (IDMP)";
}

void ValueReader::give_entries(std::uint64_t listpacks) {
  std::string count;
  kv::put_rdb_length(listpacks, count);
  bytes_.insert(0, count);
  kv::RdbReader reader(bytes_, kAnyStringBytes);
  Stream part;
  kv::read_stream_entries(reader, part);
  if (!reader.ok()) in_.fail();
  bytes_.clear();
  if (part.count() > 0) give(part);
}

void ValueReader::give_groups(unsigned type) {
  constexpr std::size_t kRecordBytes = 64;  // at most, for a consumer or a pending entry
  kv::RdbReader reader(bytes_, kAnyStringBytes);
  Stream rest;
  kv::read_stream_rest(type, reader, rest);
  if (!reader.ok()) in_.fail();
  bytes_ = {};
  Stream part;
  part.last_id = rest.last_id;
  part.max_deleted_id = rest.max_deleted_id;
  part.entries_added = rest.entries_added;
  std::size_t size = 0;
  for (const auto& named : rest.groups) {
    const ConsumerGroup& group = named.second;
    // Returns the group within a part that has room for one more record.
    const auto room_for = [&](std::string_view name) -> ConsumerGroup& {
      if (size >= part_bytes_) {
        give(part);
        part.groups.clear();
        size = 0;
      }
      size += kRecordBytes + name.size();
      ConsumerGroup& copy = part.groups[named.first];
      copy.last_delivered = group.last_delivered;
      copy.entries_read = group.entries_read;
      return copy;
    };
    room_for(named.first);
    group.visit_consumers(0, group.consumers(), [&](const ConsumerGroup::Consumer& consumer) {
      room_for(consumer.name).set_consumer(consumer);
    });
    group.visit_pending(0, group.pending(), [&](const ConsumerGroup::Pending& pending) {
      ConsumerGroup& copy = room_for(pending.consumer);
      copy.set_consumer(*group.find_consumer(pending.consumer));
      copy.set_pending(pending);
    });
  }
  give(part);
}

void ValueReader::give(const Stream& part) {
  std::string bytes;
  kv::put_rdb_value(part, bytes);
  take_({bytes, bytes.size(), false});
  unpacked_ = 0;
}

}  // namespace holdfast::tools::importing

#include "tools/import/value_reader.hpp"

#include <algorithm>
#include <utility>

#include "kv/rdb/dump.hpp"
#include "kv/rdb/rdb_module.hpp"

namespace holdfast::tools::importing {
namespace {

namespace rdb = kv::rdb;
using collection::ConsumerGroup;
using collection::Stream;

constexpr std::size_t kAnyStringBytes = SIZE_MAX / 2;

std::string type_byte(unsigned type) {
  return {static_cast<char>(type)};
}

// An item is an element, or a string of packed elements. A large sorted set has each member twice,
// with its score: once ordered by score, and once by name.
std::uint64_t estimated_item_bytes(kv::Type type, const kv::SkippedSizes& sizes) {
  constexpr std::uint64_t kCellBytes = 6;
  const std::uint64_t bytes = sizes.all + kCellBytes;
  const bool is_element = sizes.longest_element > 0;
  return type == kv::Type::kSortedSet && is_element ? 2 * (bytes + sizeof(double)) : bytes;
}

// A record has each number as text, and a head for each element. The number of packed elements is
// unknown, so their factors are typical ones.
std::uint64_t estimated_record_bytes(unsigned rdb_type, kv::Type type,
                                     const kv::SkippedSizes& sizes) {
  if (rdb_type == rdb::kIntegerSet) return 3 * sizes.all;
  if (sizes.longest_element == 0) return sizes.all + sizes.all / (type == kv::Type::kList ? 8 : 2);
  return sizes.all + (type == kv::Type::kHash ? 16 : type == kv::Type::kSortedSet ? 12 : 4);
}

}  // namespace

void split_groups(const Stream& stream, std::size_t part_bytes,
                  const std::function<void(const Stream&)>& take) {
  constexpr std::size_t kRecordBytes = 64;  // upper bound for one consumer or pending entry
  Stream part;
  part.last_id = stream.last_id;
  part.max_deleted_id = stream.max_deleted_id;
  part.entries_added = stream.entries_added;
  std::size_t size = 0;
  for (const auto& named : stream.groups) {
    const ConsumerGroup& group = named.second;
    // Reserves space in `part` for one more consumer or pending entry. A full `part` is emitted and
    // emptied first. Returns the group's copy in `part`, to which the caller adds the item.
    const auto room_for = [&](std::string_view name) -> ConsumerGroup& {
      if (size >= part_bytes) {
        take(part);
        part.groups = {};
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
  take(part);
}

std::string_view RdbInput::fetch(std::uint64_t size) {
  if (size > kStringBytesMax) fail();
  forget_earlier_strings();
  std::string_view bytes = input_.peek(size);
  if (bytes.size() < size) {
    throw TruncatedInput("the snapshot is cut off or damaged: it ends at offset " +
                         std::to_string(offset() + bytes.size()));
  }
  bytes = bytes.substr(0, size);
  input_.skip(size);
  if (copy != nullptr) *copy += bytes;
  return bytes;
}

void RdbInput::pass(std::uint64_t size) {
  // No server writes an element or listpack above this size, so a greater length is corrupt. Reject
  // it at once, because the copy could exhaust the memory.
  constexpr std::uint64_t kCopiedBytesMax = 1 << 30;
  if (copy != nullptr && size > kCopiedBytesMax) fail();
  while (size > 0) size -= fetch(std::clamp<std::uint64_t>(input_.peek().size(), 1, size)).size();
}

void RdbInput::pass_module_data() {
  for (auto field = kv::read_module_field(*this); field != kv::ModuleField::kEnd;
       field = kv::read_module_field(*this)) {
    kv::pass_module_field(field, *this);
  }
}

void RdbInput::failed() {
  throw Failure("the snapshot is damaged before offset " + std::to_string(offset()));
}

ValueReader::Outcome ValueReader::read(unsigned type, unsigned version) {
  outcome_ = {};
  bytes_.clear();
  unpacked_ = given_entries_ = 0;
  last_given_id_ = {};
  if (type == rdb::kModule) {
    read_module_value();
  } else if (type == rdb::kArray) {
    outcome_.left_out = "the array";
    pass_array();
  } else {
    const kv::RdbHead head = kv::read_rdb_head(type, version, in_);
    in_.copy = take_ ? &bytes_ : nullptr;
    type == kv::kRdbString ? read_string() : read_collection(head);
    in_.copy = nullptr;
  }
  return std::move(outcome_);
}

void ValueReader::read_string() {
  const RdbInput::StringHead head = in_.string_head();
  outcome_.longest = outcome_.size.bytes = outcome_.size.record_bytes = head.size;
  if (!take_ || head.stored <= part_bytes_) {
    in_.pass(head.stored);
    unpacked_ = head.size;
    return give(type_byte(kv::kRdbString), true);
  }
  const bool is_plain = head.form == RdbInput::StringHead::Form::kPlain;
  std::string text;
  if (!is_plain) {
    in_.pass(head.stored);
    kv::RdbReader reader(bytes_, kAnyStringBytes);
    text = reader.string();
    if (!reader.ok()) in_.fail();
  }
  bytes_.clear();
  const std::uint64_t total = is_plain ? head.size : text.size();
  for (std::uint64_t done = 0; done < total; done += part_bytes_) {
    const std::uint64_t size = std::min<std::uint64_t>(part_bytes_, total - done);
    if (is_plain) {
      in_.pass(size);
    } else {
      bytes_.assign(text, done, size);
    }
    std::string part_head = type_byte(kv::kRdbString);
    kv::put_rdb_length(size, part_head);
    give(part_head, false);
  }
}

// Reads a collection, and emits it in parts if it is large. `head.count` arrives as the total
// number of items, and is then reused to count the items in the current part.
void ValueReader::read_collection(kv::RdbHead head) {
  bool is_whole = true;
  outcome_.size = {.type = kv::holdfast_type_of(head.type).value_or(kv::Type::kString),
                   .has_field_expiries = rdb::has_field_expiries(head.type)};
  for (std::uint64_t left = std::exchange(head.count, 0); left > 0; --left, ++head.count) {
    if (head.count > 0 && is_part_full()) {
      is_whole = false;
      give_items(head, false);
      head.count = 0;
    }
    const kv::SkippedSizes sizes = kv::read_rdb_item(head, in_, nullptr);
    unpacked_ += sizes.all;
    outcome_.size.bytes += estimated_item_bytes(outcome_.size.type, sizes);
    outcome_.size.record_bytes += estimated_record_bytes(head.type, outcome_.size.type, sizes);
    outcome_.longest = std::max(outcome_.longest, sizes.longest_element);
  }
  if (kv::holdfast_type_of(head.type) != kv::Type::kStream) return give_items(head, is_whole);
  const std::size_t item_bytes = bytes_.size();
  const std::uint64_t rest_offset = in_.offset();
  if (kv::read_stream_rest(head.type, in_, nullptr).producers > 0) {
    outcome_.left_out = "the record of idempotent producers (IDMP)";
  }
  outcome_.size.group_bytes = 2 * (in_.offset() - rest_offset);
  if (is_whole && !is_part_full()) return give_items(head, true);
  std::string rest = bytes_.substr(item_bytes);
  give_items(head, false);
  bytes_ = std::move(rest);
  give_groups(head.type);
}

// Reads a module's value, such as a JSON document or a Bloom filter, without splitting it. If a
// Bloom filter is too large for one command, a later stage sends it in chunks.
void ValueReader::read_module_value() {
  const kv::ModuleId id{in_.length()};
  const bool is_document = id.type() == kv::Type::kJson;
  in_.copy = is_document || (take_ && id.type()) ? &bytes_ : nullptr;
  const auto sizes = kv::pass_module_value(id, in_);
  in_.copy = nullptr;
  if (!sizes) {
    outcome_.left_out = "the value of the module " + id.name();
    if (id.type()) {
      outcome_.left_out += " (a filter with old hashes, or with a layer above 512 MiB)";
    } else if (kv::type_named(id.name())) {
      outcome_.left_out += " (encoding " + std::to_string(id.version()) + ")";
    }
    return;
  }
  std::string head = type_byte(rdb::kModule);
  kv::put_rdb_length(id.bits, head);
  outcome_.longest = std::min<std::uint64_t>(sizes->longest_element, kv::kFilterChunkBytes);
  if (is_document) {
    // Decode the document, because the limits apply to its depth and the size of its compact text.
    const auto entry = kv::load_rdb_value({}, head + bytes_, 0, json::Document::kBytesMax);
    if (!entry) {
      outcome_ = {.left_out = "the document (malformed, above 1 GiB, or deeper than 128 levels)"};
      return;
    }
    outcome_.longest = kv::weight_of((*entry)->content());
  }
  unpacked_ = std::max(sizes->all, outcome_.longest);
  outcome_.size = {.type = id.type().value_or(kv::Type::kJson), .bytes = unpacked_};
  give(head, true);
}

void ValueReader::pass_array() {
  enum Tag : std::uint8_t { kText, kInteger, kFloat, kShortText };
  const std::uint64_t count = in_.length();
  if (in_.length() == 1) in_.length();  // skip the array's optional insertion cursor
  for (std::uint64_t i = 0; i < count; ++i) {
    in_.length();
    const std::uint64_t tag = in_.length();
    if (tag > kShortText) in_.fail();
    in_.pass(tag == kInteger || tag == kFloat ? 8 : in_.string_head().stored);
  }
}

bool ValueReader::is_part_full() const {
  const std::uint64_t size = std::max(bytes_.size(), unpacked_);
  return take_ && size >= part_bytes_for(outcome_.size.type, part_bytes_);
}

void ValueReader::give(const std::string& head, bool is_whole) {
  if (!take_) return;
  bytes_.insert(0, head);
  take_({bytes_, std::exchange(unpacked_, 0), is_whole});
  bytes_.clear();
}

void ValueReader::give_items(const kv::RdbHead& head, bool is_whole) {
  if (is_whole || kv::holdfast_type_of(head.type) != kv::Type::kStream) {
    std::string bytes = type_byte(head.type);
    kv::put_rdb_head(head, bytes);
    return give(bytes, is_whole);
  }
  // Each part of a split stream must be a valid stream. So decode and re-encode the entries, which
  // gives the part its own length and last id.
  kv::RdbReader reader(bytes_, kAnyStringBytes);
  kv::Content part = kv::make_content(kv::Type::kStream);
  for (std::uint64_t i = 0; i < head.count; ++i) kv::read_rdb_item(head, reader, &part);
  if (!reader.ok()) in_.fail();
  bytes_.clear();
  const Stream& entries = *kv::find_in<Stream>(part);
  if (entries.count() == 0) return;
  if (entries.at(0).id <= std::exchange(last_given_id_, entries.last_id)) in_.fail();
  given_entries_ += entries.count();
  give(entries);
}

void ValueReader::give_groups(unsigned type) {
  kv::RdbReader reader(bytes_, kAnyStringBytes);
  Stream rest;
  const std::uint64_t count = kv::read_stream_rest(type, reader, &rest).count;
  if (!reader.ok() || count != given_entries_ || rest.last_id < last_given_id_) in_.fail();
  bytes_ = {};
  split_groups(rest, part_bytes_, [this](const Stream& part) { give(part); });
}

void ValueReader::give(const Stream& part) {
  std::string bytes;
  kv::put_rdb_value(part, bytes);
  take_({bytes, bytes.size(), false});
  unpacked_ = 0;
}

}  // namespace holdfast::tools::importing

#include "kv/store/entry.hpp"

#include <algorithm>
#include <cstring>
#include <memory>
#include <new>

#include "base/check.hpp"
#include "base/checksum.hpp"
#include "base/work_meter.hpp"
#include "collection/block_size.hpp"
#include "kv/store/loaded_values.hpp"

namespace holdfast::kv {
namespace {

constexpr std::size_t kLongStringHeadBytes = 48;  // the block of its shared pointer
constexpr std::uint64_t kInTablesBytes = 16, kInDeadlinesBytes = 32;

using collection::allocated_for;

Value::Shared new_string(std::string_view bytes, std::size_t capacity) {
  return std::make_shared<LongString>(bytes, capacity);
}

// Returns the address after the number, which need not be aligned.
template <class Number>
char* store(Number number, char* to) {
  std::memcpy(to, &number, sizeof(number));
  return to + sizeof(number);
}

}  // namespace

std::uint64_t digest_of(const Entry& entry, std::uint32_t rules) {
  constexpr std::uint64_t kSeed = 0x4b657973;
  const std::uint64_t key = checksum(entry.key(), kSeed);
  const std::uint64_t seed = key + entry.expires_ms() * kMixing + entry.revision();
  const bool is_string = entry.type() == Type::kString;
  if (is_string && !has(rules, feature::kTiering)) return checksum(entry.view(), seed);
  const std::uint64_t value = entry.is_cold() ? entry.cold().summary.digest
                              : is_string     ? checksum(entry.view())
                                              : digest_of(entry.content());
  return checksum({}, checksum({}, seed + static_cast<std::uint64_t>(entry.type())) + value);
}

ValueSummary summary_of(const Entry& entry) {
  if (entry.is_cold()) return entry.cold().summary;
  return entry.type() == Type::kString ? summary_of(entry.view()) : summary_of(entry.content());
}

std::string record_of(const Entry& entry) {
  if (entry.type() == Type::kString) return std::string(entry.view());
  const WorkMeter hidden;
  std::string record;
  const std::uint64_t next = put_piece(entry.content(), 0, SIZE_MAX, record);
  CHECK(next == 0);
  return record;
}

bool Entry::is_readable() const {
  const WorkMeter hidden;
  return read_or([&] { return &content(); }, nullptr) != nullptr;
}

const Content& Entry::loaded_content() const {
  return cold().place.file()->loaded_values().load(*this);
}

const Value::Shared& Entry::long_string() const {
  const auto* bytes = std::get_if<Value::Shared>(&content());
  CHECK(bytes != nullptr);
  return *bytes;
}

std::uint64_t memory_of(const Entry& entry, std::size_t value_bytes) {
  const bool expires = entry.expires_ms() != 0;
  const std::uint64_t places = kInTablesBytes + (expires ? kInDeadlinesBytes : 0);
  if (!entry.is_cold() && std::holds_alternative<ShortString>(entry.content())) {
    return places + EntryHandle::block_bytes(entry.key().size(), expires, value_bytes);
  }
  return places + EntryHandle::block_bytes(entry.key().size(), expires, std::nullopt) +
         (entry.type() == Type::kString ? kLongStringHeadBytes + allocated_for(value_bytes)
                                        : value_bytes);
}

std::uint64_t memory_beyond_stub(const Entry& entry, std::uint64_t memory) {
  const bool expires = entry.expires_ms() != 0;
  const std::uint64_t stub =
      kInTablesBytes + (expires ? kInDeadlinesBytes : 0) +
      EntryHandle::block_bytes(entry.key().size(), expires, std::nullopt, sizeof(ColdValue));
  return std::max(memory, stub) - stub;
}

// The sizes are those that the allocator would round up to anyway. So an entry needs no field for
// its capacity, and a string that grows byte by byte rarely moves.
std::size_t EntryHandle::block_bytes(std::size_t key_bytes, bool has_expiry, ShortBytes short_bytes,
                                     std::size_t content_bytes) {
  const std::size_t before_value = sizeof(Entry) + key_bytes +
                                   (key_bytes >= Entry::kLongKey ? sizeof(std::uint32_t) : 0) +
                                   (has_expiry ? sizeof(std::uint64_t) : 0);
  const std::size_t bytes =
      short_bytes ? before_value + *short_bytes : Entry::aligned(before_value) + content_bytes;
  return allocated_for(bytes);
}

// A string of 1,000 bytes fits into a block of 1,024, but with its key it would need one of 1,280.
bool EntryHandle::is_short(std::size_t key_bytes, bool has_expiry, std::size_t size) {
  constexpr std::size_t kAlwaysShortBelow = 384;
  if (size < kAlwaysShortBelow || size >= Value::kSharedFrom) return size < kAlwaysShortBelow;
  const std::size_t apart =
      block_bytes(key_bytes, has_expiry, std::nullopt) + kLongStringHeadBytes + allocated_for(size);
  return block_bytes(key_bytes, has_expiry, size) <= apart;
}

Entry* EntryHandle::allocate(std::string_view key, std::uint64_t expires_ms, ShortBytes short_bytes,
                             std::size_t content_bytes) {
  const std::size_t bytes = block_bytes(key.size(), expires_ms != 0, short_bytes, content_bytes);
  auto* entry = new (::operator new(bytes)) Entry();
  entry->key_bytes_ = static_cast<std::uint8_t>(std::min(key.size(), Entry::kLongKey));
  entry->has_expiry_ = expires_ms != 0;
  entry->is_short_ = short_bytes.has_value();
  entry->short_bytes_ = short_bytes.value_or(0) & Entry::kShortBytesMax;
  char* next = reinterpret_cast<char*>(entry + 1);
  if (key.size() >= Entry::kLongKey) next = store(static_cast<std::uint32_t>(key.size()), next);
  next += key.copy(next, key.size());
  if (expires_ms != 0) store(expires_ms, next);
  if (!short_bytes) new (entry->content_address()) Content();
  return entry;
}

void EntryHandle::destroy(Entry* entry) {
  if (entry->is_cold_) {
    std::destroy_at(&entry->stored_stub());
  } else if (!entry->is_short_) {
    std::destroy_at(&entry->stored_content());
  }
  ::operator delete(entry);
}

EntryHandle::EntryHandle(std::string_view key, std::string_view value, std::uint64_t expires_ms) {
  if (is_short(key.size(), expires_ms != 0, value.size())) {
    entry_ = allocate(key, expires_ms, value.size());
    value.copy(entry_->value_begin(), value.size());
  } else {
    *this = EntryHandle(key, Content(new_string(value, value.size())), expires_ms);
  }
}

EntryHandle::EntryHandle(std::string_view key, Content content, std::uint64_t expires_ms)
    : entry_(allocate(key, expires_ms, std::nullopt)) {
  entry_->stored_content() = std::move(content);
}

EntryHandle::EntryHandle(std::string_view key, const ColdValue& value, std::uint64_t expires_ms)
    : entry_(allocate(key, expires_ms, std::nullopt, sizeof(ColdValue))) {
  static_assert(sizeof(ColdValue) >= sizeof(Content) && alignof(ColdValue) == alignof(Content));
  std::destroy_at(&entry_->stored_content());
  new (entry_->content_address()) ColdValue(value);
  entry_->is_cold_ = true;
}

EntryHandle::EntryHandle(std::string_view key, const Entry& original) {
  if (original.is_cold_) {
    *this = EntryHandle(key, original.cold(), original.expires_ms());
  } else if (original.is_short_) {
    *this = EntryHandle(key, original.view(), original.expires_ms());
  } else if (original.type() == Type::kString) {
    *this = EntryHandle(key, Content(original.long_string()), original.expires_ms());
  } else {
    *this = EntryHandle(key, kv::clone(original.content()), original.expires_ms());
  }
  entry_->set_revision(original.revision());
  entry_->done_snapshot = original.done_snapshot;
}

EntryHandle::ShortBytes EntryHandle::short_bytes() const {
  return entry_->is_short_ ? ShortBytes(entry_->view().size()) : std::nullopt;
}

EntryHandle EntryHandle::reshape(std::uint64_t expires_ms, ShortBytes short_bytes) const {
  const std::string_view key = entry_->key();
  const bool has_expiry = expires_ms != 0;
  const ShortBytes old_bytes = this->short_bytes();
  const auto block_for = [&](ShortBytes size) { return block_bytes(key.size(), has_expiry, size); };
  const bool fits = short_bytes == old_bytes ||
                    (short_bytes && old_bytes && block_for(short_bytes) == block_for(old_bytes));
  if (fits && has_expiry == entry_->has_expiry_) {
    if (has_expiry) store(expires_ms, const_cast<char*>(key.end()));
    entry_->short_bytes_ = short_bytes.value_or(0) & Entry::kShortBytesMax;
    return {};
  }
  Entry* moved = allocate(key, expires_ms, short_bytes);
  moved->set_revision(entry_->revision());
  moved->done_snapshot = entry_->done_snapshot;
  return EntryHandle(std::exchange(entry_, moved));
}

void EntryHandle::make_stub(const ColdValue& value, std::uint64_t expires_ms) const {
  EntryHandle stub(entry_->key(), value, expires_ms);
  stub->set_revision(entry_->revision());
  stub->done_snapshot = entry_->done_snapshot;
  if (entry_->is_cold_) stub->set_read_generation(entry_->read_generation());
  swap(stub);
}

void EntryHandle::cool(const ColdValue& value) const {
  make_stub(value, entry_->expires_ms());
}

void EntryHandle::warm(Content value) const {
  CHECK(entry_->is_cold_);
  std::destroy_at(&entry_->stored_stub());
  new (entry_->content_address()) Content(std::move(value));
  entry_->is_cold_ = false;
}

void EntryHandle::set_expiry(std::uint64_t expires_ms) const {
  if (entry_->is_cold_) return make_stub(entry_->cold(), expires_ms);
  const EntryHandle old = reshape(expires_ms, short_bytes());
  if (old.entry_ == nullptr) return;
  if (old->is_short_) {
    std::ranges::copy(old->view(), entry_->value_begin());
  } else {
    entry_->stored_content() = std::move(old->stored_content());
  }
}

void EntryHandle::set_long(Value::Shared bytes, std::uint64_t expires_ms) const {
  reshape(expires_ms, std::nullopt);
  entry_->stored_content() = std::move(bytes);
}

char* EntryHandle::extend(std::size_t size, Sharing sharing) const {
  CHECK(!entry_->is_cold_);
  if (size >= Value::kSharedFrom) {
    const auto* bytes = std::get_if<Value::Shared>(&entry_->content());
    if (bytes == nullptr || bytes->use_count() > (sharing == Sharing::kWithJournal ? 2 : 1)) {
      set_long(new_string(entry_->view(), size), entry_->expires_ms());
    }
    LongString& string = *entry_->long_string();
    string.resize(size);
    return string.data();
  }
  const std::size_t old_size = entry_->view().size();
  const EntryHandle old = reshape(entry_->expires_ms(), size);
  char* bytes = entry_->value_begin();
  if (old.entry_ != nullptr) std::ranges::copy(old->view(), bytes);
  std::fill(bytes + old_size, bytes + size, '\0');
  return bytes;
}

void EntryHandle::assign(std::string_view value, std::uint64_t expires_ms) const {
  if (entry_->is_cold_) warm(Content());  // the old value is not needed
  if (is_short(entry_->key().size(), expires_ms != 0, value.size())) {
    const EntryHandle old = reshape(expires_ms, value.size());
    std::ranges::copy(value, entry_->value_begin());
    return;
  }
  const auto* bytes = std::get_if<Value::Shared>(&entry_->content());
  const bool is_alone = bytes != nullptr && bytes->use_count() == 1;
  const std::size_t room = is_alone ? (*bytes)->capacity() : 0;
  if (room / 2 <= value.size() && value.size() <= room) {
    (*bytes)->assign(value);
    set_expiry(expires_ms);
  } else {  // the old bytes may be shared, so they are not copied or changed
    set_long(new_string(value, value.size()), expires_ms);
  }
}

void EntryHandle::append(std::string_view more, Sharing sharing) const {
  const std::size_t old = entry_->view().size();
  const std::size_t size = old + more.size();
  std::ranges::copy(more, extend(size, sharing) + old);
}

void EntryHandle::discard_large(collection::Garbage& garbage) const {
  constexpr std::size_t kLargeBytes = 64 << 10;
  if (entry_->is_cold_ || entry_->type() == Type::kString) return;
  if (entry_->value_bytes() < kLargeBytes) return;
  discard(entry_->stored_content(), garbage);
}

void EntryHandle::move_block() const {
  if (entry_->is_cold_) return cool(entry_->cold());
  EntryHandle moved(allocate(entry_->key(), entry_->expires_ms(), short_bytes()));
  moved->set_revision(entry_->revision());
  moved->done_snapshot = entry_->done_snapshot;
  moved->was_used_ = entry_->was_used_;
  if (entry_->is_short_) {
    std::ranges::copy(entry_->view(), moved->value_begin());
  } else {
    moved->stored_content() = std::move(entry_->stored_content());
  }
  swap(moved);
}

std::uint64_t EntryHandle::compact_value(collection::Compaction& compaction,
                                         std::uint64_t position) const {
  compaction.begin_collection(position);
  if (!entry_->is_short_ && !entry_->is_cold_) compact(entry_->stored_content(), compaction);
  return compaction.end_collection();
}

std::span<char> EntryHandle::edit(std::size_t size, Sharing sharing) const {
  size = std::max(size, entry_->view().size());
  return {extend(size, sharing), size};
}

EntryHandle resident_copy(const Entry& entry) {
  EntryHandle copy(entry.key(), entry);
  if (entry.is_cold()) copy.warm(loaded_copy(entry));
  return copy;
}

Content loaded_copy(const Entry& entry) {
  const WorkMeter hidden;
  const Content& content = entry.content();
  return entry.type() == Type::kString ? Content(std::get<Value::Shared>(content)) : clone(content);
}

}  // namespace holdfast::kv

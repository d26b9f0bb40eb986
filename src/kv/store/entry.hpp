#pragma once

#include <algorithm>
#include <cstdint>
#include <cstring>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "base/check.hpp"
#include "kv/core/value.hpp"
#include "kv/store/cold_value.hpp"
#include "kv/store/content.hpp"
#include "kv/store/part_stub.hpp"

namespace holdfast::kv {

// The results of Entry::value_bytes(), value_weight() and count(). The count of a string is zero.
struct ValueSize {
  std::uint64_t bytes = 0;
  std::uint64_t weight = 0;
  std::uint64_t count = 0;
  std::uint64_t in_parts = 0;  // the weight of Entry::parts(), which `bytes` includes
};

// A key with its value and metadata in one block of memory, which has only the parts that it needs:
//
// | bytes | part                                          |
// |-------|-----------------------------------------------|
// | 12    | this object                                   |
// | 4     | the length of the key, if that is long        |
// | any   | the key                                       |
// | 8     | the expiry, if there is one                   |
// | any   | a short string, or padding and then a Content |
//
// The bytes of a long string are elsewhere, shared with the replies that carry them (see Value).
// So are those of a shorter one if that takes less memory, because of the allocator's sizes.
// The elements of a collection are elsewhere, too.
//
// A cold entry has a ColdValue in place of the Content. content(), view() and value() then load the
// value, and may throw UnreadableValue. Only these and is_readable() read the disk. An entry that
// is not cold may have a list or stream with parts on the disk, whose functions may throw as well.
class [[gnu::packed]] Entry {
 public:
  // At ten million changes a second, a keyspace would need 228 years to get here.
  static constexpr std::uint64_t kRevisionMax = (std::uint64_t{1} << 56) - 1;

  Entry(const Entry&) = delete;
  Entry& operator=(const Entry&) = delete;

  std::string_view key() const {
    if (key_bytes_ != kLongKey) return {bytes(), static_cast<std::size_t>(key_bytes_)};
    return {bytes() + sizeof(std::uint32_t), load<std::uint32_t>(bytes())};
  }
  // The cluster time at which the key expires; zero: never.
  std::uint64_t expires_ms() const { return has_expiry_ ? load<std::uint64_t>(key().end()) : 0; }
  // The number of the last change, which is above those of all earlier changes of any key.
  std::uint64_t revision() const { return revision_; }
  void set_revision(std::uint64_t revision) {
    CHECK(revision <= kRevisionMax);
    revision_ = revision & kRevisionMax;
  }
  Type type() const {
    if (is_short_) return Type::kString;
    return is_cold_ ? cold().summary.type : type_of(stored_content());
  }
  const Content& content() const {
    if (is_short_) return kShortString;
    return is_cold_ ? loaded_content() : stored_content();
  }
  // Loads a cold value, and returns false if it is damaged. After true, this entry throws no
  // UnreadableValue until LoadedValues::trim() is called.
  bool is_readable() const;
  // Returns the collection if it has this type and is not cold, and otherwise null.
  template <class T>
  const T* resident() const {
    return is_short_ || is_cold_ ? nullptr : find_in<T>(stored_content());
  }

  // The value of a string. REQUIRES: type() == Type::kString.
  std::string_view view() const {
    return is_short_ ? std::string_view(value_begin(), short_bytes_) : long_string()->view();
  }
  // A cold string is copied and not shared, because a shared Value is assumed to be counted in the
  // memory of the keys.
  Value value() const {
    return is_short_ || is_cold_ ? Value(std::string(view())) : Value(long_string());
  }
  // Returns the root of a list's or stream's cells. It is null for other types, and for cold
  // values.
  const collection::Node* cells() const {
    return is_short_ || is_cold_ ? nullptr : cells_of(stored_content());
  }
  collection::PartTotals parts() const { return collection::parts_below(cells()); }
  bool has_parts() const { return parts().weight > 0; }
  // The length of a string, or the memory that a collection takes. Cold values and parts count as
  // if they were in memory, by an estimate.
  std::size_t value_bytes() const {
    if (is_cold_) return std::max(cold().summary.weight, cold().place.length());
    return type() == Type::kString ? view().size() : bytes_of(stored_content()) + parts().weight;
  }
  // The length of a string, or weight_of() a collection.
  std::uint64_t value_weight() const {
    if (is_cold_) return cold().summary.weight;
    return type() == Type::kString ? view().size() : weight_of(stored_content());
  }
  // REQUIRES: the value is a collection.
  std::uint64_t count() const {
    return is_cold_ ? cold().summary.count : count_in(stored_content());
  }
  // This is faster than the three functions above together.
  ValueSize value_size() const {
    if (is_cold_) return {value_bytes(), cold().summary.weight, cold().summary.count};
    if (type() == Type::kString) {
      const std::size_t length = view().size();
      return {length, length};
    }
    return with_collection(stored_content(), [](const auto& value) {
      std::uint64_t in_parts = 0;
      if constexpr (requires { value.cells(); }) in_parts = value.cells().parts().weight;
      return ValueSize{value.bytes() + in_parts, value.weight(), value.count(), in_parts};
    });
  }
  // The length of record_of() the value, which is equal on all replicas.
  std::uint64_t record_bytes() const {
    if (is_cold_) return cold().place.length();
    return type() == Type::kString ? view().size() : piece_bytes_of(stored_content());
  }

  bool is_cold() const { return is_cold_; }
  const ColdValue& cold() const { return stored_stub(); }  // REQUIRES: is_cold()
  // Whether a command has used the value since the Cooler last looked at it.
  bool was_used() const { return was_used_; }
  void set_used(bool was_used) const { was_used_ = was_used; }
  // The generation in which a command last used the cold value while it had no frequent copy, or
  // zero; see LoadedValues::generation(). REQUIRES: is_cold().
  static constexpr std::uint16_t kGenerationMax = (1 << 12) - 1;
  std::uint16_t read_generation() const { return short_bytes_; }
  void set_read_generation(std::uint16_t number) const { short_bytes_ = number & kGenerationMax; }

  std::uint16_t done_snapshot = 0;  // number of the last snapshot that does not need this entry

 private:
  friend class EntryHandle;

  static constexpr std::size_t kLongKey = UINT8_MAX;
  static constexpr std::size_t kShortBytesMax = (1 << 12) - 1;
  static_assert(kShortBytesMax == Value::kSharedFrom - 1);
  static inline const Content kShortString{};

  Entry() = default;

  template <class Number>
  static Number load(const char* from) {
    Number number;
    std::memcpy(&number, from, sizeof(number));
    return number;
  }
  static std::size_t aligned(std::size_t offset) {
    return (offset + alignof(Content) - 1) / alignof(Content) * alignof(Content);
  }
  const char* bytes() const { return reinterpret_cast<const char*>(this + 1); }
  char* value_begin() const {
    return const_cast<char*>(key().end()) + (has_expiry_ ? sizeof(std::uint64_t) : 0);
  }
  void* content_address() const {
    const auto address = reinterpret_cast<std::uintptr_t>(value_begin());
    return value_begin() + (aligned(address) - address);
  }
  // REQUIRES: the entry is neither short nor cold.
  Content& stored_content() const { return *static_cast<Content*>(content_address()); }
  ColdValue& stored_stub() const { return *static_cast<ColdValue*>(content_address()); }
  const Content& loaded_content() const;
  const Value::Shared& long_string() const;

  // This is the length of a short string, or the read_generation() of a cold value.
  mutable std::uint16_t short_bytes_ : 12 = 0;
  bool is_short_ : 1 = false;
  bool has_expiry_ : 1 = false;
  bool is_cold_ : 1 = false;
  mutable bool was_used_ : 1 = false;
  std::uint64_t revision_ : 56 = 0;
  std::uint64_t key_bytes_ : 8 = 0;  // the length of the key, or kLongKey
};
static_assert(sizeof(Entry) == 12);

// A hash expires with its last field at the latest.
inline bool has_expired(const Entry& entry, std::uint64_t now_ms) {
  if (entry.expires_ms() != 0 && entry.expires_ms() <= now_ms) return true;
  const auto* hash = entry.resident<collection::Hash>();
  return hash != nullptr && hash->has_expired(now_ms);
}

// The digest of a key with its value, expiry and revision. The others are the seed for the value,
// so that two keys can't swap any of them unnoticed. Under rules without feature::kTiering, it
// reads a cold string.
std::uint64_t digest_of(const Entry& entry, std::uint32_t rules = kRules);

// REQUIRES: the value is cold, or a ColdRule allows it to be.
ValueSummary summary_of(const Entry& entry);
// Returns the record of a value; see decode_record(). The requirement of summary_of() applies.
std::string record_of(const Entry& entry);

// An estimate of the memory of a key, with the allocator's rounding and its places in the tables.
// It may differ between replicas. A cold value counts as if it were in memory.
std::uint64_t memory_of(const Entry& entry, std::size_t value_bytes);
inline std::uint64_t memory_of(const Entry& entry) {
  return memory_of(entry, entry.value_bytes());
}
// The part of `memory`, which is memory_of(entry), that a stub saves or would save.
std::uint64_t memory_beyond_stub(const Entry& entry, std::uint64_t memory);
inline std::uint64_t memory_beyond_stub(const Entry& entry) {
  return memory_beyond_stub(entry, memory_of(entry));
}

// Tells who else may own the bytes of a long string while they are changed in place.
enum class Sharing : std::uint8_t { kWithNobody, kWithJournal };

// Owns an entry. Functions that change the value or the expiry may move the entry in memory. They
// are const because they never change the key, so they can be called on the elements of a table.
class EntryHandle {
 public:
  EntryHandle() = default;  // owns nothing, and may only be assigned to or destroyed
  EntryHandle(std::string_view key, std::string_view value, std::uint64_t expires_ms = 0);
  // REQUIRES: the content is not a short string.
  EntryHandle(std::string_view key, Content content, std::uint64_t expires_ms = 0);
  EntryHandle(std::string_view key, const ColdValue& value, std::uint64_t expires_ms = 0);
  // A copy of the entry with its metadata, for another key. The bytes of a long string, the
  // elements of a collection and the record of a cold value are shared.
  EntryHandle(std::string_view key, const Entry& original);
  EntryHandle(EntryHandle&& other) noexcept : entry_(std::exchange(other.entry_, nullptr)) {}
  EntryHandle& operator=(EntryHandle&& other) noexcept {
    std::swap(entry_, other.entry_);
    return *this;
  }
  ~EntryHandle() {
    if (entry_ != nullptr) destroy(entry_);
  }

  EntryHandle clone() const { return EntryHandle(entry_->key(), *entry_); }
  // Moves the entry out of the handle, which may only be destroyed after that.
  EntryHandle take() const { return EntryHandle(std::exchange(entry_, nullptr)); }
  // Exchanges the entries. REQUIRES: both have the same key.
  void swap(EntryHandle& other) const { std::swap(entry_, other.entry_); }

  Entry* operator->() const { return entry_; }
  Entry& operator*() const { return *entry_; }

  // Makes the value a string, whatever it was, and sets the expiry.
  void assign(std::string_view value, std::uint64_t expires_ms = 0) const;
  void set_expiry(std::uint64_t expires_ms) const;
  // append() and both edit() functions require that the value is not cold.
  // REQUIRES: the value is a string.
  void append(std::string_view more, Sharing sharing = Sharing::kWithNobody) const;
  // Returns the value's bytes, to be changed in place. A value shorter than `size` is first
  // extended with zeros. REQUIRES: the value is a string.
  std::span<char> edit(std::size_t size, Sharing sharing = Sharing::kWithNobody) const;
  // Returns the value, to be changed in place. REQUIRES: it is a collection, and stays one.
  Content& edit() const {
    CHECK(!entry_->is_short_ && !entry_->is_cold_);
    return entry_->stored_content();
  }
  // Removes the value if it takes long to destroy. The entry is about to be destroyed or to get
  // another value.
  void discard_large(collection::Garbage& garbage) const;

  // These functions change where the value is, but not what it is. cool() replaces the value or its
  // stub, and may move the entry. warm() does not move it, and requires that it is cold.
  void cool(const ColdValue& value) const;
  void warm(Content value) const;

  // These two serve a Compaction. The second one begins at a position of a collection, and returns
  // that for the next step, or zero.
  void move_block() const;
  std::uint64_t compact_value(collection::Compaction& compaction, std::uint64_t position) const;

 private:
  friend std::uint64_t memory_of(const Entry& entry, std::size_t value_bytes);
  friend std::uint64_t memory_beyond_stub(const Entry& entry, std::uint64_t memory);

  explicit EntryHandle(Entry* entry) : entry_(entry) {}

  // The length of a short string, or nullopt for an entry with a Content.
  using ShortBytes = std::optional<std::size_t>;

  // The size of the block of memory for such an entry.
  static std::size_t block_bytes(std::size_t key_bytes, bool has_expiry, ShortBytes short_bytes,
                                 std::size_t content_bytes = sizeof(Content));
  // Whether a new string of this length becomes a part of the block.
  static bool is_short(std::size_t key_bytes, bool has_expiry, std::size_t size);
  // Allocates an entry whose short string is not written yet, or whose Content is empty.
  static Entry* allocate(std::string_view key, std::uint64_t expires_ms, ShortBytes short_bytes,
                         std::size_t content_bytes = sizeof(Content));
  // Replaces the entry by a cold one with this stub and expiry.
  void make_stub(const ColdValue& value, std::uint64_t expires_ms) const;
  static void destroy(Entry* entry);
  ShortBytes short_bytes() const;
  // Gives the entry this expiry, and room for such a value. If the entry has to move for that, its
  // value stays in the old entry, which is returned. Otherwise the result owns nothing.
  EntryHandle reshape(std::uint64_t expires_ms, ShortBytes short_bytes) const;
  // Makes the value a long string with these bytes.
  void set_long(Value::Shared bytes, std::uint64_t expires_ms) const;
  // Makes the string longer and returns its bytes; new bytes are zero.
  char* extend(std::size_t size, Sharing sharing) const;

  mutable Entry* entry_ = nullptr;
};

// Like EntryHandle::clone(), but loads a cold value. Throws UnreadableValue.
EntryHandle resident_copy(const Entry& entry);
// Loads a cold value, and returns a copy that shares its memory with the one in LoadedValues.
// Throws UnreadableValue.
Content loaded_copy(const Entry& entry);

}  // namespace holdfast::kv

#pragma once

#include <cstdint>
#include <cstring>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "kv/core/value.hpp"
#include "kv/store/content.hpp"

namespace holdfast::kv {

// A key with its value and metadata in one block of memory: this object, the key, and the bytes of
// a short string. The bytes of a long string are elsewhere, shared with the replies that carry them
// (see Value). The elements of a collection are elsewhere, too.
class Entry {
 private:
  // Comes first, because the other members use the bytes that it leaves free.
  [[no_unique_address]] Content content_;
  // The length of the key, or kLongKey. Then the length is in the four bytes before the key.
  std::uint16_t key_bytes_;

 public:
  std::uint32_t done_snapshot = 0;  // number of the last snapshot that does not need this entry
  std::uint64_t revision = 0;    // number of the last change, above all earlier changes of any key
  std::uint64_t expires_ms = 0;  // cluster time at which the key expires; zero: never

  std::string_view key() const {
    if (key_bytes_ != kLongKey) return {bytes(), key_bytes_};
    std::uint32_t size;
    std::memcpy(&size, bytes(), sizeof(size));
    return {bytes() + sizeof(size), size};
  }
  Type type() const { return type_of(content_); }
  const Content& content() const { return content_; }

  // The value of a string. REQUIRES: type() == Type::kString.
  std::string_view view() const {
    if (const auto* text = std::get_if<ShortString>(&content_)) {
      return {key().end(), text->size};
    }
    return *long_string();
  }
  Value value() const {
    return std::holds_alternative<ShortString>(content_) ? Value(std::string(view()))
                                                         : Value(long_string());
  }
  // The length of a string, or the memory that a collection takes.
  std::size_t value_bytes() const {
    return type() == Type::kString ? view().size() : bytes_of(content_);
  }

 private:
  friend class EntryHandle;

  static constexpr std::uint16_t kLongKey = UINT16_MAX;

  Entry(std::uint16_t key_bytes, std::uint16_t capacity)
      : content_(ShortString{.capacity = capacity}), key_bytes_(key_bytes) {}

  char* bytes() { return reinterpret_cast<char*>(this + 1); }
  const char* bytes() const { return reinterpret_cast<const char*>(this + 1); }
  const Value::Shared& long_string() const;
  char* short_string() { return const_cast<char*>(key().end()); }
};
static_assert(sizeof(Entry) == 40);

// A hash expires with its last field at the latest.
inline bool has_expired(const Entry& entry, std::uint64_t now_ms) {
  if (entry.expires_ms != 0 && entry.expires_ms <= now_ms) return true;
  const auto* hash = find_in<collection::Hash>(entry.content());
  return hash != nullptr && hash->has_expired(now_ms);
}

// The digest of a key with its value, expiry and revision. The others are the seed for the value,
// so that two keys can't swap any of them unnoticed.
std::uint64_t digest_of(const Entry& entry);

// Tells who else may own the bytes of a long string while they are changed in place.
enum class Sharing : std::uint8_t { kWithNobody, kWithJournal };

// Owns an entry. Functions that change the value may move the entry in memory. They are const
// because they never change the key, so they can be called on the elements of a hash set.
class EntryHandle {
 public:
  EntryHandle(std::string_view key, std::string_view value);
  // REQUIRES: the content is not a short string.
  EntryHandle(std::string_view key, Content content);
  // A copy of the entry with its metadata, for another key. The bytes of a long string and the
  // elements of a collection are shared.
  EntryHandle(std::string_view key, const Entry& original);
  EntryHandle(EntryHandle&& other) noexcept : entry_(std::exchange(other.entry_, nullptr)) {}
  EntryHandle& operator=(EntryHandle&& other) noexcept {
    std::swap(entry_, other.entry_);
    return *this;
  }
  ~EntryHandle() { destroy(entry_); }

  EntryHandle clone() const { return EntryHandle(entry_->key(), *entry_); }
  // Moves the entry out of the handle, which may only be destroyed after that.
  EntryHandle take() const { return EntryHandle(std::exchange(entry_, nullptr)); }
  // Exchanges the entries. REQUIRES: both have the same key.
  void swap(EntryHandle& other) const { std::swap(entry_, other.entry_); }

  Entry* operator->() const { return entry_; }
  Entry& operator*() const { return *entry_; }

  // Makes the value a string, whatever it was.
  void assign(std::string_view value) const;
  // REQUIRES: the value is a string.
  void append(std::string_view more, Sharing sharing = Sharing::kWithNobody) const;
  // Returns the value's bytes, to be changed in place. A value shorter than `size` is first
  // extended with zeros. REQUIRES: the value is a string.
  std::span<char> edit(std::size_t size, Sharing sharing = Sharing::kWithNobody) const;
  // Returns the value, to be changed in place. REQUIRES: it is a collection, and stays one.
  Content& edit() const { return entry_->content_; }
  // Removes the value if it takes long to destroy. The entry is about to be destroyed or to get
  // another value.
  void discard_large(collection::Garbage& garbage) const;

 private:
  explicit EntryHandle(Entry* entry) : entry_(entry) {}

  // Allocates an entry with the metadata of `entry`, but without its value.
  static Entry* allocate_like(const Entry& entry, std::string_view key, std::size_t capacity);
  static Entry* allocate(std::string_view key, std::size_t capacity);
  static void destroy(Entry* entry);
  // Replaces the entry by one without a value, and with room for a string of `capacity` bytes.
  void reallocate(std::size_t capacity) const;
  // Makes the value a long string with these bytes.
  void set_long(Value::Shared bytes) const;
  // Changes the length of the value and returns its bytes; new bytes are zero. If memory must be
  // allocated, it has room for `capacity` bytes.
  char* resize(std::size_t size, std::size_t capacity,
               Sharing sharing = Sharing::kWithNobody) const;

  mutable Entry* entry_;
};

}  // namespace holdfast::kv

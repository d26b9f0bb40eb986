#include "kv/store/entry.hpp"

#include <algorithm>
#include <cstring>
#include <new>

#include "base/check.hpp"
#include "base/checksum.hpp"
#include "base/reserve.hpp"

namespace holdfast::kv {
namespace {

Value::Shared new_string(std::string_view bytes, std::size_t capacity) {
  auto string = std::make_shared<std::string>();
  reserve(*string, capacity);
  string->append(bytes);
  return string;
}

}  // namespace

std::uint64_t digest_of(const Entry& entry) {
  constexpr std::uint64_t kSeed = 0x4b657973;
  const std::uint64_t key = checksum(entry.key(), kSeed);
  const std::uint64_t seed = key + entry.expires_ms * kMixing + entry.revision;
  if (entry.type() == Type::kString) return checksum(entry.view(), seed);
  const auto type = static_cast<std::uint64_t>(entry.type());
  return checksum({}, checksum({}, seed + type) + digest_of(entry.content()));
}

const Value::Shared& Entry::long_string() const {
  const auto* bytes = std::get_if<Value::Shared>(&content_);
  CHECK(bytes != nullptr);
  return *bytes;
}

Entry* EntryHandle::allocate(std::string_view key, std::size_t capacity) {
  const auto size = static_cast<std::uint32_t>(key.size());
  const auto stored = static_cast<std::uint16_t>(std::min<std::uint32_t>(size, Entry::kLongKey));
  const std::size_t before_key = stored == Entry::kLongKey ? sizeof(size) : 0;
  void* memory = ::operator new(sizeof(Entry) + before_key + size + capacity);
  auto* entry = new (memory) Entry(stored, static_cast<std::uint16_t>(capacity));
  std::memcpy(entry->bytes(), &size, before_key);
  std::ranges::copy(key, entry->bytes() + before_key);
  return entry;
}

Entry* EntryHandle::allocate_like(const Entry& entry, std::string_view key, std::size_t capacity) {
  Entry* copy = allocate(key, capacity);
  copy->revision = entry.revision;
  copy->expires_ms = entry.expires_ms;
  copy->done_snapshot = entry.done_snapshot;
  return copy;
}

void EntryHandle::destroy(Entry* entry) {
  if (entry == nullptr) return;
  entry->~Entry();
  ::operator delete(entry);
}

EntryHandle::EntryHandle(std::string_view key, std::string_view value)
    : entry_(allocate(key, value.size() < Value::kSharedFrom ? value.size() : 0)) {
  assign(value);
}

EntryHandle::EntryHandle(std::string_view key, Content content) : entry_(allocate(key, 0)) {
  entry_->content_ = std::move(content);
}

EntryHandle::EntryHandle(std::string_view key, const Entry& original) {
  const auto* text = std::get_if<ShortString>(&original.content_);
  entry_ = allocate_like(original, key, text == nullptr ? 0 : text->size);
  if (text != nullptr) {
    std::ranges::copy(original.view(), resize(text->size, 0));
  } else if (original.type() == Type::kString) {
    entry_->content_ = original.long_string();
  } else {
    entry_->content_ = kv::clone(original.content_);
  }
}

void EntryHandle::reallocate(std::size_t capacity) const {
  destroy(std::exchange(entry_, allocate_like(*entry_, entry_->key(), capacity)));
}

void EntryHandle::set_long(Value::Shared bytes) const {
  // The room for a short string is not needed any more.
  const auto* text = std::get_if<ShortString>(&entry_->content_);
  if (text != nullptr && text->capacity > 0) reallocate(0);
  entry_->content_ = std::move(bytes);
}

char* EntryHandle::resize(std::size_t size, std::size_t capacity, Sharing sharing) const {
  if (size >= Value::kSharedFrom) {
    const auto* bytes = std::get_if<Value::Shared>(&entry_->content_);
    if (bytes == nullptr || bytes->use_count() > (sharing == Sharing::kWithJournal ? 2 : 1)) {
      set_long(new_string(entry_->view().substr(0, size), std::max(size, capacity)));
    }
    std::string& string = *std::get<Value::Shared>(entry_->content_);
    string.resize(size);
    return string.data();
  }
  const auto* old = std::get_if<ShortString>(&entry_->content_);
  const bool fits = old != nullptr && size <= old->capacity && old->capacity / 2 <= size;
  if (!fits) {
    const EntryHandle replaced(entry_);
    entry_ = allocate_like(*replaced, replaced->key(), std::max(size, capacity));
    const std::string_view kept = replaced->view().substr(0, size);
    std::ranges::copy(kept, entry_->short_string());
    std::get<ShortString>(entry_->content_).size = static_cast<std::uint16_t>(kept.size());
  }
  char* bytes = entry_->short_string();
  auto& text = std::get<ShortString>(entry_->content_);
  if (size > text.size) std::memset(bytes + text.size, 0, size - text.size);
  text.size = static_cast<std::uint16_t>(size);
  return bytes;
}

void EntryHandle::assign(std::string_view value) const {
  if (entry_->type() != Type::kString) entry_->content_ = ShortString();
  if (value.size() < Value::kSharedFrom) {
    std::ranges::copy(value, resize(value.size(), value.size()));
    return;
  }
  const auto* bytes = std::get_if<Value::Shared>(&entry_->content_);
  const bool is_alone = bytes != nullptr && bytes->use_count() == 1;
  const std::size_t room = is_alone ? (*bytes)->capacity() : 0;
  if (room / 2 <= value.size() && value.size() <= room) {
    (*bytes)->assign(value);
  } else {  // the old bytes may be shared, so they are not copied or changed
    set_long(new_string(value, value.size()));
  }
}

void EntryHandle::append(std::string_view more, Sharing sharing) const {
  const std::size_t old = entry_->view().size();
  const std::size_t size = old + more.size();
  // A value that has grown once will probably grow again.
  const std::size_t capacity = size + size / 2;
  char* bytes = resize(size, std::min(capacity, std::max(size, Value::kSharedFrom - 1)), sharing);
  std::ranges::copy(more, bytes + old);
}

void EntryHandle::discard_large(collection::Garbage& garbage) const {
  constexpr std::size_t kLargeBytes = 64 << 10;
  if (entry_->type() == Type::kString || entry_->value_bytes() < kLargeBytes) return;
  discard(entry_->content_, garbage);
}

std::span<char> EntryHandle::edit(std::size_t size, Sharing sharing) const {
  size = std::max(size, entry_->view().size());
  return {resize(size, size, sharing), size};
}

}  // namespace holdfast::kv

#pragma once

#include <cstdint>
#include <expected>
#include <string_view>
#include <utility>

#include "kv/core/common_replies.hpp"
#include "kv/store/keyspace.hpp"

// How commands read and change values by their types. T is one of the classes in Content.

namespace holdfast::kv {

// Returns null if there is no such key. The error is the reply to the command.
template <class T>
std::expected<const T*, Reply> find_typed(const Keyspace& keyspace, std::string_view key) {
  const Entry* entry = keyspace.find(key);
  if (entry == nullptr) return nullptr;
  if (entry->type() != kTypeOf<T>) return std::unexpected(wrong_type());
  return find_in<T>(entry->content());
}

// The same for a string.
inline std::expected<const Entry*, Reply> find_string(const Keyspace& keyspace,
                                                      std::string_view key) {
  const Entry* entry = keyspace.find(key);
  if (entry != nullptr && entry->type() != Type::kString) return std::unexpected(wrong_type());
  return entry;
}

// Replies with the number of elements in a collection. It does not read a cold value.
inline Reply count_reply(const Keyspace& keyspace, std::string_view key, Type type) {
  const Entry* entry = keyspace.find(key);
  if (entry != nullptr && entry->type() != type) return wrong_type();
  return size_reply(entry == nullptr ? 0 : entry->count());
}

// Changes a collection in place. `change(T&)` returns whether it has changed anything; it gets an
// empty collection if there is no such key. A changed key gets a new revision. If the collection is
// empty then, the key is deleted and "del" is reported, but a Stream may stay empty.
//
// `change` must not use the keyspace, except for report(). A command that may empty the collection
// reports its event there, since Redis reports it before "del". All others report it afterwards.
// REQUIRES: the key is missing or has the type T. For `inverse`, see Keyspace::edit().
template <class T, class Change>
void edit_typed(Keyspace& keyspace, std::string_view key, Change change,
                KeyJournal::Inverse inverse = {}) {
  keyspace.edit(
      key, kTypeOf<T>, [&](Content& content) { return change(*find_in<T>(content)); },
      std::move(inverse));
}

// Replaces whatever the key has, and its expiry; zero means that the key never expires. If the
// collection is empty, deletes the key and reports "del", but a Stream may be empty.
template <class T>
void set_typed(Keyspace& keyspace, std::string_view key, T value, std::uint64_t expires_ms = 0) {
  if (!may_be_empty(kTypeOf<T>) && value.count() == 0) {
    delete_key(keyspace, key);
    return;
  }
  keyspace.put(EntryHandle(key, to_content(std::move(value)), expires_ms));
}

}  // namespace holdfast::kv

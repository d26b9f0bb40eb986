#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <variant>

#include "base/check.hpp"
#include "collection/hash.hpp"
#include "collection/list.hpp"
#include "collection/set.hpp"
#include "collection/sorted_set.hpp"
#include "collection/stream.hpp"
#include "kv/core/value.hpp"

namespace holdfast::kv {

// The types of values. Snapshots contain these numbers.
enum class Type : std::uint8_t { kString, kList, kSet, kSortedSet, kHash, kStream };
inline constexpr std::size_t kTypeCount = 6;

// The name that TYPE replies.
std::string_view name_of(Type type);

// Stands for a short string, whose bytes are in the entry; see Entry.
struct ShortString {};

// The value of a key. Small collections are in this object, so that they need no memory besides
// their elements.
using Content =
    std::variant<ShortString, Value::Shared, collection::List, collection::Set, collection::Hash,
                 collection::SortedSet, std::unique_ptr<collection::Stream>>;

template <class T>
inline constexpr Type kTypeOf = Type::kString;
template <>
inline constexpr Type kTypeOf<collection::List> = Type::kList;
template <>
inline constexpr Type kTypeOf<collection::Set> = Type::kSet;
template <>
inline constexpr Type kTypeOf<collection::SortedSet> = Type::kSortedSet;
template <>
inline constexpr Type kTypeOf<collection::Hash> = Type::kHash;
template <>
inline constexpr Type kTypeOf<collection::Stream> = Type::kStream;

// Returns the collection, or null if the content has another type.
template <class T>
const T* find_in(const Content& content) {
  if constexpr (std::is_constructible_v<Content, std::in_place_type_t<T>>) {
    return std::get_if<T>(&content);
  } else {
    const auto* large = std::get_if<std::unique_ptr<T>>(&content);
    return large == nullptr ? nullptr : large->get();
  }
}
template <class T>
T* find_in(Content& content) {
  return const_cast<T*>(find_in<T>(std::as_const(content)));
}

template <class T>
Content to_content(T value) {
  if constexpr (std::is_constructible_v<Content, std::in_place_type_t<T>>) {
    return value;
  } else {
    return std::make_unique<T>(std::move(value));
  }
}

inline Type type_of(const Content& content) {
  static constexpr std::array kTypes = {Type::kString, Type::kString,    Type::kList,  Type::kSet,
                                        Type::kHash,   Type::kSortedSet, Type::kStream};
  return kTypes[content.index()];
}

// An empty value of this type.
Content make_content(Type type);

// Calls use(collection). REQUIRES: the content is not a string.
template <class AnyContent, class Use>
auto with_collection(AnyContent& content, const Use& use) {
  using Result = decltype(use(std::get<collection::List>(content)));
  return std::visit(
      [&](auto& value) -> Result {
        using T = std::remove_cvref_t<decltype(value)>;
        if constexpr (std::is_same_v<T, ShortString> || std::is_same_v<T, Value::Shared>) {
          check_failed("a string is used as a collection", {});
        } else if constexpr (requires { value->count(); }) {
          return use(*value);
        } else {
          return use(value);
        }
      },
      content);
}

// These functions are for collections only. They all take constant time, besides their output, but
// digest_of() and discard() also take time for each consumer group of a stream.
std::uint64_t count_in(const Content& content);   // elements, fields, members or entries
std::uint64_t bytes_of(const Content& content);   // of memory; depends on the collection's history
std::uint64_t weight_of(const Content& content);  // bytes of the contents; equal on all replicas
std::uint64_t digest_of(const Content& content);
Content clone(const Content& content);  // shares all memory with the original
// Empties the collection. Its memory can be freed later.
void discard(Content& content, collection::Garbage& garbage);

// Moves the memory of a value of any type.
void compact(Content& content, collection::Compaction& compaction);

// Writes a collection in pieces, and rebuilds it; see List::put_piece().
std::uint64_t put_piece(const Content& content, std::uint64_t next, std::size_t bytes,
                        std::string& piece);
[[nodiscard]] bool add_piece(Content& content, std::string_view piece);

}  // namespace holdfast::kv

#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <variant>

#include "base/check.hpp"
#include "collection/bloom.hpp"
#include "collection/hash.hpp"
#include "collection/list.hpp"
#include "collection/set.hpp"
#include "collection/sorted_set.hpp"
#include "collection/stream.hpp"
#include "json/document.hpp"
#include "kv/core/value.hpp"
#include "kv/store/types.hpp"

namespace holdfast::kv {

// Stands for a short string, whose bytes are in the entry; see Entry.
struct ShortString {};

// The value of a key. Small collections are in this object, so that they need no memory besides
// their elements. After the two forms of a string, the classes have the order of their types.
using Content =
    std::variant<ShortString, Value::Shared, collection::List, collection::Set,
                 collection::SortedSet, collection::Hash, std::unique_ptr<collection::Stream>,
                 json::Document, std::unique_ptr<collection::Bloom>>;
static_assert(std::variant_size_v<Content> == kTypeCount + 1, "each type needs a row and a class");

template <std::size_t kNumber>
using StoredForm = std::variant_alternative_t<kNumber + 1, Content>;

template <class T, std::size_t kNumber = 0>
consteval Type find_type_of() {
  if constexpr (std::is_same_v<StoredForm<kNumber>, T> ||
                std::is_same_v<StoredForm<kNumber>, std::unique_ptr<T>>) {
    return kTypeRows[kNumber].type;
  } else {
    return find_type_of<T, kNumber + 1>();
  }
}
template <class T>
inline constexpr Type kTypeOf = find_type_of<T>();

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
  return static_cast<Type>(content.index() - (content.index() > 0 ? 1 : 0));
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

// These functions are for all types but strings. They all take constant time, besides their output,
// but digest_of() and discard() also take time for each consumer group of a stream.
std::uint64_t count_in(const Content& content);   // elements, fields, members or entries
bool is_void(const Content& content);             // it is empty, and no key may have such a value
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
std::uint64_t piece_bytes_of(const Content& content);
[[nodiscard]] bool add_piece(Content& content, std::string_view piece);

}  // namespace holdfast::kv

#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "collection/hash.hpp"
#include "json/document.hpp"
#include "json/path.hpp"
#include "search/definition.hpp"

namespace holdfast::search {

class Budget;

// A hash or JSON document to index. Copies share their memory with each other and the keyspace.
class Source {
 public:
  Source() = default;
  explicit Source(const collection::Hash& hash) : hash_(hash.clone()) {}
  explicit Source(json::Document document) : document_(std::move(document)) {}
  Source(const Source& other) : hash_(other.hash_.clone()), document_(other.document_) {}
  Source(Source&&) = default;
  Source& operator=(Source&&) = default;

  bool empty() const { return hash_.count() == 0 && document_.blocks() == nullptr; }
  std::uint64_t weight() const { return hash_.weight() + document_.weight(); }
  // Empties this object. A large value goes to `garbage`, to be freed incrementally.
  void discard(collection::Garbage& garbage);

  // At least one of hash() and document() is empty.
  const collection::Hash& hash() const { return hash_; }
  const json::Document& document() const { return document_; }

 private:
  collection::Hash hash_;
  json::Document document_;
};

// The values that one document has for one field of an index.
struct FieldValues {
  bool is_present = false;
  // Numbers are encoded by number_term(), and geographic positions by place_term(). All vectors of
  // the field are concatenated into one item.
  std::vector<std::string> items;
  std::string_view shared_vector;  // a vector inside the Source, used instead of a copy in `items`

  void clear() {
    is_present = false;
    items.clear();
    shared_vector = {};
  }
};

// The maximum size of one document's indexed values. Searches must wait while a document is being
// indexed, so this bounds their delay.
inline constexpr std::int64_t kIndexedBytesMax = 2 << 20;

// Finds a field in hashes, or the values of a path in JSON documents.
class Selector {
 public:
  Selector(KeyType on, std::string_view identifier);

  bool is_valid() const { return on_ == KeyType::kHash || path_.has_value(); }
  // Estimates the nanoseconds that finding the values takes.
  std::uint64_t work(const Source& source) const;

  // Returns the first selected value as text for a reply, or nullopt if it is missing or JSON's
  // null. Sets `is_number` if it is a JSON number.
  std::optional<std::string> text(const Source& source, Budget& budget, bool& is_number) const;
  // Reads the selected values into `values`, and subtracts their bytes from `bytes_left`. Returns
  // false if a value does not suit the field's type, if `bytes_left` becomes negative, or if the
  // counted work exceeds `work_max` or the limit of a path. `task` is the one that makes this call.
  bool read(const Source& source, const Field& field, FieldValues& values, std::int64_t& bytes_left,
            std::uint64_t work_max, SteppedTask* task = nullptr) const;

 private:
  KeyType on_;
  std::string identifier_;
  std::optional<json::Path> path_;
};

}  // namespace holdfast::search

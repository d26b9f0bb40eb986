#pragma once

#include <cmath>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "search/corpus.hpp"
#include "search/hits.hpp"
#include "search/request.hpp"
#include "search/rows.hpp"
#include "search/vectors.hpp"

namespace holdfast::search {

// Reads one property from documents: a vector distance, a schema field, or any other field or path.
class PropertyReader {
 public:
  PropertyReader(const Corpus& corpus, const Query& query, std::string_view source, Budget& budget);

  // Whether the schema or the query defines the property.
  bool is_known() const { return field_.has_value(); }

  enum class Form : std::uint8_t {
    kStored,
    kTyped,       // numbers are returned as doubles rather than as strings
    kNormalized,  // like kTyped, but the text of a SORTABLE field is in lower case
  };
  Value read(DocumentId id, Form form) const;
  // Returns the value by which SORTBY orders the document. REQUIRES: is_known().
  Value order(DocumentId id) const;
  // Returns the property's FieldIndex if it is a NUMERIC field, or else null. REQUIRES: is_known().
  const FieldIndex* numeric_field() const {
    const bool is_numeric = corpus_.definition().fields[*field_].type == FieldType::kNumeric;
    return is_numeric ? &corpus_.field(*field_) : nullptr;
  }

 private:
  const Corpus& corpus_;
  Budget& budget_;
  std::optional<std::size_t> field_;
  std::optional<Selector> selector_;  // set for a field or path that is not in the schema
  std::optional<Distances> distances_;
  double radius_ = HUGE_VAL;
};

// Builds the rows of a search result, by reading the requested properties of each found document.
class Loader {
 public:
  Loader(const Corpus& corpus, const Query& query, Budget& budget);

  // Adds a property to load. Rows list their properties in this order. A repeated name is ignored.
  void add(const Selection& selection, PropertyReader::Form form);
  // Makes load() also return the rest of the document: all remaining fields of a hash, or the whole
  // JSON text as the property `$`.
  void add_rest();
  // Like load(), but leaves Row::properties empty.
  Row identify(const Hit& hit) const;
  Row load(const Hit& hit) const;

 private:
  struct Wanted {
    std::string_view name;
    PropertyReader reader;
    PropertyReader::Form form;
    bool is_key;
  };

  bool has(std::string_view name) const;

  const Corpus& corpus_;
  const Query& query_;
  Budget& budget_;
  std::optional<PropertyReader> distance_;  // reads the KNN distance; empty without KNN
  std::vector<Wanted> wanted_;
  bool loads_hash_ = false;
};

}  // namespace holdfast::search

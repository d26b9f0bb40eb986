#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

// The definition of an index. Replicas parse definitions when they apply the log, so changing what
// these functions accept needs a new version of the rules for log entries.

namespace holdfast::search {

// The arguments of a command after its name. The first one names the index.
using Words = std::span<const std::string_view>;

enum class KeyType : std::uint8_t { kHash, kJson };
enum class FieldType : std::uint8_t { kTag, kNumeric, kGeo, kText, kVector };
enum class Metric : std::uint8_t { kCosine, kInnerProduct, kL2 };

std::string_view name_of(KeyType type);
std::string_view name_of(FieldType type);
std::string_view name_of(Metric metric);

struct VectorFormat {
  std::uint32_t dimensions = 0;
  bool is_double = false;
  Metric metric = Metric::kCosine;
  // A field with either algorithm may get codes instead of a graph; see VectorColumn.
  bool is_vamana = false;
  bool is_hnsw = false;
  // These two options appear in FT.INFO, but have no effect.
  std::uint32_t edges = 16;
  std::uint32_t ef_construction = 200;

  std::size_t bytes() const { return std::size_t{dimensions} * (is_double ? 8 : 4); }
  std::string_view algorithm() const;
  bool operator==(const VectorFormat&) const = default;
};

struct Field {
  std::string identifier;  // a field of a hash, or a JSON path
  std::string name;        // the name by which queries refer to the field
  FieldType type = FieldType::kTag;
  std::string separator;  // one character; empty if tags are not split
  double weight = 1;
  VectorFormat vector;
  bool is_case_sensitive = false;
  bool is_sortable = false;
  bool is_unnormalized = false;  // UNF: sorting respects case
  bool is_unstemmed = false;
  bool is_unindexed = false;     // NOINDEX: conditions on this field match nothing
  bool has_suffix_trie = false;  // WITHSUFFIXTRIE: appears in FT.INFO, but has no effect
  bool indexes_empty = false;
  bool indexes_missing = false;

  // Returns the options that have no value, such as SORTABLE.
  std::vector<std::string_view> flags() const;
  bool operator==(const Field&) const = default;
};

struct Definition {
  std::string name;
  KeyType on = KeyType::kHash;
  std::vector<std::string> prefixes;  // at least one key prefix; "" matches all keys
  double score = 1;
  std::optional<std::vector<std::string>> stop_words;  // nullopt means the English defaults
  const char* language = english();                    // a canonical name; compare by pointer
  // Redis's options for saving memory, such as NOHL. They appear in FT.INFO, but have no effect.
  std::vector<std::string_view> savings;
  std::vector<Field> fields;

  static const char* english();
  // Whether this definition equals `other` with more fields appended, as after FT.ALTER.
  bool extends(const Definition& other) const;
  bool covers(std::string_view key) const;
  // Returns the index in `fields` of the field with this name.
  std::optional<std::size_t> find(std::string_view field_name) const;
  bool operator==(const Definition&) const = default;
};

// The functions below parse the arguments of FT.CREATE and FT.ALTER. An error is the full text of
// the reply. kWithoutTuning is the syntax of release 0.5.0, which rejects Redis's tuning options
// and all languages but English.
enum class Syntax : bool { kWithoutTuning, kWithTuning };
std::expected<Definition, std::string> parse_definition(Words words,
                                                        Syntax syntax = Syntax::kWithTuning);
enum class IfFieldExists : bool { kRefuse, kSkip };
std::expected<Definition, std::string> altered(Definition definition, Words words,
                                               IfFieldExists if_exists = IfFieldExists::kRefuse,
                                               Syntax syntax = Syntax::kWithTuning);

// Returns the arguments from which parse_definition() makes an equal definition.
std::vector<std::string> words_of(const Definition& definition);

}  // namespace holdfast::search

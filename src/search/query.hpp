#pragma once

#include <cmath>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "search/budget.hpp"
#include "search/definition.hpp"
#include "search/places.hpp"
#include "search/text.hpp"

namespace holdfast::search {

// Positions in Definition::fields.
using FieldList = std::vector<std::size_t>;

struct Condition;

// AND (kAll), OR (kAny), `-` (kNot) or `~` (kOptional). The last two have exactly one operand. With
// no operands, kAll matches every document, and kAny matches none.
struct Combination {
  enum class Kind : std::uint8_t { kAll, kAny, kNot, kOptional };

  Kind kind;
  std::vector<Condition> operands;
};

// The condition that one of `fields` contains a word or a tag.
struct HasTerm {
  enum class Match : std::uint8_t { kExact, kStem, kPrefix, kSuffix, kInfix, kFuzzy, kPattern };

  FieldList fields;
  std::string term;
  Match match = Match::kExact;
  unsigned edits = 0;
};

struct HasPhrase {
  FieldList fields;
  std::vector<std::string> terms;
};

struct InRange {  // includes both ends
  std::size_t field;
  double min;
  double max;
};

struct InCircle {
  std::size_t field;
  Circle circle;
};

struct IsMissing {
  std::size_t field;
};

struct NearVector {
  std::size_t field = 0;
  std::string_view vector;  // points into the command's PARAMS
  double radius = HUGE_VAL;
  std::string name;  // the result property that shows the distance; may be empty
};

struct Condition {
  std::variant<Combination, HasTerm, HasPhrase, InRange, InCircle, IsMissing, NearVector> test;
  double weight = 1;
  // Set for a word such as `—` or `“the”`, which has nothing but marks and stop words.
  bool is_filler = false;
};

struct Query {
  Condition filter;
  std::optional<std::uint64_t> nearest;  // the k of KNN
  std::vector<NearVector> distances;     // the vector distances to report; that of KNN comes last
  const char* language = nullptr;        // for stemming the query's words
  std::size_t fields_end = 0;            // one past the highest Definition::fields index in use
};

struct QueryText {
  std::string_view text;
  std::map<std::string_view, std::string_view> parameters;
  // The arguments of each FILTER and GEOFILTER option, starting with the name of the field.
  std::vector<Words> filters;
  const char* language = nullptr;  // null means the language of the index
  unsigned dialect = 1;
  bool is_verbatim = false;
};

// Throws a Refusal for a bad query.
Query parse_query(const QueryText& query, const Definition& definition, const Tokenizer& tokenizer,
                  Budget& budget);

}  // namespace holdfast::search

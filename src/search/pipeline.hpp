#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "search/expression.hpp"
#include "search/groups.hpp"
#include "search/request.hpp"

namespace holdfast::search {

struct Apply {
  Expression formula;
  std::string_view name;
};

struct Filter {
  Expression formula;
};

// A SORTBY, a LIMIT, or both.
struct Arrange {
  struct Key {
    std::string_view name;
    bool is_descending;
  };

  std::vector<Key> keys;
  Window window;
  bool has_max = false;
};

using Step = std::variant<Apply, Filter, GroupBy, Arrange>;

// The arguments of FT.AGGREGATE.
struct Pipeline {
  QueryText query;
  std::vector<Selection> loaded;
  std::vector<std::string> implied;         // those of `used` that no LOAD or step provides
  std::set<std::string, std::less<>> used;  // properties that steps read, up to the first GROUPBY
  bool is_grouped = false;
  std::optional<CursorOptions> cursor;
  bool loads_all = false;
  bool adds_scores = false;
  std::vector<Step> steps;
};

inline constexpr std::string_view kScoreProperty = "__score";

// Throws a Refusal for bad arguments.
Pipeline parse_pipeline(Words words, Budget& budget);

}  // namespace holdfast::search

#pragma once

#include <algorithm>
#include <cstdint>
#include <string_view>
#include <vector>

#include "search/arguments.hpp"
#include "search/query.hpp"

namespace holdfast::search {

// An entry of RETURN or LOAD.
struct Selection {
  std::string_view source;  // a field, a JSON path, or the name of a vector distance
  std::string_view name;    // the property's name in the result
};

struct Window {
  std::uint64_t offset = 0;
  std::uint64_t count = 10;

  std::uint64_t end() const { return offset + count; }
  Window widened(std::uint64_t margin) const {
    const std::uint64_t before = std::min(offset, margin);
    return {offset - before, std::min<std::uint64_t>(count + before + margin, INT64_MAX)};
  }
  template <class T>
  void cut(std::vector<T>& values) const {
    if (values.size() > end()) values.erase(values.begin() + end(), values.end());
    values.erase(values.begin(), values.begin() + std::min<std::uint64_t>(offset, values.size()));
  }
};

// These functions read what FT.SEARCH and FT.AGGREGATE have in common.
QueryText take_query(Arguments& in);
// Reads one option such as PARAMS or DIALECT. Throws a Refusal for an unknown option.
void take_query_option(Arguments& in, QueryText& query);
Window take_window(Arguments& in);
void take_selections(Arguments& in, std::string_view option, std::vector<Selection>& selections);
bool take_is_descending(Arguments& in);
std::string_view without_at(std::string_view name);

}  // namespace holdfast::search

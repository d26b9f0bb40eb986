#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "search/budget.hpp"
#include "search/rows.hpp"

namespace holdfast::search {

struct Reducer {
  enum class Kind : std::uint8_t { kCount, kSum, kAverage, kMin, kMax };

  Kind kind;
  std::string_view source;  // empty for kCount
  std::string name;
};

struct GroupBy {
  std::vector<std::string_view> keys;
  std::vector<Reducer> reducers;
};

// Reads the arguments after GROUPBY, with all its REDUCE clauses.
GroupBy take_group_by(Arguments& in);

// Reduces rows to groups, which are sorted by their keys.
class Groups {
 public:
  Groups(const GroupBy& step, Budget& budget) : step_(step), budget_(budget) {}

  void add(const Row& row);
  std::vector<Row> results() const;

  // A shard sends subtotals: the keys, and then a value and a count for each reducer.
  std::vector<Row> subtotals() const;
  void add_subtotal(const Row& row);

 private:
  struct Tally {
    double value = 0;
    double count = 0;

    void add(Reducer::Kind kind, const Tally& other);
    double result(Reducer::Kind kind) const;
  };
  using Key = std::vector<Value>;
  struct KeyOrder {
    bool operator()(const Key& a, const Key& b) const;
  };

  std::vector<Tally>& tallies_of(const Row& row);
  Row row_of(const Key& key) const;

  const GroupBy& step_;
  Budget& budget_;
  std::map<Key, std::vector<Tally>, KeyOrder> groups_;
};

}  // namespace holdfast::search

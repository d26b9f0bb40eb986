#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "search/budget.hpp"
#include "search/rows.hpp"

namespace holdfast::search {

struct Reducer {
  enum class Kind : std::uint8_t { kCount, kSum, kAverage, kMin, kMax, kCountDistinct, kToList };

  Kind kind;
  std::string_view source;  // the property to reduce; empty for kCount
  std::string name;

  bool keeps_values() const { return kind == Kind::kCountDistinct || kind == Kind::kToList; }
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

  // Returns a shard's partial results. Each row has the group's keys, then a value and a count per
  // reducer. For COUNT_DISTINCT and TOLIST, the count is followed by that many distinct values.
  std::vector<Row> subtotals() const;
  void add_subtotal(const Row& row);

 private:
  struct ValueOrder {
    bool operator()(const Value& a, const Value& b) const { return compare(a, b) < 0; }
  };
  struct Tally {
    double value = 0;
    double count = 0;
    std::set<Value, ValueOrder> distinct;

    void add(Reducer::Kind kind, double more, double more_count);
    Value result(Reducer::Kind kind) const;
  };
  using Key = std::vector<Value>;
  struct KeyOrder {
    bool operator()(const Key& a, const Key& b) const;
  };

  std::vector<Tally>& tallies_of(const Row& row);
  void keep(const Value& value, Tally& tally);
  Row row_of(const Key& key) const;

  const GroupBy& step_;
  Budget& budget_;
  std::map<Key, std::vector<Tally>, KeyOrder> groups_;
};

}  // namespace holdfast::search

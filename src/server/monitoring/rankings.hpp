#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <utility>
#include <vector>

// These containers find the most important items of a long sequence in bounded memory, in whatever
// order the items come.

namespace holdfast::server {

// The `kPlacesMax` items with the highest measures, highest first. Earlier items win a tie.
template <class Item, std::size_t kPlacesMax>
class Ranking {
 public:
  struct Place {
    std::uint64_t measure;
    Item item;
  };

  // Whether add() would keep such an item. This spares the caller from making most of them.
  bool admits(std::uint64_t measure) const {
    return places_.size() < kPlacesMax || measure > places_.back().measure;
  }
  void add(std::uint64_t measure, Item item) {
    if (!admits(measure)) return;
    places_.insert(std::ranges::upper_bound(places_, measure, std::greater(), &Place::measure),
                   {measure, std::move(item)});
    if (places_.size() > kPlacesMax) places_.pop_back();
  }
  const std::vector<Place>& places() const { return places_; }

 private:
  std::vector<Place> places_;
};

// Keeps a `Sum`, which has a field `bytes`, for at most `kNamesMax` of any number of names. This is
// a weighted Misra-Gries summary: when it is full, it forgets the lighter half of its names.
//
// Each purge raises `forgotten_bytes_max_` by some amount, and at least half of the names have
// gained that much above the earlier value. So a name with more than 2 / kNamesMax of all bytes is
// always among the rows.
template <class Name, class Sum, std::size_t kNamesMax>
class HeavyHitters {
 public:
  struct Row {
    Sum sum = {};                        // since the name was last added
    std::uint64_t missed_bytes_max = 0;  // it may have had so many bytes before that

    std::uint64_t bytes_max() const { return sum.bytes + missed_bytes_max; }
  };
  using Rows = std::map<Name, Row, std::less<>>;

  // Returns the sum to which the caller must add the name's bytes. After begin_recount(), the
  // result is null for a name without a row.
  Sum* sum_of(const auto& name) {
    if (const auto found = rows_.find(name); found != rows_.end()) return &found->second.sum;
    if (is_recounting_) return nullptr;
    if (rows_.size() == kNamesMax) forget_lighter_half();
    return &rows_.emplace(Name(name), Row{.missed_bytes_max = forgotten_bytes_max_})
                .first->second.sum;
  }
  // Prepares a second pass over the same sequence, which gives the present names exact sums.
  // `reset` must set a sum to zero.
  void begin_recount(const auto& reset) {
    is_recounting_ = true;
    for (auto& [name, row] : rows_) {
      reset(row.sum);
      row.missed_bytes_max = 0;
    }
  }
  const Rows& rows() const { return rows_; }

 private:
  void forget_lighter_half() {
    std::vector<typename Rows::iterator> all;
    all.reserve(rows_.size());
    for (auto row = rows_.begin(); row != rows_.end(); ++row) all.push_back(row);
    const auto heaviest_forgotten = all.begin() + (kNamesMax / 2 - 1);
    std::ranges::nth_element(all, heaviest_forgotten, {},
                             [](const auto& row) { return row->second.bytes_max(); });
    forgotten_bytes_max_ = (*heaviest_forgotten)->second.bytes_max();
    for (auto row = all.begin(); row <= heaviest_forgotten; ++row) rows_.erase(*row);
  }

  Rows rows_;
  std::uint64_t forgotten_bytes_max_ = 0;  // no name without a row has had more
  bool is_recounting_ = false;
};

}  // namespace holdfast::server

#pragma once

#include <cstddef>
#include <cstdint>
#include <iterator>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "collection/consumer_group.hpp"

namespace holdfast::collection {

// The consumer groups of a stream, sorted by name, with copy-on-write. A change copies at most one
// group and two short lists of pointers. So keeping the old version to undo a command is cheap,
// however many groups the stream has.
class ConsumerGroups {
 public:
  using Named = std::pair<std::string, ConsumerGroup>;

 private:
  template <class T>
  struct Box : Shared {
    explicit Box(T contents) : value(std::move(contents)) {}
    static void destroy(Box* box) { std::default_delete<Box>()(box); }
    T value;
  };
  using Run = std::vector<Ref<Box<Named>>>;  // a chunk of consecutive groups; never empty
  using Runs = std::vector<Ref<Box<Run>>>;

 public:
  class Iterator {
   public:
    using difference_type = std::ptrdiff_t;
    using value_type = Named;

    Iterator() = default;
    const Named& operator*() const { return (*runs_)[run_]->value[index_]->value; }
    Iterator& operator++();
    void operator++(int) { ++*this; }
    bool operator==(std::default_sentinel_t /*end*/) const {
      return runs_ == nullptr || run_ == runs_->size();
    }

   private:
    friend class ConsumerGroups;
    const Runs* runs_ = nullptr;
    std::size_t run_ = 0;
    std::size_t index_ = 0;
  };

  Iterator begin() const;
  static std::default_sentinel_t end() { return {}; }
  std::size_t size() const { return empty() ? 0 : size_; }
  bool empty() const { return !runs_; }
  // REQUIRES: !empty().
  const Named& last() const { return runs_->value.back()->value.back()->value; }
  const ConsumerGroup* find(std::string_view name) const;  // null if there is none
  // These functions return the total over all groups, including the lengths of their names.
  std::uint64_t bytes() const { return sums().bytes; }
  std::uint64_t weight() const { return sums().weight; }
  std::uint64_t piece_bytes() const { return sums().piece_bytes; }

  // Returns the group, and adds it if it is missing. The reference may be used for changes until
  // this object is copied or another group is changed.
  ConsumerGroup& operator[](std::string_view name);
  template <class Change>
  void change_all(const Change& change) {
    const ConsumerGroups before = *this;
    for (const Named& named : before) change((*this)[named.first]);
  }
  void erase(std::string_view name);  // REQUIRES: the group exists
  void discard(Garbage& garbage);     // erases all groups

 private:
  struct Sums {
    std::uint64_t bytes = 0;
    std::uint64_t weight = 0;
    std::uint64_t piece_bytes = 0;
  };

  Sums sums() const;
  // Returns the index of the Run, and the index within it, where the group is or would be inserted.
  // REQUIRES: !empty().
  std::pair<std::size_t, std::size_t> place_of(std::string_view name) const;

  Ref<Box<Runs>> runs_;  // null if there is no group
  std::size_t size_ = 0;
  const Named* edited_ = nullptr;  // the last result of operator[]
  Sums others_;                    // the totals of all groups except edited_
};

}  // namespace holdfast::collection

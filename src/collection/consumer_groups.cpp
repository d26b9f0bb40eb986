#include "collection/consumer_groups.hpp"

#include <algorithm>

#include "base/work_meter.hpp"

namespace holdfast::collection {
namespace {

constexpr std::size_t kGroupsInRunMax = 64;

template <class Box, class T>
Ref<Box> boxed(T value) {
  return Ref<Box>(std::make_unique<Box>(std::move(value)).release());
}

// Returns the list in `box` for writing. Copies it first if it is shared.
template <class Box>
auto& owned_list(Ref<Box>& box) {
  if (box->is_shared()) box = boxed<Box>(box->value);
  return box->value;
}

template <class List>
auto iterator_at(List& list, std::size_t index) {
  return list.begin() + static_cast<std::ptrdiff_t>(index);
}

}  // namespace

ConsumerGroups::Iterator& ConsumerGroups::Iterator::operator++() {
  count_work(Effort::kVisit, 1);
  if (++index_ == (*runs_)[run_]->value.size()) {
    ++run_;
    index_ = 0;
  }
  return *this;
}

ConsumerGroups::Iterator ConsumerGroups::begin() const {
  Iterator first;
  if (runs_) first.runs_ = &runs_->value;
  return first;
}

ConsumerGroups::Sums ConsumerGroups::sums() const {
  if (empty()) return {};
  if (edited_ == nullptr) return others_;
  const auto& [name, group] = *edited_;
  return {others_.bytes + name.size() + group.bytes(),
          others_.weight + name.size() + group.weight(),
          others_.piece_bytes + name.size() + group.piece_bytes()};
}

std::pair<std::size_t, std::size_t> ConsumerGroups::place_of(std::string_view name) const {
  count_work(Effort::kGroupSearch, depth_of(size()));
  const auto is_before = [&](const Ref<Box<Named>>& named) { return named->value.first < name; };
  const Runs& runs = runs_->value;
  const auto run = std::partition_point(
      runs.begin(), runs.end() - 1, [&](const auto& one) { return is_before(one->value.back()); });
  const Run& groups = (*run)->value;
  return {run - runs.begin(), std::ranges::partition_point(groups, is_before) - groups.begin()};
}

const ConsumerGroup* ConsumerGroups::find(std::string_view name) const {
  if (empty()) return nullptr;
  const auto [run, index] = place_of(name);
  const Run& groups = runs_->value[run]->value;
  const bool exists = index < groups.size() && groups[index]->value.first == name;
  return exists ? &groups[index]->value.second : nullptr;
}

ConsumerGroup& ConsumerGroups::operator[](std::string_view name) {
  others_ = sums();
  size_ = size();
  const auto [number, index] = empty() ? std::pair<std::size_t, std::size_t>() : place_of(name);
  if (empty()) runs_ = boxed<Box<Runs>>(Runs{boxed<Box<Run>>(Run())});
  Runs& runs = owned_list(runs_);
  Run& run = owned_list(runs[number]);
  if (index == run.size() || run[index]->value.first != name) {
    run.insert(iterator_at(run, index), boxed<Box<Named>>(Named(name, ConsumerGroup())));
    ++size_;
  } else {
    const auto& [old_name, old] = run[index]->value;
    others_.bytes -= name.size() + old.bytes();
    others_.weight -= name.size() + old.weight();
    others_.piece_bytes -= name.size() + old.piece_bytes();
    if (run[index]->is_shared()) run[index] = boxed<Box<Named>>(Named(old_name, old.clone()));
  }
  Named& edited = run[index]->value;
  edited_ = &edited;
  count_work(Effort::kGroupChange, depth_of(edited.second.pending()));
  if (run.size() > kGroupsInRunMax) {
    const auto middle = iterator_at(run, run.size() / 2);
    Run upper(std::make_move_iterator(middle), std::make_move_iterator(run.end()));
    run.erase(middle, run.end());
    runs.insert(iterator_at(runs, number + 1), boxed<Box<Run>>(std::move(upper)));
  }
  return edited.second;
}

void ConsumerGroups::erase(std::string_view name) {
  // operator[] is called only for its side effects. It subtracts the group from the totals in
  // others_. It also unshares `runs` and `run`, so that they can be changed below.
  (*this)[name];
  edited_ = nullptr;
  const auto [number, index] = place_of(name);
  Runs& runs = runs_->value;
  Run& run = runs[number]->value;
  run.erase(iterator_at(run, index));
  if (run.empty()) runs.erase(iterator_at(runs, number));
  if (--size_ == 0) runs_ = {};
}

// Hands the trees of all groups to `garbage`, which frees them later. ConsumerGroup::discard()
// takes the trees out of its group, but a copy of the stream may still share that group. So this
// function discards a clone, which refers to the same tree nodes, and then drops its own
// references.
void ConsumerGroups::discard(Garbage& garbage) {
  // This work is not counted: whether discard() is called depends on the stream's memory usage,
  // which may differ between replicas.
  const WorkMeter uncounted;
  for (const Named& named : *this) named.second.clone().discard(garbage);
  *this = {};
}

}  // namespace holdfast::collection

#include "kv/store/put_back.hpp"

#include <ranges>

namespace holdfast::kv {

std::size_t put_back(const TakenElements& taken, collection::List& list) {
  for (const HeldElement& element : taken.elements | std::views::reverse) {
    if (element.end == End::kFirst) {
      list.push_front(element.value);
    } else {
      list.push_back(element.value);
    }
  }
  return taken.elements.size();
}

std::size_t put_back(const TakenElements& taken, collection::Set& set) {
  std::size_t added = 0;
  for (const HeldElement& element : taken.elements) added += set.add(element.value) ? 1U : 0U;
  return added;
}

std::size_t put_back(const TakenElements& taken, collection::SortedSet& set) {
  std::size_t added = 0;
  for (const HeldElement& element : taken.elements | std::views::reverse) {
    if (!set.score(element.value) && set.set(element.value, element.score)) ++added;
  }
  return added;
}

}  // namespace holdfast::kv

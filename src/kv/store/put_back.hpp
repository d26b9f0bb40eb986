#pragma once

#include "kv/store/content.hpp"
#include "kv/store/holds.hpp"

namespace holdfast::kv {

// These functions put popped elements back where they were, and return how many they have added. A
// member that the collection has again stays as it is.
std::size_t put_back(const TakenElements& taken, collection::List& list);
std::size_t put_back(const TakenElements& taken, collection::Set& set);
std::size_t put_back(const TakenElements& taken, collection::SortedSet& set);

}  // namespace holdfast::kv

#include "collection/consumer_groups.hpp"

#include <gtest/gtest.h>

#include <map>

#include "base/prng.hpp"

namespace holdfast::collection {
namespace {

using ConsumerCounts = std::map<std::string, std::uint64_t>;

void expect_groups(const ConsumerGroups& groups, const ConsumerCounts& expected) {
  std::vector<ConsumerCounts::value_type> found;
  std::uint64_t bytes = 0, weight = 0;
  for (const auto& [name, group] : groups) {
    found.emplace_back(name, group.consumers());
    bytes += name.size() + group.bytes();
    weight += name.size() + group.weight();
    EXPECT_EQ(groups.find(name), &group);
  }
  EXPECT_EQ(found, std::vector(expected.begin(), expected.end()));
  EXPECT_EQ(groups.size(), expected.size());
  EXPECT_EQ(groups.bytes(), bytes);
  EXPECT_EQ(groups.weight(), weight);
}

TEST(ConsumerGroups, RandomChanges_KeepTheSumsAndLeaveCopiesAlone) {
  Prng prng(1);
  ConsumerGroups groups, copy;
  ConsumerCounts model, model_of_copy;
  for (int round = 0; round < 3000; ++round) {
    const std::string name = std::to_string(prng.below(300));
    const bool shrinks = round > 1500 || prng.below(5) == 0;
    if (!shrinks) {
      groups[name].set_consumer({std::to_string(round), 0, 0});
      ++model[name];
    } else if (model.erase(name) > 0) {
      groups.erase(name);
    }
    ASSERT_EQ(groups.find(name) != nullptr, model.contains(name));
    if (round % 100 != 0) continue;
    expect_groups(groups, model);
    expect_groups(copy, model_of_copy);
    copy = groups;
    model_of_copy = model;
  }
}

}  // namespace
}  // namespace holdfast::collection

#include "kv/random_scripts.hpp"

#include <gtest/gtest.h>

#include "base/prng.hpp"

namespace holdfast::kv {
namespace {

TEST(RandomScripts, HaveTheSameResultsOnAllReplicas) {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    Prng prng(seed);
    TwoReplicas replicas;
    for (int i = 0; i < 50; ++i) {
      const std::string source = random_script([&](std::size_t n) { return prng.below(n); });
      ASSERT_EQ(replicas.run({{"EVAL", source, "1", "k1", "arg"}}), "")
          << "seed " << seed << ": " << source;
    }
  }
}

}  // namespace
}  // namespace holdfast::kv

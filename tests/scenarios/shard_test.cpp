#include <gtest/gtest.h>

#include "scenarios/scenario_tests.hpp"

namespace holdfast::sim {
namespace {

const bool kShardRegistered = register_scenarios("Shard/Scenarios", shard_scenarios(), 1);

}  // namespace
}  // namespace holdfast::sim

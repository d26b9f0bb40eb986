#pragma once

#include <cstdint>

#include "config/options.hpp"

namespace holdfast::cli {

// Turns the settings of shard 1 into those of --instance, so that the nodes of several shards on
// one machine can share a configuration file. Throws CLI::ValidationError if a port gets too high.
void become_instance(std::uint64_t shard, config::Options& options);

}  // namespace holdfast::cli

#pragma once

#include <cstdint>

#include "config/options.hpp"

namespace holdfast::cli {

// Implements `--instance N`, which lets nodes of several shards on one machine share the
// configuration file of shard 1. For N > 1, it raises all ports by 10 * (N - 1), and appends "-N"
// to the data folder and the Unix socket. Throws CLI::ValidationError if a port exceeds 65535.
void become_instance(std::uint64_t shard, config::Options& options);

}  // namespace holdfast::cli

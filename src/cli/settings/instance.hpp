#pragma once

#include <cstdint>

#include "config/options.hpp"

namespace holdfast::cli {

// Implements `--instance N`, which runs a node of shard N with the configuration file of shard 1,
// the home shard, on the same machine. For N > 1, raises all ports by 10 * (N - 1), and appends
// "-N" to the data folder and the Unix socket. Throws CLI::ValidationError if a port exceeds 65535.
void become_instance(std::uint64_t shard, config::Options& options);

}  // namespace holdfast::cli

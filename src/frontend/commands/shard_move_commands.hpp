#pragma once

#include "frontend/commands/rows.hpp"

// The subcommands of SHARD with which `holdfast shard` plans moves and watches them.
namespace holdfast::frontend {

Reply do_shard_moves(LocalCall& call);
Reply do_shard_sizes(LocalCall& call);

}  // namespace holdfast::frontend

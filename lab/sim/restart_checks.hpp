#pragma once

#include "sim/world.hpp"

// Each of these checks restarts a node of a store that has no faults and no other clients.
namespace holdfast::sim {

// A node was down while a user was created. It must not refuse that user's password at its start.
void check_new_user_after_restart(World& world);
// A node gets SIGTERM while writes are under way, which it has forwarded or was forwarded. Their
// client must learn the outcome of each.
void check_replies_at_stop(World& world);

}  // namespace holdfast::sim

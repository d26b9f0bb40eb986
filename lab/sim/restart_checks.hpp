#pragma once

#include "sim/world.hpp"

// Each of these checks restarts a node of a store that has no faults and no other clients.
namespace holdfast::sim {

// Creates a user while a node is down. Right after its restart, the node must not reject that
// user's password.
void check_new_user_after_restart(World& world);
// Sends SIGTERM to a node that is forwarding writes, or is executing forwarded writes. The client
// must still learn the outcome of each write.
void check_replies_at_stop(World& world);

}  // namespace holdfast::sim

#pragma once

#include "tools/import/source.hpp"

// The parts of a source that are no data: its users, settings and replicas.
namespace holdfast::tools::importing {

// Creates the source's users in the cluster. It changes none that the cluster has, so it locks
// nobody out and may be repeated. Throws Failure if any is refused.
void copy_users(Environment& environment, Link& source, Cluster& cluster);

// Tells the user what applications will miss in the cluster, or will find different.
void name_differences(Environment& environment, Link& source, const Look& look, Cluster& cluster);

}  // namespace holdfast::tools::importing

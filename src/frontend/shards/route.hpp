#pragma once

#include <optional>

#include "frontend/requests/connection_context.hpp"

namespace holdfast::frontend {

// A route names the slot whose owner executes a request. It also says which other requests of the
// connection may be in flight at the same time.
struct Route {
  enum class Ordering : std::uint8_t {
    kBySlot,       // the request is ordered after earlier requests for its slot, no others
    kAfterWrites,  // the request is also ordered after all earlier writes
    kAlone,
  };
  enum class Parts : std::uint8_t {
    kOne,
    kByShard,  // the request covers all shards, like DBSIZE; see WholeStoreRequest
    kBySlot,   // the request is split into one command per slot; see SplitRequest
  };

  // The pseudo-slot kHomeSlot means shard 1. Without a slot, the request is first tried at this
  // node's own shard.
  std::optional<std::uint16_t> slot = {};
  Ordering ordering = Ordering::kAfterWrites;
  Parts parts = Parts::kOne;
};

Route route_of(const ConnectionContext& c, const kv::Call& call);
// Returns the route of a queued transaction, which has not been encoded as a kv::Call yet.
Route route_of(const ConnectionContext& c, const Transaction& transaction);
ShardId shard_for(const ConnectionContext& c, std::optional<std::uint16_t> slot);

// Whether the command can make another client act: it can wake a blocked client, publishes a
// message, or is a script or a transaction.
bool hands_work_over(const kv::Command& row);

}  // namespace holdfast::frontend

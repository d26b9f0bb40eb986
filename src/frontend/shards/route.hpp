#pragma once

#include <optional>

#include "frontend/requests/connection_context.hpp"

namespace holdfast::frontend {

// A route names the slot whose owner executes a request. It also says which other requests of the
// connection may be in flight at the same time.
struct Route {
  enum class Ordering : std::uint8_t {
    kBySlot,       // it follows only the earlier requests for its slot
    kAfterWrites,  // it also follows all earlier writes
    kAlone,
  };
  enum class Parts : std::uint8_t {
    kOne,
    kByShard,  // see WholeStoreRequest
    kBySlot,   // see SplitRequest
  };

  std::optional<std::uint16_t> slot = {};  // may be kHomeSlot; none: this node begins with it
  Ordering ordering = Ordering::kAfterWrites;
  Parts parts = Parts::kOne;
};

Route route_of(const ConnectionContext& c, const kv::Call& call);
// The same before a transaction has its words for the log.
Route route_of(const ConnectionContext& c, const Transaction& transaction);
ShardId shard_for(const ConnectionContext& c, std::optional<std::uint16_t> slot);

// Whether the command can make another client act: it can wake one, or is a message, a script or a
// transaction.
bool hands_work_over(const kv::Command& row);

}  // namespace holdfast::frontend

#pragma once

#include <map>
#include <variant>

#include "frontend/shards/dispatcher.hpp"
#include "frontend/shards/split_request.hpp"
#include "frontend/shards/whole_store.hpp"

namespace holdfast::frontend {

// Sends the parts of those requests of a connection that concern several slots, and makes one reply
// of their replies.
class Gathering {
 public:
  struct Whole {
    replica::Completion completion;
    ShardSet shards;                   // that have answered
    kv::DetachedRead long_merge = {};  // unless it is empty, it makes the reply
  };

  Gathering(ConnectionContext& context, Dispatcher& dispatcher)
      : c_(context), dispatcher_(dispatcher) {}

  // Returns false, and does nothing, if too many requests wait for one of the shards.
  bool begin(Dispatch whole, const kv::Call& call);
  // Returns the reply if that was the last part.
  std::optional<Whole> add(Dispatcher::Done part);

 private:
  struct Open {
    Dispatch pattern;  // for the parts
    std::string command;
    std::variant<SplitRequest, WholeStoreRequest> request;
    ShardSet shards = {};
    bool may_have_written = false;  // at some shard, also in an earlier try
  };

  std::vector<Dispatch> parts_of(Open& open) const;
  std::optional<kv::Reply> add_of_shard(Open& open, const Dispatch& part, kv::Reply reply);

  ConnectionContext& c_;
  Dispatcher& dispatcher_;
  std::map<std::uint64_t, Open> open_;  // by request
};

}  // namespace holdfast::frontend

#pragma once

#include <map>
#include <variant>

#include "frontend/shards/dispatcher.hpp"
#include "frontend/shards/split_request.hpp"
#include "frontend/shards/whole_store.hpp"

namespace holdfast::frontend {

// Scatter-gather for a connection's requests that span several slots: sends each request in parts,
// and merges the parts' replies into one.
class Gathering {
 public:
  struct Whole {
    replica::Completion completion;
    ShardSet shards;  // the shards that have answered
    // Set if merging the replies is too slow for the event loop. The caller must then run this job
    // to get the merged reply.
    kv::DetachedRead long_merge = {};
  };

  Gathering(ConnectionContext& context, Dispatcher& dispatcher)
      : c_(context), dispatcher_(dispatcher) {}

  // Returns false, and does nothing, if too many requests wait for one of the shards.
  bool begin(Dispatch whole, const kv::Call& call);
  // Takes the reply to one part. Returns the merged reply once all parts are answered.
  std::optional<Whole> add(Dispatcher::Done part);

 private:
  struct Open {
    Dispatch pattern;  // the template from which each part is copied
    std::string command;
    std::variant<SplitRequest, WholeStoreRequest> request;
    ShardSet shards = {};
    bool may_have_written = false;  // some shard may have written, in this or an earlier attempt
  };

  std::vector<Dispatch> parts_of(Open& open) const;
  std::optional<kv::Reply> add_of_shard(Open& open, const Dispatch& part, kv::Reply reply);

  ConnectionContext& c_;
  Dispatcher& dispatcher_;
  std::map<std::uint64_t, Open> open_;  // by request
};

}  // namespace holdfast::frontend

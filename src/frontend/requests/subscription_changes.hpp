#pragma once

#include <array>
#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "frontend/shared/subscriptions.hpp"

namespace holdfast::frontend {

// Records how a transaction has changed its client's subscriptions. A "position" is the number of a
// command in the transaction.
//
// Messages that the transaction publishes are delivered only after its reply, but must match the
// subscriptions at their position. So after PUBLISH c 1, SUBSCRIBE c, PUBLISH c 2, the client gets
// only message 2.
class SubscriptionChanges {
 public:
  using Kind = Subscriptions::Kind;

  // Records that the command at `position` has begun or ended a subscription.
  // REQUIRES: positions do not decrease. If `name` is a pattern, it is a valid one.
  void add(std::size_t position, Kind kind, std::string_view name, bool begins);
  bool has(Kind kind, std::string_view name) const;

  // Returns the recorded subscriptions that match a message published to `channel` at `position`.
  // Each element points to the subscription's pattern, or is null for a subscription by name.
  std::vector<const std::string*> matching(std::size_t position, std::string_view channel,
                                           bool is_sharded) const;

 private:
  struct History {
    bool was_subscribed = false;        // before the transaction
    std::vector<std::size_t> switches;  // the positions at which the subscription began or ended
    std::optional<kv::Glob> pattern;
    bool is_subscribed_at(std::size_t position) const;
  };
  using Histories = std::map<std::string, History, std::less<>>;

  const Histories& of(Kind kind) const { return histories_[static_cast<std::size_t>(kind)]; }

  std::array<Histories, 3> histories_;  // by kind
};

}  // namespace holdfast::frontend

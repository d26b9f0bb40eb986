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

// How a transaction has changed the subscriptions of its client. The messages that the transaction
// itself has published are delivered after its reply. The client must get those to which it was
// subscribed when they were published. A position is the number of a command in the transaction.
class SubscriptionChanges {
 public:
  using Kind = Subscriptions::Kind;

  // The command at `position` has begun this subscription, or has ended it.
  // REQUIRES: positions do not decrease. A pattern is valid.
  void add(std::size_t position, Kind kind, std::string_view name, bool begins);
  bool has(Kind kind, std::string_view name) const;

  // Returns an element for each changed subscription that was in force at `position` and matches
  // the channel: its pattern, or null if it names the channel itself.
  std::vector<const std::string*> matching(std::size_t position, std::string_view channel,
                                           bool is_sharded) const;

 private:
  struct History {
    bool was_subscribed = false;        // before the transaction
    std::vector<std::size_t> switches;  // the positions of the changes
    std::optional<kv::Glob> pattern;
    bool is_subscribed_at(std::size_t position) const;
  };
  using Histories = std::map<std::string, History, std::less<>>;

  const Histories& of(Kind kind) const { return histories_[static_cast<std::size_t>(kind)]; }

  std::array<Histories, 3> histories_;  // by kind
};

}  // namespace holdfast::frontend

#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "kv/machine/state_machine.hpp"
#include "sim/counters.hpp"

namespace holdfast::sim {

// Returns whether `error` means that a logged request was rejected by a limit or by an ACL.
bool is_refusal(std::string_view error);

// Checks that a refused request changes no data, and causes no Pub/Sub message or invalidation. For
// that, Monitor applies all committed entries to the extra state machine in this class.
class RefusalCheck final : private kv::ApplyEvents {
 public:
  RefusalCheck(const kv::Limits& limits, Counters& counters);

  // Applies one entry. Returns a description of the violation, or nullopt if there is none.
  std::optional<std::string> apply(Index index, std::string_view payload);
  std::uint64_t digest() { return state_.digest(); }

 private:
  void executing() override;
  void applied(NodeId source, Index epoch, std::uint64_t seq, kv::Reply reply) override;
  void gap(NodeId /*source*/, Index /*epoch*/, std::uint64_t /*expected*/) override {}
  void opened(NodeId /*source*/, std::uint64_t /*nonce*/, Index /*epoch*/) override {}
  void published(const kv::Origin& /*origin*/, const kv::Message& /*message*/) override {
    has_notices_ = true;
  }
  void changed(const kv::Origin& /*origin*/, std::optional<std::string_view> /*key*/) override {
    has_notices_ = true;
  }

  kv::StateMachine state_;
  Counters& counters_;
  std::uint64_t data_before_ = 0;
  bool has_notices_ = false;
  std::optional<std::string> violation_;
};

}  // namespace holdfast::sim

#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "kv/machine/state_machine.hpp"
#include "sim/counters.hpp"

namespace holdfast::sim {

// Whether this error says that a limit or the rights of a user have kept a request in the log from
// being executed.
bool is_refusal(std::string_view error);

// A replica of the monitor's own, which applies each committed entry one request at a time. It
// checks that a refused request has changed no data, and has caused no message or invalidation.
class RefusalCheck final : private kv::ApplyEvents {
 public:
  RefusalCheck(const kv::Limits& limits, Counters& counters);

  // Returns what is wrong, or nothing.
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

#pragma once

#include <cstdint>
#include <string_view>

#include "base/time.hpp"
#include "kv/core/batch.hpp"
#include "kv/core/reply.hpp"
#include "kv/shards/slot_map.hpp"

namespace holdfast::frontend {

// A tunnel is a connection from one client's Relay to a node of any shard, where it ends in an
// ordinary Connection, a Guest. Its bytes arrive once and in order, until it breaks.
using TunnelId = std::uint64_t;

struct TunnelEvent {
  enum class Kind : std::uint8_t {
    kBytes,
    kEnded,   // the guest has answered all requests that it has executed
    kBroken,  // nothing is known of the requests without a reply
  };

  Kind kind = Kind::kBytes;
  TunnelId tunnel = 0;
  std::string_view bytes = {};
};

// A Relay uses this interface of its node to reach other shards. The node never delivers a
// TunnelEvent during one of these calls.
class Tunnels {
 public:
  // A guest pauses when it has sent so many bytes that are not confirmed.
  static constexpr std::size_t kWindowBytes = 256 << 10;

  virtual ~Tunnels() = default;
  // Leads to the node that takes the shard's requests. Returns zero if the shard is down.
  virtual TunnelId open(std::uint64_t client, ShardId shard) = 0;
  virtual bool is_direct(TunnelId tunnel) const = 0;  // open() would choose the same node
  virtual void send(TunnelId tunnel, std::string_view bytes) = 0;
  virtual void confirm(TunnelId tunnel, std::size_t bytes) = 0;
  // These two call the functions of the guest's Connection.
  virtual void end_wait(TunnelId tunnel, const kv::Reply& reply) = 0;
  virtual void end_of_input(TunnelId tunnel) = 0;
  virtual void close(TunnelId tunnel) = 0;
};

}  // namespace holdfast::frontend

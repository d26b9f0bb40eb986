#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "replica/core/types.hpp"
#include "wire/messages.hpp"

namespace holdfast::sim {

// How a message is delivered. kCut: not at all, because its link was cut or broken.
enum class Delivery : std::uint8_t { kArrives, kLost, kCut, kDamaged };

struct SeenMessage {
  std::uint64_t number = 0;  // ascending, one for each message
  NodeId from, to;
  Instant sent, arrives;
  Delivery delivery = Delivery::kArrives;
  const wire::PeerMessage& message;
};

// The state of a node's process. kRefused: it refuses to start, because its disk is damaged.
enum class Health : std::uint8_t { kUp, kDown, kPaused, kRefused };

// The state of a node, as far as it is visible from outside.
struct SeenNode {
  NodeId id{};
  Health health = Health::kUp;
  replica::Role role = replica::Role::kFollower;
  Term term{};
  NodeId leader{};
  Index last{}, commit{}, applied{};

  bool operator==(const SeenNode&) const = default;
};

// An operation of a client.
struct SeenOperation {
  std::uint64_t client = 0;
  NodeId node{};          // the node that was asked last
  std::string command{};  // as text
  std::string outcome{};  // "answered", or why it was refused; empty if it will never be known
  Instant called{};
  std::optional<Instant> returned{};
};

// Is notified of everything that happens in a run. An observer does not change the run: the same
// seed gives the same run with and without one.
class Observer {
 public:
  virtual ~Observer() = default;

  virtual void message(const SeenMessage&) {}  // when it is sent
  // A message that was to arrive now does not arrive: its link was cut or broken while it was under
  // way.
  virtual void message_cut(Instant, std::uint64_t /*number*/) {}
  // From now on, frames from `from` to `to` are lost, or get through again.
  virtual void link(Instant, NodeId /*from*/, NodeId /*to*/, bool /*is_cut*/) {}
  virtual void node(Instant, const SeenNode&) {}  // at every change
  // A fault was injected: into one node, or into the whole cluster if `node` is zero.
  virtual void fault(Instant, const std::string& /*what*/, NodeId /*node*/) {}
  virtual void operation(const SeenOperation&) {}  // when it ends, or at the end of the run
  virtual void trace(Instant, NodeId, const std::string& /*line*/) {}
};

std::string_view to_string(Delivery delivery);
std::string_view to_string(Health health);

}  // namespace holdfast::sim

#pragma once

#include <cstdint>
#include <functional>
#include <mutex>
#include <optional>

#include "base/time.hpp"
#include "server/net/periodic_thread.hpp"
#include "wire/messages.hpp"

namespace holdfast::server {

// A thread that tells the peers that this node is alive while the node's own thread executes a long
// command; see node::Environment::begin_work().
class WorkWatch {
 public:
  // `send` is called on the thread of this object, and only between begin() and end(). So it may
  // use everything that the node's thread leaves alone during that time.
  using Send = std::function<void(const wire::Alive&)>;
  WorkWatch(Duration interval, Send send);

  void begin(wire::Alive alive, Duration patience);
  void end();

 private:
  void look();

  const Duration interval_;
  const Send send_;
  std::mutex mutex_;
  std::optional<wire::Alive> alive_;  // nullopt: the node is not working
  Duration patience_{};               // for this work
  std::int64_t looks_ = 0;            // how often the thread has seen this work
  PeriodicThread thread_;
};

}  // namespace holdfast::server

#pragma once

#include "health/facts.hpp"
#include "node/clients/clients.hpp"
#include "node/core/context.hpp"

namespace holdfast::node {

// Stops a node with as little disturbance for its clients as possible:
//
//  1. The node accepts no new clients. A leader transfers its leadership, and serves its clients
//     until it knows the new leader.
//  2. The node asks the clients that support it to reconnect to another node, and serves them until
//     they have done so. From the other clients it reads no further requests.
//  3. The node answers all requests that it has read, and closes each connection after its last
//     reply.
//
// Each step has a time limit. Together they are six seconds. With --stop-keeps-quorum, the node
// waits before step 1 for as long as the cluster needs it, and serves its clients meanwhile.
class Shutdown {
 public:
  Shutdown(Context& node, Clients& clients) : node_(node), clients_(clients) {}

  // Begins the shutdown, and logs `reason`. With --stop-keeps-quorum, the node first waits until
  // the quorum no longer needs it. Calling stop() again ends that wait. Calling stop() after the
  // shutdown has begun ends the node at once.
  void stop(const std::string& reason);
  // Whether it is time to call stop_if_spare(). This happens only while --stop-keeps-quorum delays
  // the shutdown.
  bool needs_view() const { return is_waiting() && node_.now() >= wait_->check_at; }
  void stop_if_spare(const health::View& view);
  // For the command SHUTDOWN. The shutdown begins only at the end of the turn, because the calling
  // connection is still executing that command.
  void request() { is_requested_ = true; }
  // Shuts down a node that was removed from the cluster. The node answers the requests that it has
  // read, but neither transfers leadership nor asks clients to reconnect.
  void stop_as_removed();
  // Takes the steps that are due, and ends the node after the last one.
  void end_turn();
  bool has_begun() const { return stop_.has_value(); }
  bool is_waiting() const { return wait_ && !stop_; }
  bool is_asked() const { return wait_ || stop_; }
  Instant next_deadline() const {
    if (stop_) return stop_->deadline;
    return wait_ ? wait_->check_at : Instant::max();
  }

 private:
  struct Stop {
    enum class Step : std::uint8_t { kTransfer, kMove, kAnswer };
    Step step = Step::kTransfer;
    Instant deadline;  // for the current step
    bool was_leader = false;
  };
  struct Wait {
    std::string reason;
    Instant check_at;
    std::vector<NodeId> awaited = {};  // the nodes named in the last log line about this wait
  };
  void begin(const std::string& reason);
  void begin_answering(Duration time);
  bool has_transferred();
  bool has_answered() const;

  Context& node_;
  Clients& clients_;
  std::optional<Wait> wait_;
  std::optional<Stop> stop_;
  bool is_requested_ = false;
};

}  // namespace holdfast::node

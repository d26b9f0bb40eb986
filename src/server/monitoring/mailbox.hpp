#pragma once

#include <functional>
#include <mutex>
#include <vector>

#include "server/net/asio.hpp"

namespace holdfast::node {
class Node;
}

namespace holdfast::server {

// Lets other threads run tasks on the node's thread. No Node exists while the server loads its data
// or rejoins its cluster, so tasks are queued until one does.
class Mailbox {
 public:
  using Task = std::function<void(node::Node&)>;

  // While an Opening exists, the mailbox's tasks run on `node` in `loop`. REQUIRES: the loop does
  // not run after the Opening is destroyed.
  class Opening {
   public:
    Opening(Mailbox& mailbox, asio::any_io_executor loop, node::Node& node);
    ~Opening();
    Opening(const Opening&) = delete;
    Opening& operator=(const Opening&) = delete;

   private:
    Mailbox& mailbox_;
  };

  void post(Task task);
  // The time at which the current Opening was created, or Instant::max() if there is none.
  Instant open_since() const;

 private:
  void wake();

  mutable std::mutex mutex_;
  std::vector<Task> tasks_;
  asio::any_io_executor loop_;  // null without a node
  node::Node* node_ = nullptr;
  Instant open_since_ = Instant::max();
};

}  // namespace holdfast::server

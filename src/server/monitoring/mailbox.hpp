#pragma once

#include <functional>
#include <mutex>
#include <vector>

#include "server/net/asio.hpp"

namespace holdfast::node {
class Node;
}

namespace holdfast::server {

// Lets other threads run tasks on the node's thread. There is no node while the server reads its
// data or joins its cluster again; tasks then wait for the next one.
class Mailbox {
 public:
  using Task = std::function<void(node::Node&)>;

  // The tasks go to this node, in its event loop, for as long as the object lives.
  // REQUIRES: the loop does not run after that.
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
  // Since when there is a node; Instant::max() if there is none.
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

#pragma once

#include <cstdint>
#include <memory>

#include "frontend/requests/connection_context.hpp"

namespace holdfast::frontend {

// Sends internal requests ("steps") while a client's command is held. They go one at a time, after
// the connection's earlier requests, and the client does not get their replies.
class IndexSteps {
 public:
  struct Step {
    std::uint64_t request = 0;
    int stage = 0;  // the value that was passed to send() or ask()
    kv::Reply reply = {};
    replica::Timings timings = {};  // the timings of the held command's first step
  };

  explicit IndexSteps(ConnectionContext& context) : c_(context) {}

  // Returns the held command's last step, including the reply. Null if no step was sent yet.
  Step* last();
  // Returns Verdict::pass() if the command may send a step now. Otherwise holds or refuses it.
  Verdict begin(const ClientCall& held);
  // Sends a step, and holds the command. If the step can't be sent yet, it only holds the command.
  // `words` may point into the reply of the last step.
  Verdict send(kv::Args words, int stage = 0, kv::SearchForm form = {});
  // Like send(), but the step is a question to other nodes. REQUIRES: no reply is pending.
  Verdict ask(const AskPeers& question, const kv::Command& row, int stage);
  // Like ask(), but the step is executed on another thread of this node.
  Verdict run(kv::DetachedRead work, const kv::Command& row, int stage);
  Verdict finish(const ClientCall& held, kv::Reply reply);

  // Called with the reply to a step. Stores the reply for last().
  void answered(replica::Completion& completion);

 private:
  std::uint64_t expect(ReplyQueue::Path path, const kv::Command& row);
  Verdict note_sent(std::uint64_t request, int stage);

  ConnectionContext& c_;
  std::unique_ptr<Step> step_;
};

}  // namespace holdfast::frontend

#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "frontend/requests/connection_context.hpp"

namespace holdfast::frontend {

// Finds the scripts that a transaction names by EVALSHA, and whose sources this node lacks.
//
// A shard that lacks a script refuses the whole transaction, so that the node can resend it with
// the source. But if no shard has the script, the transaction must run and only that EVALSHA fail
// with NOSCRIPT, as in Redis. To tell the cases apart, EXEC is held while all shards are asked.
class ScriptSearch {
 public:
  explicit ScriptSearch(ConnectionContext& context) : c_(context) {}

  // Returns the command that asks the shards for the queued transaction's missing scripts. The
  // result is empty if there is no need to ask, or if a shard is unreachable.
  std::vector<std::string_view> question() const;
  void note_asked(std::uint64_t request);
  // Takes the reply to question(), and caches the script sources that the reply contains. Returns
  // false if the completion belongs to another request.
  bool take_answer(const replica::Completion& completion);
  // Whether all shards have answered for this transaction. If this node then still lacks a script,
  // no shard has that script.
  bool is_complete_for(std::uint64_t request) const {
    return is_answered_ && request == asked_ + 1;
  }

 private:
  ConnectionContext& c_;
  std::uint64_t asked_ = 0;    // the request number under which question() was last sent
  std::uint64_t flushes_ = 0;  // the count of SCRIPT FLUSH commands when question() was sent
  bool is_answered_ = false;
};

}  // namespace holdfast::frontend

#include "tools/watch/nodes.hpp"

#include <utility>

#include "resp/reply_writer.hpp"

namespace holdfast::tools::watching {

std::vector<resp::Value> Nodes::exchange(std::vector<Words> commands, Duration patience) {
  // Longer than a node waits for a leader by default.
  constexpr auto kReplyTime = std::chrono::seconds(10);
  const bool selects = select_.back() != "0";
  if (selects) commands.insert(commands.begin(), select_);
  std::string requests;
  for (const Words& words : commands) resp::write_request(words, requests);
  return cluster_.run({Choice::kAny, patience}, [&](Cluster::Node& node) {
    node.link.send(requests);
    std::vector<resp::Value> replies;
    for (const Words& words : commands) {
      const resp::Value& reply = replies.emplace_back(node.link.receive(kReplyTime));
      // A new cluster puts its newest rules in force shortly after its first election.
      if (is_error(reply, resp::ErrorCode::kNotInForce)) throw LinkLost(*error_in(reply));
      if (!is_error(reply, resp::ErrorCode::kWrongType)) node.link.throw_if_error(reply, words[0]);
    }
    if (selects) replies.erase(replies.begin());
    return replies;
  });
}

std::vector<resp::Value> Nodes::call_all(std::vector<Words> commands) {
  try {
    auto replies = exchange(std::move(commands), patience_);
    patience_ = Attempts::kForever;
    return replies;
  } catch (const Failure&) {
    if (!cluster_.group().is_gone()) throw;
    cluster_.group().pin(0);
    throw TrackLost("the cluster is gone, and another one answers at all its endpoints");
  }
}

bool Nodes::try_call(const Words& words) {
  try {
    exchange({words}, {});
    return true;
  } catch (const Failure&) {
    return false;
  }
}

}  // namespace holdfast::tools::watching

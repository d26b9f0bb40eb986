#include "node/shards/shard_calls.hpp"

#include <set>

#include "kv/core/common_replies.hpp"
#include "kv/request/transaction.hpp"
#include "kv/state/scripts.hpp"
#include "resp/errors.hpp"

namespace holdfast::node {

ShardCalls::ShardCalls(Context& node, Questions& questions)
    : node_(node), questions_(questions), topic_(node.own_writes.add()) {
  questions.answer_with(Questions::Kind::kForShard, std::bind_front(&ShardCalls::execute, this));
}

void ShardCalls::call(NodeId peer, kv::Args words, Duration patience, Done done) {
  auto answered = [peer, finish = std::move(done)](std::optional<AnswerMessage> answer) {
    if (answer) return finish({std::move(answer->reply), answer->catalog_version});
    const std::string text =
        "node " + peer_name(peer) +
        " has not answered; the command may have been executed, or may still be";
    finish({kv::Reply::error(resp::ErrorCode::kUnknownOutcome, {text})});
  };
  questions_.ask(peer, Questions::Kind::kForShard, words, patience, std::move(answered));
}

void ShardCalls::execute(NodeId from, kv::Args words, const Questions::Respond& respond) {
  if (!shard_of(from)) return;
  if (words[0] == kCatalog) return respond(kv::Reply::bulk(node_.replica.machine().catalog()));
  if (words[0] == kScripts && words.size() > 1) return respond(missing_scripts(words));
  if (node_.shard_refusal) return respond(*node_.shard_refusal);
  const kv::Call call = kv::parse_logged_call(words);
  const auto handler = handlers_.find(words[0]);
  // A handler may also serve a question that is no command of the log.
  const bool is_question = handler != handlers_.end() && call.row == nullptr;
  if (!is_question && !kv::is_executable(call)) return respond(kv::not_in_force(words[0]));
  if (handler != handlers_.end()) return handler->second(words, respond);
  node_.own_writes.submit(topic_, {words.begin(), words.end()}, respond);
}

kv::Reply ShardCalls::missing_scripts(kv::Args words) const {
  constexpr std::size_t kBytesAtOnce = 1 << 20;
  const kv::StateMachine& machine = node_.replica.machine();
  if (words[1] != std::to_string(machine.shards().script_flushes)) return kv::Reply::array({});
  const std::set<std::string_view> known(words.begin() + 2, words.end());
  kv::Reply::Array sources;
  std::size_t bytes = 0;
  for (const auto& [hash, kept] : machine.kept_scripts().all()) {
    if (kept.used || known.contains(hash) || bytes >= kBytesAtOnce) continue;
    sources.push_back(kv::Reply::bulk_of(kept.source));
    bytes += kept.source.size();
  }
  return kv::Reply::array(std::move(sources));
}

}  // namespace holdfast::node

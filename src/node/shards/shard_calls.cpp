#include "node/shards/shard_calls.hpp"

#include <algorithm>
#include <set>

#include "kv/core/common_replies.hpp"
#include "kv/request/transaction.hpp"
#include "kv/state/scripts.hpp"
#include "resp/errors.hpp"

namespace holdfast::node {

ShardCalls::ShardCalls(Context& node, const ShardLinks& links)
    : node_(node),
      links_(links),
      topic_(node.own_writes.add({.needs = kv::feature::kShards})),
      last_number_(node.unix_ms() << 16) {}

void ShardCalls::call(NodeId peer, kv::Args words, Duration patience, Done done) {
  node_.send_later({{peer, wire::Question{++last_number_, Payload(kv::encoded_command(words))}}});
  open_.emplace(last_number_, Open{peer, node_.now() + patience, std::move(done)});
}

void ShardCalls::receive(NodeId from, const wire::Question& question) {
  const auto words = kv::decoded_command(question.words.view());
  std::uint64_t& last = last_questions_[from];
  if (words.empty() || question.number <= last) return;
  last = question.number;
  if (words[0] == kCatalog)
    return answer(from, last, kv::Reply::bulk(node_.replica.machine().catalog()));
  if (words[0] == kScripts && words.size() > 1) return answer(from, last, missing_scripts(words));
  if (!kv::is_executable(kv::parse_logged_call(words)))
    return answer(from, last, kv::not_in_force(words[0]));
  node_.own_writes.submit(
      topic_, {words.begin(), words.end()},
      [this, from, number = last](const kv::Reply& reply) { answer(from, number, reply); });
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

void ShardCalls::answer(NodeId to, std::uint64_t number, const kv::Reply& reply) {
  std::string bytes;
  Writer out(bytes);
  out.put(node_.replica.machine().shards().catalog_version);
  kv::encode(reply, out);
  node_.send_later({{to, wire::Answer{number, Payload(std::move(bytes))}}});
}

void ShardCalls::receive(NodeId from, const wire::Answer& answer) {
  const auto open = open_.find(answer.number);
  Reader in(answer.reply.view());
  const std::uint64_t version = in.u64();
  kv::Reply reply = kv::decode_reply(in);
  if (open == open_.end() || open->second.peer != from || !in.finished()) return;
  open_.extract(open).mapped().done({std::move(reply), version});
}

void ShardCalls::end_turn(Instant now) {
  for (auto at = open_.begin(); at != open_.end();) {
    const auto open = at++;
    const NodeId peer = open->second.peer;
    if (now < open->second.deadline && links_.report_of(peer) != nullptr) continue;
    const std::string text =
        "node " + peer_name(peer) +
        " has not answered; the command may have been executed, or may still be";
    open_.extract(open).mapped().done({kv::Reply::error(resp::ErrorCode::kUnknownOutcome, {text})});
  }
}

Instant ShardCalls::next_deadline() const {
  Instant next = Instant::max();
  for (const auto& [number, open] : open_) next = std::min(next, open.deadline);
  return next;
}

}  // namespace holdfast::node

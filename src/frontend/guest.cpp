#include "frontend/guest.hpp"

#include "kv/request/slot_guard.hpp"
#include "kv/request/transaction.hpp"
#include "resp/errors.hpp"

namespace holdfast::frontend {

Guest::Guest(ConnectionContext& context) : c_(context) {
  c_.client.is_guest = c_.client.authenticated = true;
  c_.client.is_unconfirmed = c_.client.is_restricted = false;
  c_.client.protocol = resp::Protocol::kResp3;
  c_.apply_limits();
}

ClientCall Guest::parsed_call() {
  const auto request = RelayedRequest::decode(c_.parser.args()[0]).value_or(RelayedRequest());
  Reader in(request.command);
  kv::get_command(in, words_);
  if (!in.finished()) words_ = {"malformed"};
  ClientCall call{kv::parse_logged_call(words_)};
  if (!call.is_on_data()) return resolve(words_);
  ClientState& client = c_.client;
  const kv::Sender sender = call.sender.value_or(kv::Sender{kv::kDefaultUser, {}});
  client.user = sender.name;
  client.user_created_at = sender.created_at;
  client.database = call.database;
  client.max_stale = request.max_stale;
  client.is_no_touch = request.is_no_touch;
  client.tracking.caching_given = request.is_cached;
  c_.waited_elsewhere = request.waited;
  slots_ = request.slots;
  call.sender.reset();  // it has a view of the parser's bytes
  return call;
}

std::optional<kv::Reply> Guest::refuse(const kv::Call& call) const {
  if (!kv::is_executable(call)) return kv::not_in_force(call.words[0]);
  const auto refusal = refuse_for_slots();
  return refusal ? std::optional(kv::Reply::bulk(refusal->encoded())) : std::nullopt;
}

// Epochs only rise. So if the slots are right before and after a request, they were in between.
std::optional<RelayedReply> Guest::refuse_for_slots() const {
  const kv::ShardState& shards = c_.services.machine.shards();
  if (slots_ == 0) return std::nullopt;
  if (shards.slots.digest_of(shards.own) != slots_) return RelayedReply{kv::Reply::null(), true};
  if (shards.moves.lost.empty()) return std::nullopt;
  return RelayedReply{kv::Reply::error(resp::ErrorCode::kClusterDown,
                                       {"the keys of some slots are lost; see `holdfast doctor`"})};
}

void Guest::pack(replica::Completion& completion) const {
  std::optional<RelayedReply> packed = refuse_for_slots();
  if (!packed && completion.encoded && !completion.reply.is_error()) return;
  if (!packed) {
    const bool is_refusal = kv::moved_slot(completion.reply).has_value();
    packed = {std::move(completion.reply), is_refusal,
              is_refusal ? std::move(completion.timings.command) : ""};
  }
  completion.reply = kv::Reply::bulk(packed->encoded());
  completion.encoded.reset();
}

}  // namespace holdfast::frontend

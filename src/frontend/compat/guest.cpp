#include "frontend/compat/guest.hpp"

#include "frontend/requests/data_checks.hpp"
#include "frontend/shards/whole_store.hpp"
#include "kv/request/slot_guard.hpp"
#include "kv/request/transaction.hpp"
#include "resp/errors.hpp"

namespace holdfast::frontend {

Guest::Guest(ConnectionContext& context) : Executor(context, Kind::kFixed) {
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

std::optional<kv::Reply> Guest::refuse(const ClientCall& call) const {
  if (!kv::is_executable(call)) return kv::not_in_force(call.words[0]);
  const auto refusal = refuse_for_slots();
  return refusal ? std::optional(kv::Reply::bulk(refusal->encoded())) : refuse_for_memory(call, c_);
}

std::optional<RelayedReply> Guest::refuse_for_slots() const {
  const auto reply = frontend::refuse_for_slots(c_.services.machine.shards(), slots_);
  if (!reply) return std::nullopt;
  return reply->refusal() ? RelayedReply{kv::Reply::null(), true} : RelayedReply{*reply};
}

void Guest::wrap(replica::Completion& completion) const {
  std::optional<RelayedReply> packed = refuse_for_slots();
  if (!packed && completion.encoded && !completion.reply.is_error()) return;
  if (!packed) {
    const bool is_refusal = kv::moved_slot(completion.reply).has_value();
    packed = {std::move(completion.reply), is_refusal,
              is_refusal ? std::string(completion.timings.command.view()) : ""};
  }
  completion.reply = kv::Reply::bulk(packed->encoded());
  completion.encoded.reset();
}

}  // namespace holdfast::frontend

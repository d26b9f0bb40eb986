#include "node/forwarding/hosted_requests.hpp"

#include "base/check.hpp"
#include "frontend/replies/reply_writer.hpp"
#include "frontend/requests/data_checks.hpp"
#include "frontend/shards/whole_store.hpp"

namespace holdfast::node {
namespace {

constexpr std::size_t kSharedPortionBytes = 8 << 20;

std::size_t shared_bytes_of(const kv::Reply& reply) {
  if (const auto* bulk = std::get_if<kv::Reply::Bulk>(&reply.value))
    return bulk->bytes.own_bytes() == 0 ? bulk->bytes.view().size() : 0;
  std::size_t bytes = 0;
  if (const auto* items = std::get_if<kv::Reply::Array>(&reply.value)) {
    for (const kv::Reply& item : *items) bytes += shared_bytes_of(item);
  }
  return bytes;
}

// A blocked log can open no epoch, so a read may then come without one; see
// UpstreamRequests::may_send().
bool may_skip_log(const kv::StateMachine& machine, const kv::Call& read, bool is_log_blocked) {
  kv::Routing routing = kv::Routing::decode(read.routing).value_or(kv::Routing());
  if (is_log_blocked && routing.source && routing.source->epoch == 0) routing.source.reset();
  return !machine.shards().forwarders.check(routing);
}

}  // namespace

forwarded::Answer answer_of(replica::Completion&& completion) {
  forwarded::Answer answer{.id = completion.key.request,
                           .reply = std::move(completion.reply),
                           .keys_read = {completion.keys_read.begin(), completion.keys_read.end()},
                           .execution = completion.timings.execution};
  if (completion.encoded) completion.encoded->take(completion.encoded->size(), answer.encoded);
  return answer;
}

void HostedRequests::receive(replica::RequestKey key, const frontend::FarRequest& how,
                             const kv::Call& call) {
  auto refusal = frontend::refuse_for_slots(services_.machine.shards(), how.slots);
  if (!refusal) refusal = frontend::refuse_for_memory(call, settings_, services_);
  if (refusal)
    return send_to(streams_, key.client, forwarded::Answer{key.request, std::move(*refusal)});
  Client& client = clients_[key.client];
  client.only_reads &= how.kind == frontend::FarRequest::Kind::kRead && how.slots == 0;
  if (how.slots != 0 || how.is_cached) client.special.emplace(key.request, how);
  if (client.held.empty() && try_submit(client, key, how, call)) return;
  client.held.push_back({key.request, how, kv::encoded_command(kv::LoggedWords(call).words())});
}

// A former leader holds no write. Its peers soon end their streams, and could not tell then whether
// a held write was executed.
bool HostedRequests::try_charge(std::uint64_t id, const kv::Call& call) {
  const kv::StateMachine& machine = services_.machine;
  if (!node_.raft().is_leader()) return true;
  frontend::IndexPace& index_pace = services_.shared.index_pace;
  frontend::ColdPace& cold_pace = services_.shared.cold_pace;
  kv::IndexDemand indexing;
  kv::ColdDemand cold;
  if (!machine.index_definitions().empty()) indexing.add(machine, call);
  if (cold_pace.is_on()) cold.add(machine, call, cold_pace.counts_hot_values());
  if (!index_pace.admits(machine.indexer(), id, indexing) || !cold_pace.admits(id, cold))
    return false;
  index_pace.charge(machine.indexer(), indexing);
  cold_pace.charge(cold);
  return true;
}

bool HostedRequests::try_submit(Client& client, replica::RequestKey key,
                                const frontend::FarRequest& how, kv::Call call) {
  const kv::StateMachine& machine = services_.machine;
  if (client.under_way == 0) {
    client.log_work.clear();
    client.has_long_read = false;
  }
  bool is_read = how.kind == frontend::FarRequest::Kind::kRead;
  if (!is_read) {
    // While the log is blocked, each read is handled like a long one.
    const bool is_blocked = services_.replica.is_log_blocked();
    const bool is_long_read =
        !how.may_write && (is_blocked || client.log_work.keeps_out(machine, call));
    if (client.under_way > 0 && (is_long_read || client.has_long_read || client.log_work.is_full()))
      return false;
    if (!is_long_read && !try_charge(key.client, call)) return false;
    // Execute a long read outside the log, where it delays no writers. The exception is a read that
    // Forwarders refuses, for example because the client's earlier write was refused. Such a read
    // goes through the log, and gets its refusal when its entry is applied.
    is_read = client.has_long_read = is_long_read && may_skip_log(machine, call, is_blocked);
    client.log_work.add(machine, call);
  }

  ++client.under_way;
  call.is_no_touch = how.is_no_touch;
  if (call.has(kv::flag::kRunsScript))
    call.limits.memory_is_full = frontend::is_over_maxmemory(settings_, services_);
  if (is_read) {
    const auto encode =
        how.long_read_protocol ? frontend::encoder_for(*how.long_read_protocol) : nullptr;
    services_.replica.submit(key, frontend::Read{call, how.max_stale, encode});
  } else {
    services_.replica.submit(key, frontend::Write{call});
  }
  return true;
}

void HostedRequests::complete(replica::Completion&& completion) {
  const replica::RequestKey key = completion.key;
  const auto found = clients_.find(key.client);
  if (found == clients_.end()) return;
  Client& client = found->second;
  CHECK(client.under_way > 0);
  if (const auto how = client.special.extract(key.request)) {
    if (how.mapped().is_cached) listeners_.remember_keys(completion);
    auto refusal = frontend::refuse_for_slots(services_.machine.shards(), how.mapped().slots);
    if (refusal && !completion.reply.is_error()) completion.reply = std::move(*refusal);
  }
  if (const std::size_t bytes = client.only_reads ? shared_bytes_of(completion.reply) : 0) {
    if (client.shared_bytes >= kSharedPortionBytes)
      completion.reply = kv::Reply::refused({kv::Refusal::Kind::kOutOfOrder});
    client.shared_bytes += bytes;
  }
  send_to(streams_, key.client, answer_of(std::move(completion)));
  if (--client.under_way == 0) resume(key.client);
}

void HostedRequests::resume(std::uint64_t id) {
  const auto found = clients_.find(id);
  if (found == clients_.end()) return;
  Client& client = found->second;
  for (; !client.held.empty(); client.held.pop_front()) {
    const Held& next = client.held.front();
    const auto words = kv::decoded_command(next.command);
    if (!try_submit(client, {id, next.id}, next.how, kv::parse_logged_call(words))) break;
  }
  if (client.under_way == 0 && client.held.empty()) clients_.erase(found);
}

void HostedRequests::resume_all() {
  for (auto at = clients_.begin(); at != clients_.end();) resume(at++->first);
}

void HostedRequests::refuse_held(const kv::Reply& refusal) {
  for (auto& [id, client] : clients_) {
    for (const Held& held : std::exchange(client.held, {})) {
      client.special.erase(held.id);
      send_to(streams_, id, forwarded::Answer{held.id, refusal});
    }
  }
  std::erase_if(clients_, [](const auto& client) { return client.second.under_way == 0; });
}

std::vector<std::uint64_t> HostedRequests::detach(std::uint64_t stream) {
  std::vector<std::uint64_t> clients = clients_of(stream, clients_);
  for (const std::uint64_t client : clients) clients_.erase(client);
  return clients;
}

}  // namespace holdfast::node

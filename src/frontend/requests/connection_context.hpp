#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "frontend/core/local_command.hpp"
#include "frontend/core/log_work.hpp"
#include "frontend/replies/output.hpp"
#include "frontend/requests/auditor.hpp"
#include "frontend/requests/client_pops.hpp"
#include "frontend/requests/earlier_requests.hpp"
#include "frontend/requests/executor.hpp"
#include "resp/request_parser.hpp"

namespace holdfast::frontend {

// The state of a connection that all of its parts use, and the steps that most commands share. A
// command's handler can postpone the command by returning Verdict::hold(). The handler is then
// called again later.
struct ConnectionContext {
  using Path = ReplyQueue::Path;

  // The command that the parser has found last.
  ClientCall parsed_call() { return resolve_at(services, parser.args()); }
  // Queues the reply of a command that has already finished.
  void add_reply(kv::Reply reply) { out.replies.put(std::move(reply), next_form()); }
  Verdict answer(kv::Reply reply) {
    add_reply(std::move(reply));
    return Verdict::done();
  }
  // Counts the command as executed, for the node and for the client.
  void count_executed(const kv::Command& row, Duration took, const kv::Reply& reply) {
    ++client.totals.commands;
    services.shared.statistics.answered(now, row, took, reply);
  }
  // Counts the command as rejected and appends the reply.
  Verdict reject(std::string_view name, kv::Reply reply);
  // Replies with this error, and closes the connection.
  void fail(const std::string& protocol_error);
  // Queues output that is already encoded, such as a Pub/Sub message.
  void send(const std::string& message);
  void write_replies() {
    if (out.overflowed) return out.drop();
    out.replies.write_to(out.bytes, output_bytes_max());
  }
  std::size_t output_bytes_max() const { return settings.output_bytes_pause + out.allowance; }
  ReplyQueue::Form next_form();

  // Registers a new request, and reserves a place for its reply in `out.replies`.
  std::uint64_t expect(Path path, ReplyQueue::Form form, const kv::Command& row, kv::Args words);
  void note_command(const kv::Command& row) {
    client.last_command = row.name;
    client.is_operator |= row.group == &kv::group::kRaft;
    is_caching_announced = false;
  }
  // Submits a dummy read as a barrier. Once the read is answered, this node has applied all writes
  // that were acknowledged before.
  void read_anything(std::uint64_t request, bool is_for_login = false);
  // Returns Verdict::pass() if the next request may enter the log now, and otherwise a hold.
  Verdict hold_for_log();
  void note_work(const kv::Call& call) { log_work.add(services.machine, call); }
  // Notes the keys that a client with its own cache reads; see CLIENT TRACKING.
  void note_read_keys(std::uint64_t request, const kv::Call& call);
  replica::ReplyEncoder long_read_encoder() const;
  Duration max_stale() const { return earlier.max_stale(client); }
  bool is_held() const { return hold != nullptr; }
  bool waits_for_others() const { return is_blocked || (is_held() && hold->blocks_client()); }

  kv::Reply run_now(const LocalCommand& command, kv::Args args);
  // Like run_now(), but also records the command in the statistics and the logs.
  kv::Reply execute_local(const LocalCommand& command, kv::Args args);
  void submit_local(const LocalCommand& command, kv::Args args);
  // No further write of this client is sent. All are withdrawn, so that a pipeline gets no hole.
  void withdraw_writes();
  void apply_limits();
  ConnectionLoad load() const;

  const Settings& settings;
  NodeServices& services;
  Instant now;
  ClientState client = {};
  resp::RequestParser parser = resp::RequestParser();
  Output out = {};
  EarlierRequests earlier = EarlierRequests(out.replies);
  const HoldReason* hold = nullptr;  // why the parsed command waits; null if none does
  std::size_t backlog_bytes = 0;     // input not yet given to Connection::receive()
  LogWork log_work = {};
  Auditor auditor = Auditor(client, settings, services);
  ClientPops pops = ClientPops(services, client, out.replies, now);
  std::unique_ptr<Executor> executor = {};
  FarTries* far_tries = nullptr;      // is set while the store has several shards
  bool is_blocked = false;            // a blocking command such as BLPOP is under way
  bool has_pipelined = false;         // several requests were pending at once
  bool is_caching_announced = false;  // the last command was CLIENT CACHING
};

}  // namespace holdfast::frontend

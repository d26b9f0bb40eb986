#include "node/services.hpp"

#include "base/checksum.hpp"
#include "base/overload.hpp"
#include "config/memory_limit.hpp"
#include "resp/errors.hpp"

namespace holdfast::node {

using kv::Reply;

void Services::submit(replica::RequestKey key, const frontend::Request& request) {
  node_.has_work = true;
  if (shards_.gate().take(key, request)) return;
  const auto now = [this](std::optional<Instant> known = {}) {
    return node_.submission_time(known);
  };
  const auto sender_in = [&](const kv::Call& call) {
    if (frontend::is_far_client(key.client)) return call.sender;
    return frontend::sender_of(clients_.state_of(key.client));
  };
  std::visit(
      Overload{
          [&](const frontend::Write& write) {
            cross_node_.subscribers.submit_changes();
            settler_.before_write();
            kv::Call call = write.call;
            call.sender = sender_in(call);
            // The forwarding node's shard may have raised its rules before this shard.
            if (!call.pop.empty() && !kv::has(node_.rules(), kv::feature::kHolds)) call.pop = {};
            if (shards_.take_write(key, call)) return;
            node_.replica.submit_write(now(write.at), key, call);
            cross_node_.waiters.write_submitted(call);
          },
          [&](const frontend::Read& read) {
            if (read.is_for_login) return node_.replica.submit_login_read(now(), key, read.call);
            shards_.note_read(read.call);
            const kv::StateMachine& state = node_.replica.machine();
            // The age of a stale read must be exact, and so must that of a lease.
            const bool is_timed =
                read.max_stale > Duration() || state.request_limits().reads_locally;
            const Instant at = is_timed ? now() : now(read.at);
            // These commands need the user, and so does the next owner of a slot that moves.
            if (!read.call.has(kv::flag::kRunsScript | kv::flag::kOfThisNode |
                               kv::flag::kTransaction) &&
                !(state.users().changed_at() && state.shards().has_several()))
              return node_.replica.submit_read(at, key, read.call, read.max_stale, read.encode);
            kv::Call call = read.call;
            call.limits.address = {};
            call.sender = sender_in(call);
            node_.replica.submit_read(at, key, call, read.max_stale, read.encode);
          },
          [&](const frontend::LongMerge& merge) {
            node_.replica.submit_long_read(now(), std::move(merge.job));
          },
          [&](replica::MemberRequest change) {
            const wire::Hello* hello = node_.peers.hello_of(change.node);
            if (change.directory == 0 && hello != nullptr) change.directory = hello->directory;
            node_.replica.submit_admin(now(), key, std::move(change));
          },
          [&](replica::SnapshotRequest save) { node_.replica.submit_admin(now(), key, save); },
          [&](const replica::FetchRequest& fetch) {
            node_.replica.submit_admin(now(), key, fetch);
          },
          [&](replica::EntriesRequest wanted) {
            if (!wanted.after) health_.backups().entries_asked(wanted);
            node_.replica.submit_admin(now(), key, wanted);
          },
          [&](const frontend::AskPeers& ask) { cross_node_.questions.ask(clients_, key, ask); },
      },
      request);
}

// The reply must not show a state whose results and messages the clients have yet to get. With
// shards, it might have to be forwarded or held.
std::optional<Reply> Services::read_at_once(const kv::Call& call) {
  if (delivery_.is_behind() || node_.options.shard_listen ||
      node_.replica.machine().shards().is_sharded())
    return std::nullopt;
  return node_.replica.read_at_once(node_.submission_time(), call);
}

frontend::NodeState Services::state_of(NodeId node) const {
  frontend::NodeState state{.is_up = node_.is_up(node), .is_unready = !node_.can_serve(node)};
  const auto take_addresses = [&](const wire::Hello& hello) {
    state.sentinel_address = node_.reachable(node, Address::parse(hello.sentinel_address));
    state.replica_address = node_.reachable(node, Address::parse(hello.replica_address));
    state.shard_address = node_.reachable(node, Address::parse(hello.shard_address));
  };
  if (node == node_.options.id) {
    take_addresses(node_.peers.hello_to(node, 0));
    state.is_current = node_.replica.is_current();
    state.applied = node_.replica.machine().applied_index();
    return state;
  }
  if (const wire::Hello* hello = node_.peers.hello_of(node)) take_addresses(*hello);
  const auto known = node_.reports.find(node);
  state.silence =
      node_.now() - (known == node_.reports.end() ? node_.started : known->second.heard_at);
  if (const wire::ServingState* serving = node_.serving_state_of(node)) {
    state.is_current = serving->is_current;
    state.applied = serving->applied;
    state.unapplied = serving->unapplied;
  }
  return state;
}

// Clients tell servers apart by these 40 digits, and notice a restart.
std::string Services::run_id_of(std::uint64_t seed) {
  const auto part = [&](std::string_view name) { return checksum(name, seed); };
  return fmt::format("{:016x}{:016x}{:08x}", part("run"), part("id"), part("end") >> 32);
}

std::vector<std::pair<std::string, std::string>> Services::process_info() const {
  auto lines = node_.environment.process_info();
  const auto uptime = node_.now() - node_.started;
  const auto seconds = std::chrono::duration_cast<std::chrono::seconds>(uptime).count();
  lines.emplace_back("uptime_in_seconds", std::to_string(seconds));
  lines.emplace_back("uptime_in_days", std::to_string(seconds / 86400));
  lines.emplace_back("tcp_port", std::to_string(port_));
  lines.emplace_back("maxclients", std::to_string(node_.options.max_clients));
  lines.emplace_back("total_connections_received", std::to_string(clients_.accepted()));
  lines.emplace_back("rejected_connections", std::to_string(clients_.refused()));
  lines.emplace_back("run_id", run_id_);
  lines.emplace_back("config_file", node_.options.config_file);
  lines.emplace_back("listener0", fmt::format("name={},bind={},port={}",
                                              node_.options.tls.certificate.empty() ? "tcp" : "tls",
                                              node_.options.listen.host, port_));
  const auto peers =
      std::ranges::count_if(node_.raft().membership().members, [&](const raft::Member& member) {
        return member.id != node_.options.id && node_.environment.is_connected(member.id);
      });
  lines.emplace_back("cluster_connections", std::to_string(peers));
  lines.emplace_back("master_failover_state",
                     node_.raft().is_transferring() ? "failover-in-progress" : "no-failover");
  lines.emplace_back("rdb_last_load_keys_loaded", std::to_string(keys_loaded_));
  health_.add_info(lines);
  return lines;
}

bool Services::accept_loss() {
  if (!node_.raft().is_suspect() || !node_.is_blocked_by_suspects()) return false;
  node_.log(LogLevel::kWarning,
            "an operator has accepted the loss of the writes that this node's disk lacks");
  node_.replica.elections().accept_loss(node_.now());
  node_.has_work = true;
  return true;
}

Reply Services::transfer_leadership(NodeId target) {
  if (!node_.raft().is_leader())
    return Reply::error(resp::ErrorCode::kNotLeader, {"RAFT STATUS names it"});
  if (!node_.replica.elections().transfer_leadership(node_.now(), target)) {
    if (node_.raft().is_transferring()) return Reply::error(resp::ErrorCode::kTransferInProgress);
    if (!node_.replica.elections().are_possible())
      return Reply::error("ERR no other leader could be elected: " +
                          node_.replica.disks().write_refusal(false));
    if (!target) return Reply::error("ERR there is no other voter");
    return Reply::error("ERR node " + std::to_string(target.value()) + " does not answer");
  }
  node_.has_work = true;
  delivery_.expect_transfer(node_.now() + 2 * node_.options.replica.raft.election_timeout_max);
  return Reply::ok();
}

std::optional<std::string> Services::change_settings(const config::Change& change) {
  Options wanted = node_.options;
  change(wanted);
  if (auto refusal = config::check_memory_limit(wanted)) return refusal;
  if (auto refusal = node_.environment.prepare_for(wanted)) return refusal;
  change_options(change);
  return std::nullopt;
}

void Services::sleep(Duration duration) {
  node_.log(LogLevel::kWarning, "DEBUG SLEEP blocks this node for {} ms", duration.count() / 1000);
  node_.environment.sleep(duration);
}

Reply Services::cut_peers(const std::vector<NodeId>& peers) {
  if (!node_.options.enable_fault_injection) {
    return Reply::error("ERR the server was started without --enable-fault-injection");
  }
  node_.environment.cut({peers.begin(), peers.end()});
  peers.empty()
      ? node_.log(LogLevel::kWarning,
                  "fault injection: messages to and from all peers are delivered again")
      : node_.log(LogLevel::kWarning, "fault injection: dropping all messages to and from {} peers",
                  peers.size());
  return Reply::ok();
}

}  // namespace holdfast::node

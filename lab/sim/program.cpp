#include "sim/program.hpp"

#include <algorithm>
#include <charconv>
#include <utility>
#include <variant>

#include "sim/monitor.hpp"

namespace holdfast::sim {

namespace {

constexpr std::uint16_t kPort = 7000;
constexpr std::uint16_t kPortsOfSite = 100;
constexpr std::uint64_t kSegmentBytes = 32 << 10;   // small, so that a run makes many segments
constexpr std::uint64_t kReserveBytes = 128 << 10;  // room for a few segments

class NodeProgram final : public Program {
 public:
  NodeProgram(node::Options options, const Boot& boot, node::Recovered& recovered)
      : options_(std::move(options)),
        node_(options_,
              {.client_address = options_.listen,
               .peer_address = options_.peer_listen,
               .directory = recovered.folder.identity().directory,
               .may_begin_cluster = recovered.may_begin_cluster,
               .restored = std::move(recovered.stored.restored),
               .initial = std::move(recovered.stored.initial),
               .seed = boot.seed,
               .shard_address = options_.shard_listen,
               .counts = recovered.counts},
              boot.environment) {}

  void receive(NodeId from, wire::PeerMessage message) override {
    node_.peer_message(from, std::move(message));
  }
  void link_reset(NodeId peer) override { node_.peer_link_reset(peer); }
  void persisted(Ticket ticket) override { node_.log_persisted(ticket); }
  void disk_room_changed(storage::DiskRoom room) override {
    has_lost_files_ |= room == storage::DiskRoom::kLost;
    node_.disk_room_changed(room, room == storage::DiskRoom::kLost ? "deleted" : "no space");
  }
  void snapshot_done(replica::SnapshotResult result) override {
    // If this node restarted, the other restored nodes would mistake its new snapshot for a
    // different backup, and refuse the node.
    if (std::holds_alternative<replica::result::SnapshotMade>(result) &&
        core().membership().members.empty() && !has_lost_files_) {
      throw Monitor::Violation("a node replaced its backup before its cluster began");
    }
    node_.snapshot_done(std::move(result));
  }
  void end_turn() override { node_.end_turn(); }
  Instant next_deadline() const override { return node_.next_deadline(); }
  node::Node* node() override { return &node_; }

  const raft::Core& core() const override { return node_.replica().core(); }
  Index applied_index() const override { return node_.replica().machine().applied_index(); }
  bool is_inside_entry() const override { return node_.replica().machine().is_inside_entry(); }
  std::uint64_t digest() override { return node_.replica().digest(); }
  std::size_t pending_bytes() const override { return node_.replica().backlog().request_bytes(); }

 private:
  node::Options options_;
  node::Node node_;
  bool has_lost_files_ = false;
};

// Gives a joining node the answer that its node::Joiner has got; see Operator.
class AlreadyAdded final : public node::ClusterToJoin {
 public:
  explicit AlreadyAdded(const std::optional<raft::HardState>& state) : state_(state) {}
  std::expected<void, std::string> find() override { return {}; }
  std::expected<raft::HardState, std::string> add(const Address&, std::uint64_t) override {
    if (!state_) return std::unexpected("no member has added this node");
    return *state_;
  }

 private:
  const std::optional<raft::HardState>& state_;
};

std::expected<StartedProgram, node::StartError> start(node::Options options, const Boot& boot,
                                                      std::uint64_t site) {
  options.id = boot.id;
  options.data = kFolder;
  options.replica.rules = std::min(options.replica.rules, boot.known_rules);
  options.segment_bytes = kSegmentBytes;
  options.disk_reserve_bytes = kReserveBytes;
  options.repair |= boot.repairs;
  options.protected_mode = false;
  options.listen = options.peer_listen = address_of(boot.id, site);
  if (boot.joins) options.join = {address_of(boot.id, site)};
  AlreadyAdded members(boot.added);
  auto recovered = node::recover(boot.disk, options, Prng(~boot.seed).next(), members);
  if (!recovered) return std::unexpected(recovered.error());
  replica::PersistentState& stored = recovered->stored;
  boot.restored(stored.restored);
  if (stored.initial.has_cooled) {
    stored.notes.emplace_back(stored.restored.has_cluster() ? "cooled the values of a snapshot"
                                                            : "cooled the values of a backup");
  }
  const std::uint64_t reserve_bytes = node::largest_reserve_bytes(boot.disk, options);
  auto program = std::make_unique<NodeProgram>(std::move(options), boot, *recovered);
  return StartedProgram{.folder = std::move(recovered->folder),
                        .wal = std::move(stored.wal),
                        .snapshots = std::move(stored.snapshots),
                        .notes = std::move(stored.notes),
                        .program = std::move(program),
                        .reserve_bytes = reserve_bytes};
}

}  // namespace

StartProgram start_node(std::function<node::Options(NodeId)> options, std::uint64_t site) {
  return [options = std::move(options), site](const Boot& boot) {
    return start(options(boot.id), boot, site);
  };
}

Address address_of(NodeId node, std::uint64_t site) {
  return {"n" + std::to_string(node.value()),
          static_cast<std::uint16_t>(kPort + kPortsOfSite * site)};
}

Address shard_address_of(NodeId node, std::uint64_t site) {
  Address address = address_of(node, site + 1);
  --address.port;
  return address;
}

std::uint64_t site_at(const Address& address) {
  return static_cast<std::uint64_t>(address.port - kPort) / kPortsOfSite;
}

std::optional<NodeId> node_at(const Address& address) {
  std::uint64_t id = 0;
  const char* end = address.host.data() + address.host.size();
  if (!address.host.starts_with('n')) return std::nullopt;
  if (std::from_chars(address.host.data() + 1, end, id).ptr != end) return std::nullopt;
  return NodeId(id);
}

}  // namespace holdfast::sim

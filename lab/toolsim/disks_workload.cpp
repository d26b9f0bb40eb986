// A store with data tiering, a small memory, and small disks of unequal sizes. First, a minority
// has one trouble after another while the plan's faults last, and no client may notice. Then one
// trouble hits a quorum, and the store must get out of it.

#include <fmt/format.h>

#include <algorithm>

#include "kv/core/memory_budget.hpp"
#include "sim/operator.hpp"
#include "toolsim/large_value_clients.hpp"
#include "toolsim/workloads.hpp"

namespace holdfast::sim {
namespace {

using namespace std::chrono_literals;
using replica::MemberRequest;

// The memory-limit of a node, of which the process may use 11/16 for its heap, and 1/16 for one
// request. The latter suffices for a transaction on three values.
constexpr std::uint64_t kMemoryLimit = kv::kRealMaxmemoryMin * 9 / 4;
constexpr std::uint64_t kHeapBytesMax = kMemoryLimit / 16 * (11 + 1);
// A node needs this long to measure its disk, and to tell the others about it.
constexpr Duration kRoomSettles = 4s;
// Most seeds have smaller disks, and so run faster. But the data takes only a third of such a disk.
constexpr std::uint64_t kLargeDiskBytes = 20 << 20;

// Scales the sizes down by about the same factor as the memory.
replica::Config draw_small_replica(const replica::Config& drawn, Rng& rng) {
  replica::Config config;
  config.request_timeout = drawn.request_timeout;
  config.member_timeout = drawn.member_timeout;
  config.limits = drawn.limits;
  config.pending_bytes_max = 1 << 20;
  config.window_bytes = config.batch_bytes_max = rng.between(32 << 10, 64 << 10);
  config.snapshot_log_bytes = rng.between(128 << 10, 512 << 10);
  config.snapshot_turn_bytes = drawn.snapshot_turn_bytes;
  config.snapshot_retry_max = 2s;
  config.state_chunk_bytes = config.snapshot_send_chunk_bytes = 128 << 10;
  config.state_window_bytes = config.snapshot_send_window_bytes = 256 << 10;
  config.raft.heartbeat_interval = 100ms;
  config.raft.append_bytes_max = config.raft.committed_bytes_max = 64 << 10;
  config.raft.window_bytes = config.raft.unwritten_bytes_max = 128 << 10;
  config.raft.log_tail_bytes = config.raft.log_memory_bytes = 64 << 10;
  config.tiering.file_bytes = rng.between(48 << 10, 128 << 10);
  config.tiering.ahead_bytes = 64 << 10;
  config.tiering.tidy_interval = rng.between(300ms, 1s);
  config.tiering.scanned_bytes = 32 << 10;
  return config;
}

void prepare_for_disks(Plan& plan, Rng& rng) {
  using enum FaultKind;
  plan.has_clients = plan.has_tiering = plan.has_fragments = false;  // see `configure`
  plan.nodes = rng.pick(std::vector<std::size_t>{1, 1, 3, 3, 3, 3, 3, 3, 3, 5});
  plan.spares = 2;
  plan.duration = rng.between(3s, 7s);
  plan.turn_time = 2ms;
  plan.skew_ppm_max = 0;
  plan.conditions = {.delay_max = rng.between(1ms, 5ms), .loss = rng.chance(0.2) ? 0.01 : 0};
  plan.stream_conditions = {};
  plan.disk_speed.read_failure = 0;
  plan.use_no_leases();
  plan.replica = draw_small_replica(plan.replica, rng);
  const std::uint64_t smallest = rng.chance(0.08) ? kLargeDiskBytes : rng.between(7 << 20, 9 << 20);
  for (std::size_t i = 0; i < plan.nodes; ++i)
    plan.disk_sizes.push_back(i == 0 ? smallest : rng.between(smallest, smallest * 3 / 2));
  rng.shuffle(plan.disk_sizes);
  plan.faults.clear();
  for (const FaultKind kind : {kKill, kPowerLoss, kLeaderKill, kAllDown, kCrashLoop, kStop, kPause,
                               kPartition, kIsolation, kLeadershipTransfer, kSnapshotRequested}) {
    if (rng.chance(0.3)) plan.add_faults(kind, 2, kind == kKill ? 5s : 2s, rng);
  }
  // Some seeds have a cache. It can evict only the values that have an expiry.
  plan.configure = [is_cache = rng.chance(0.5)](ShardId, NodeId, node::Options& options) {
    options.data_tiering = "yes";
    options.maxmemory = kv::kRealMaxmemoryMin;
    options.memory_limit = kMemoryLimit;
    if (is_cache) options.maxmemory_policy = "volatile-lru";
  };
}

class DisksTrial {
 public:
  explicit DisksTrial(World& world)
      : world_(world),
        cluster_(world.cluster()),
        rng_(world.rng().fork()),
        operator_(cluster_, rng_.fork(), world.counters()),
        clients_(
            world, voters_, [this](const auto& refusal) { judge(refusal); },
            [this] { return describe(); }),
        next_spare_(world.plan().nodes + 1) {
    for (std::uint64_t id = 1; id <= world.plan().nodes; ++id) voters_.emplace_back(id);
    for (const NodeId node : cluster_.nodes()) cluster_.process(node).count_memory();
  }

  void run() {
    bool is_over = false;
    world_.run_together({[&] { watch(is_over); },
                         [&] {
                           try_everything();
                           is_over = true;
                         }});
  }

 private:
  // The refusals that the trouble of a quorum explains.
  enum class Excused : std::uint8_t { kNothing, kOutOfMemory, kAll };

  void try_everything() {
    await([this] { return have_all_told_their_room(); }, "the nodes don't tell their room");
    const std::uint64_t room = limit_bytes();
    const bool is_large = std::ranges::min(world_.plan().disk_sizes) == kLargeDiskBytes;
    const std::uint64_t target = room * (is_large ? 78 : rng_.between(55, 78)) / 100;
    grow_to(target);
    if (world_.plan().begins_old) upgrade();
    // This makes more garbage than a disk can hold, and sooner than a node would compact it.
    for (std::uint64_t left = is_large ? 3 : 0; left > 0; --left) clients_.change_all();
    with_clients([this] {
      do {
        trouble_minority();
      } while (world_.has_faults());
    });
    world_.recover();
    trouble_quorum();
    for (const NodeId node : voters_) end_trouble(node);
    await_recovery(voters_);
    const auto has_room_again = [&] {
      return limit_bytes() > room - room / 16 && current_state().tiering().disk_floor == 0;
    };
    await(has_room_again, "the room does not come back");
    excused_ = Excused::kNothing;
    with_clients([this] { world_.run_for(500ms); });
    grow_to(target);
    world_.settle();
    clients_.read(1, rng_.pick(voters_));
  }

  // The checks that always hold.

  void watch(const bool& is_over) {
    constexpr Duration kInterval = 20ms;
    while (!is_over) {
      world_.run_for(kInterval);
      for (const NodeId node : cluster_.nodes()) {
        if (const replica::Replica* replica = replica_of(node)) check(*replica);
      }
    }
  }

  void check(const replica::Replica& replica) const {
    if (replica.machine().memory() > kHeapBytesMax) fail("a node exceeds its limit of memory");
    if (!may_have_evicted_ && replica.machine().removals().keys_evicted > 0)
      fail("a key was evicted although the data fits");
    if (too_small_ && replica.core().membership().is_voter(too_small_))
      fail("a node whose disk is too small has become a voter");
  }

  // A minority's disks may be needed for a quorum while another node is down.
  void judge(const LargeValueClients::Refusal& refusal) const {
    const auto trouble = troubled_until_.find(refusal.node);
    if (trouble != troubled_until_.end() && refusal.sent_at < trouble->second) return;
    if (excused_ == Excused::kAll || refusal.error.contains(" is down")) return;
    const bool is_oom = resp::cause_of_error(refusal.error).code == resp::ErrorCode::kOutOfMemory;
    if (is_oom && excused_ == Excused::kOutOfMemory) return;
    fail(fmt::format("a healthy node refuses a request: node {}: {}", refusal.node.value(),
                     refusal.error));
  }

  // The troubles of a minority.

  void trouble_minority() {
    const bool has_spare = next_spare_ <= cluster_.nodes().size();
    const std::uint64_t choice = rng_.below(10);
    if (choice < 1) return read_backup_slowly();
    if (choice < 3 && has_spare) return add_too_small_member();
    const bool changes_members = choice < 5 && has_spare;
    const std::size_t minority = (voters_.size() - 1) / 2;
    const std::vector troubled = some_voters(std::min(minority, changes_members ? 1UZ : minority));
    const bool fails_writes = rng_.chance(0.25);
    for (const NodeId node : troubled) fails_writes ? fail_cold_writes(node) : fill_disk(node);
    const Duration lasts = rng_.between(500ms, changes_members ? 2s : 5s);
    if (!fails_writes && rng_.chance(0.5)) {
      keep_filling(troubled, lasts);
    } else {
      world_.run_for(lasts);
    }
    if (changes_members) change_members();
    for (const NodeId node : troubled) {
      if (!fails_writes && is_voter(node) && rng_.chance(0.3)) restart(node);
      end_trouble(node);
    }
    await_recovery(troubled);
  }

  void change_members() {
    const NodeId member = rng_.pick(voters_);
    const bool removes = rng_.chance(0.6) && cluster_.may_remove(member);
    if (removes && voters_.size() > 3) return remove(member);
    const std::uint64_t smallest = std::ranges::min(world_.plan().disk_sizes);
    const NodeId node = admit_spare(rng_.between(smallest, 2 * smallest), std::nullopt);
    MemberRequest request = request_for(node, MemberRequest::Kind::kPromote);
    if (removes) {
      request.kind = MemberRequest::Kind::kReplace;
      request.replaces = member;
      std::erase(voters_, member);
    }
    if (voters_.empty()) voters_.push_back(node);  // the clients need a node
    carry_out(request, [&](const raft::Membership& members) {
      return members.is_voter(node) && !(removes && members.contains(member));
    });
    if (!is_voter(node)) voters_.push_back(node);
    if (removes) cluster_.retire(member);
    count(removes ? "a member was replaced" : "a member was added");
  }

  // The newcomer's disk can take the data, but its room is only about two thirds of that.
  void add_too_small_member() {
    too_small_ = NodeId(next_spare_);
    const MemberRequest promotion = request_for(too_small_, MemberRequest::Kind::kPromote);
    const bool is_automatic = rng_.chance(0.5);
    admit_spare(data_bytes() * 9 / 4, is_automatic ? std::optional(promotion) : std::nullopt);
    if (!is_automatic) operator_.ask(promotion, world_.now() + 2s);
    world_.run_for(3s);
    cluster_.may_remove(too_small_);
    remove(too_small_);
    count("a newcomer was too small");
  }

  // A backup keeps the files of its snapshot from being deleted.
  void read_backup_slowly() {
    constexpr std::uint64_t kPartBytes = 4096;
    Talk talk({&cluster_, rng_.pick(voters_)});
    client::Words fetch{"RAFT", "FETCH", "0", std::to_string(kPartBytes)};
    for (std::uint64_t part = 1, parts = rng_.between(3, 12); part <= parts; ++part) {
      const auto reply = talk.ask({fetch});
      world_.run_for(500ms);
      if (!reply) return count("a backup was ended");
      fetch[2] = std::to_string(part * kPartBytes);
      if (part == 1) fetch.push_back(client::text_in(client::items_in(*reply).at(2)));
    }
  }

  // The troubles of a quorum.

  void trouble_quorum() {
    const std::uint64_t choice = rng_.below(10);
    if (choice < 2 && voters_.size() % 2 == 1 && voters_.size() > 1) return shrink_quorum();
    may_have_evicted_ = true;
    clients_.allow_eviction();
    if (choice == 2) return outgrow_room();
    excused_ = Excused::kAll;
    if (choice > 3) return fill_all_disks();
    for (const NodeId node : voters_) fail_cold_writes(node);
    with_clients([this] { world_.run_for(rng_.between(500ms, 4s)); });
  }

  // Other programs leave a minority too little room. That minority is then part of every quorum,
  // because a healthy member is removed.
  void shrink_quorum() {
    const std::vector chosen = some_voters(voters_.size() / 2 + 1);
    if (!cluster_.may_remove(chosen.back())) return;
    for (const NodeId node : std::span(chosen).first(chosen.size() - 1))
      fill_disk(node, data_bytes() / 4);
    world_.run_for(kRoomSettles);
    remove(chosen.back());
    world_.run_for(2s);
    if (limit_bytes() < data_bytes()) fail("a change of members has taken the room of the data");
    count("a quorum has shrunk");
  }

  // The limit must stop the growth before a disk is full.
  void outgrow_room() {
    excused_ = Excused::kOutOfMemory;
    const std::size_t kept = clients_.size();
    bool is_full = false;
    while (!is_full && clients_.size() < 2 * kept) is_full = !clients_.add_values();
    if (is_full && data_bytes() < limit_bytes() / 5 * 4)
      fail("a store is full far below its limit");
    clients_.allow_eviction();
    with_clients([this] { world_.run_for(3s); });
    clients_.delete_newest(clients_.size() - kept);
    count("the data has outgrown its room");
  }

  void fill_all_disks() {
    with_clients([this] {
      world_.run_for(rng_.between(0ms, 1s));
      for (const NodeId node : voters_) fill_disk(node, 0);
      keep_filling(voters_, rng_.between(0ms, 2s));
    });
    for (std::uint64_t left = rng_.between(1, 2); left > 0; --left) {
      trim_on_full_disks();
      for (const NodeId node : some_voters(rng_.between(0, voters_.size()))) restart(node);
      for (const NodeId node : voters_)
        clients_.read(0.05, node, [&] { return is_left_behind(node); });
    }
    if (rng_.chance(0.7)) delete_until_writes_succeed();
    count("all disks were full");
  }

  // Writes follow the pace of a quorum. So a minority may have used up its reserve or its memory
  // by the time at which they are refused.
  bool is_left_behind(NodeId node) const {
    const auto follows_log = [this](NodeId one) {
      const replica::Replica* replica = replica_of(one);
      return replica != nullptr && replica->disks().can_write() &&
             !replica->status().tiering.is_stalled;
    };
    return !follows_log(node) &&
           std::ranges::count_if(voters_, follows_log) > std::ssize(voters_) / 2;
  }

  // The trims must be refused before the values that they warm take the memory of a quorum.
  void trim_on_full_disks() {
    const auto has_memory = [this](NodeId node) {
      const replica::Replica* replica = replica_of(node);
      return replica != nullptr && replica->machine().memory() < kv::kRealMaxmemoryMin / 4 * 5;
    };
    world_.run_for(200ms);  // the nodes apply the earlier writes
    const bool had_memory = std::ranges::all_of(voters_, has_memory);
    clients_.trim_all();
    if (had_memory && std::ranges::none_of(voters_, has_memory)) fail("trims fill the memory");
  }

  // A node accepts writes when its reserve is whole, and as much again is free. So deleting keys
  // can't help a node that has had less data than that.
  bool can_free_enough(NodeId node) const {
    constexpr std::uint64_t kLogBytes = 256 << 10;
    VirtualDisk& disk = cluster_.process(node).disk();
    return disk.reserved() + disk.space_left() > 2 * (disk.space(kFolder).size / 16) + kLogBytes;
  }

  // Follows the steps of docs/failures.md.
  void delete_until_writes_succeed() {
    std::vector<NodeId> nodes = voters_;
    std::erase_if(nodes, [this](NodeId node) { return !can_free_enough(node); });
    if (2 * nodes.size() <= voters_.size()) return;
    const std::size_t step = clients_.size() / rng_.between(2, 6) + 1;
    const auto accepts_writes = [this](NodeId node) {
      return is_left_behind(node) ||
             Talk({&cluster_, node}).ask({{"SET", "probe", std::string(1000, 'p')}}).has_value();
    };
    for (const Instant end = world_.deadline(); !std::ranges::all_of(nodes, accepts_writes);) {
      if (world_.now() > end) fail("deleting keys does not end the trouble of full disks");
      clients_.delete_newest(step);
      for (const NodeId node : voters_) Talk({&cluster_, node}).ask({{"RAFT", "SNAPSHOT"}});
      world_.run_for(2s);
    }
    count("deleting keys has ended the trouble");
  }

  // The steps of which the troubles consist.

  void with_clients(const std::function<void()>& body) {
    bool is_over = false;
    world_.run_together({[&] { clients_.run_until([&] { return is_over; }); },
                         [&] {
                           body();
                           is_over = true;
                         }});
  }

  void grow_to(std::uint64_t bytes) {
    for (const Instant end = world_.deadline(); data_bytes() < bytes;) {
      if (world_.now() > end) fail("the data does not grow");
      if (!clients_.add_values()) world_.run_for(200ms);
    }
  }

  void upgrade() {
    for (const NodeId node : cluster_.nodes()) {
      cluster_.process(node).set_known_rules(kv::kRules);
      if (!is_voter(node)) continue;
      restart(node);
      world_.run_for(rng_.between(0ms, 500ms));
    }
    const auto is_upgraded = [this] {
      const kv::StateMachine* state = cluster_.newest_state();
      return state != nullptr && kv::has(state->rules(), kv::feature::kQuorumRoom);
    };
    await(is_upgraded, "the rules are not raised");
  }

  void fill_disk(NodeId node) { fill_disk(node, rng_.chance(0.6) ? 0 : rng_.below(2 << 20)); }

  void fill_disk(NodeId node, std::uint64_t spared_bytes) {
    cluster_.report_action("other programs fill its disk", node);
    cluster_.process(node).disk().fill(spared_bytes);
    troubled_until_[node] = Instant::max();
    count("other programs fill a disk");
  }

  // Other programs also take the space that the nodes free during this time.
  void keep_filling(const std::vector<NodeId>& nodes, Duration time) {
    for (const Instant end = world_.now() + time; world_.now() < end; world_.run_for(50ms)) {
      for (const NodeId node : nodes) cluster_.process(node).disk().fill();
    }
  }

  void fail_cold_writes(NodeId node) {
    cluster_.report_action("its writes to cold files fail", node);
    cluster_.process(node).disk().set_cold_files_unwritable(true);
    troubled_until_[node] = Instant::max();
    count("writes to cold files fail");
  }

  void end_trouble(NodeId node) {
    cluster_.report_action("its disk is well again", node);
    cluster_.process(node).free_disk();
    cluster_.process(node).disk().set_cold_files_unwritable(false);
  }

  void restart(NodeId node) {
    cluster_.report_action("restart", node);
    cluster_.crash(node, rng_.chance(0.5));
    cluster_.start(node);
    if (replica_of(node) == nullptr)
      fail("a node does not start: " + cluster_.stops().back().second);
  }

  // The nodes count as healthy when their peers have had time to learn of their recovery.
  void await_recovery(const std::vector<NodeId>& nodes) {
    constexpr Duration kReportTime = 1s;
    const Index committed = cluster_.monitor().committed();
    const auto is_well = [&](NodeId node) {
      const replica::Replica* replica = replica_of(node);
      return !is_voter(node) ||
             (replica != nullptr && replica->machine().applied_index() >= committed &&
              !replica->disks().is_full() && replica->status().tiering.cooling_failure.empty());
    };
    await([&] { return std::ranges::all_of(nodes, is_well); }, "a node does not recover by itself");
    world_.run_for(kReportTime);
    for (const NodeId node : nodes) {
      if (is_voter(node)) troubled_until_[node] = world_.now();
    }
  }

  NodeId admit_spare(std::uint64_t disk_bytes, const std::optional<MemberRequest>& then) {
    const NodeId node(next_spare_++);
    cluster_.process(node).set_disk_size(disk_bytes);
    const auto has_joined = [&] {
      if (!cluster_.has_data(node) && !operator_.is_joining(node)) operator_.join(node, then);
      return cluster_.has_data(node);
    };
    await(has_joined, "a new node does not join");
    return node;
  }

  void remove(NodeId node) {
    std::erase(voters_, node);
    carry_out(request_for(node, MemberRequest::Kind::kRemove),
              [node](const raft::Membership& members) { return !members.contains(node); });
    cluster_.retire(node);
  }

  void carry_out(const MemberRequest& request,
                 const std::function<bool(const raft::Membership&)>& is_in_force) {
    Instant asked_until;
    const auto is_done = [&] {
      const replica::Replica* leader = cluster_.leader() ? replica_of(cluster_.leader()) : nullptr;
      if (leader == nullptr) return false;
      const raft::Core& core = leader->core();
      if (is_in_force(core.membership()))
        return !core.membership().is_joint() && core.membership_index() <= core.commit_index();
      if (world_.now() >= asked_until) operator_.ask(request, asked_until = world_.now() + 2s);
      return false;
    };
    await(is_done, "the members can't be changed: " + std::string(to_string(request.kind)));
  }

  MemberRequest request_for(NodeId node, MemberRequest::Kind kind) const {
    MemberRequest request;
    request.kind = kind;
    request.node = node;
    request.address = cluster_.address(node).to_string();
    return request;
  }

  // The state of the store.

  std::vector<NodeId> some_voters(std::size_t count) {
    std::vector<NodeId> nodes = voters_;
    rng_.shuffle(nodes);
    nodes.resize(count);
    return nodes;
  }

  bool is_voter(NodeId node) const { return std::ranges::contains(voters_, node); }

  const replica::Replica* replica_of(NodeId node) const {
    Program* program = cluster_.process(node).program();
    return program == nullptr ? nullptr : &program->node()->replica();
  }

  bool have_all_told_their_room() const {
    const kv::StateMachine* state = cluster_.newest_state();
    return state != nullptr && std::ranges::all_of(voters_, [&](NodeId node) {
             const auto room = state->tiering().members.find(node);
             return room != state->tiering().members.end() && room->second &&
                    room->second->disk_bytes != 0;
           });
  }

  // Waits until a node has applied all entries that are committed now.
  const kv::StateMachine& current_state() {
    const Index committed = cluster_.monitor().committed();
    const auto is_current = [&] {
      const kv::StateMachine* state = cluster_.newest_state();
      return state != nullptr && state->applied_index() >= committed;
    };
    await(is_current, "no node applies the log");
    return *cluster_.newest_state();
  }
  std::uint64_t data_bytes() { return current_state().footprint_on_disk(); }
  std::uint64_t limit_bytes() { return current_state().disk_bytes_max(); }

  // Unlike for World::await(), the condition may take time, and may act.
  void await(const std::function<bool()>& condition, const std::string& complaint) {
    for (const Instant end = world_.deadline(); !condition(); world_.run_for(50ms)) {
      if (world_.now() > end) fail(complaint);
    }
  }

  void count(const std::string& event) { world_.counters().add("disks: " + event); }

  [[noreturn]] void fail(const std::string& complaint) const {
    throw World::Violation(complaint + describe());
  }

  std::string describe() const {
    std::string text = "\n" + world_.describe();
    for (const NodeId node : cluster_.nodes()) {
      const replica::Replica* replica = replica_of(node);
      if (replica == nullptr) continue;
      const VirtualDisk& disk = cluster_.process(node).disk();
      const replica::TieringStatus tiering = replica->status().tiering;
      text += fmt::format(
          "  node {}: data {} of {}, memory {} ({} coolable), cold files {}, all files {}, reserve "
          "{}, free {}. "
          "{}\n",
          node.value(), tiering.data_bytes, tiering.data_bytes_max, replica->machine().memory(),
          replica->machine().cold_totals().coolable_memory, tiering.file_bytes, disk.reserved(),
          disk.exists(kFolder + "/reserve") ? disk.size_of(kFolder + "/reserve") : 0,
          disk.space_left(), tiering.cooling_failure);
    }
    return text;
  }

  World& world_;
  Cluster& cluster_;
  Rng rng_;
  Operator operator_;
  std::vector<NodeId> voters_;
  LargeValueClients clients_;
  std::uint64_t next_spare_;
  NodeId too_small_;
  std::map<NodeId, Instant> troubled_until_;
  Excused excused_ = Excused::kNothing;
  bool may_have_evicted_ = false;
};

}  // namespace

const Workload kDisksWorkload{.name = "disks",
                              .run = [](World& world) { DisksTrial(world).run(); },
                              .prepare = prepare_for_disks,
                              .shards_max = 1};

}  // namespace holdfast::sim

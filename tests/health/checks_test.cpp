#include "health/checks.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <set>

#include "health/busy.hpp"
#include "health/serving.hpp"
#include "health/stopping.hpp"
#include "health/text.hpp"
#include "health/verdict.hpp"

namespace holdfast::health {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

constexpr std::uint64_t kGiB = 1 << 30;

std::vector<Problem> examine(const View& view) {
  return judge(view).problems;
}

View well_cluster(std::uint64_t nodes, std::uint64_t observer = 1) {
  Facts facts{.build = "0.3.0", .settings = {{"databases", "16"}}, .uptime_seconds = 100};
  facts.raft.has_majority = facts.raft.is_caught_up = true;
  facts.disk = {.size_bytes = 1000 * kGiB, .free_bytes = 50 * kGiB, .sync_us = 49'000};
  View view{.observer = NodeId(observer), .cluster = 7};
  for (std::uint64_t id = 1; id <= nodes; ++id) {
    view.members.push_back({.id = NodeId(id),
                            .address = "node" + std::to_string(id) + ":1",
                            .is_connected = true,
                            .is_up = true,
                            .facts = facts});
  }
  return view;
}

void take_down(Member& member) {
  member.is_up = member.is_connected = false;
}

std::vector<std::string> found_in(const View& view) {
  std::vector<std::string> found;
  for (const Problem& problem : examine(view)) {
    found.push_back(std::string(problem.check) + " " + std::to_string(problem.node.value()));
  }
  return found;
}

struct Fault {
  std::string_view check;
  std::function<void(Member&, Facts&)> make;
  std::string words;
};

auto beside(const ShardFacts& other) {
  return [other](Member&, Facts& facts) {
    facts.raft.role = "leader";
    facts.shard = 1;
    facts.shards = {other};
    if (other.is_up) facts.shards[0].nodes_up = other.nodes;
  };
}

std::vector<Fault> faults_of_one_node() {
  return {
      {"node_down", [](Member& m, Facts&) { take_down(m); }, "is down"},
      {"node_frozen", [](Member& m, Facts&) { m.is_up = false, m.silent_ms = 9000; }, "9 s ago"},
      {"cut_off", [](Member&, Facts& f) { f.raft.has_majority = false; }, "cut off"},
      {"broken_link", [](Member&, Facts& f) { f.raft.unheard = {NodeId(2)}; }, "not hear node 2"},
      {"behind", [](Member&, Facts& f) { f.raft.is_caught_up = false, f.raft.lag_entries = 12; },
       "12 log entries"},
      {"snapshot_failed", [](Member&, Facts& f) { f.raft.snapshot_trouble = "no space"; }, "space"},
      {"disk_full", [](Member&, Facts& f) { f.disk.is_full = true; }, "is full"},
      {"disk_low", [](Member&, Facts& f) { f.disk.free_bytes = kGiB / 2; }, "512 MiB of 1000 GiB"},
      {"disk_low", [](Member&, Facts& f) { f.load.data_bytes = 20 * kGiB; }, "nearly full"},
      {"disk_slow", [](Member&, Facts& f) { f.disk.sync_us = 80'000; }, "takes 80 ms"},
      {"disk_slow", [](Member&, Facts& f) { f.disk.syncing_ms = 6000; }, "running for 6 s"},
      {"memory",
       [](Member&, Facts& f) {
         f.memory = {90, 100};
       },
       "soon refuse"},
      {"memory",
       [](Member&, Facts& f) {
         f.memory = {100, 100};
       },
       "OOM"},
      {"memory",
       [](Member&, Facts& f) {
         f.memory = {0, 0, 95, 100};
       },
       "container"},
      {"memory",
       [](Member&, Facts& f) {
         f.tiering = {.is_on = true, .pinned_bytes = 9 * kGiB, .pinned_bytes_max = 10 * kGiB};
       },
       "9.0 GiB of memory for keys and for values that can't be cold"},
      {"disk_room",
       [](Member&, Facts& f) {
         f.tiering = {.is_on = true, .data_bytes = 90 * kGiB, .data_bytes_max = 100 * kGiB};
       },
       "may take 100 GiB on the smallest disk. Writes will soon"},
      {"no_room",
       [](Member&, Facts& f) {
         f.tiering = {.is_on = true, .data_bytes = 2 * kGiB, .room = {9 * kGiB, kGiB}};
       },
       "Node 3 has no room"},
      {"cold_damage", [](Member&, Facts& f) { f.tiering.damaged_keys = 7; }, "can't read 7 keys"},
      {"cold_damage",
       [](Member&, Facts& f) {
         f.raft.is_caught_up = false;
         f.tiering.halted_at = 12;
       },
       "halted at log entry 12"},
      {"cooling",
       [](Member&, Facts& f) {
         f.raft.is_caught_up = false;
         f.tiering = {.is_on = true,
                      .pinned_bytes = 9,
                      .pinned_bytes_max = 8,
                      .cooling_failure = "no space",
                      .is_stalled = true};
       },
       "to its disk: no space. Its memory is full, so it applies no log entries"},
      {"large_collections",
       [](Member&, Facts& f) {
         f.tiering = {.is_on = true,
                      .pinned_bytes = kGiB,
                      .pinned_bytes_max = 4 * kGiB,
                      .large_collection_bytes = 3 * kGiB};
       },
       "Collections that take 3.0 GiB"},
      {"working_set",
       [](Member&, Facts& f) {
         f.tiering = {.is_on = true,
                      .reads = {.per_minute = 12'000, .per_mille = 600, .busy_minutes = 5}};
       },
       "60 % of them from its disk, 200 a second"},
      {"cold_reads_slow",
       [](Member&, Facts& f) {
         f.tiering = {.is_on = true, .reads = {.per_minute = 60, .mean_us = 25'000}};
       },
       "a cold value takes 25 ms"},
      {"clients", [](Member&, Facts& f) { f.load.clients = f.load.clients_max = 10; }, "most 10"},
      {"clock", [](Member&, Facts& f) { f.clock_ahead_ms = -600'000; }, "10 minutes behind"},
      {"clock", [](Member&, Facts& f) { f.clock_ahead_ms = INT64_MIN; }, "days behind"},
      {"clock", [](Member&, Facts& f) { f.cluster_time_ahead_ms = 600'000; },
       "10 minutes ahead of the clocks"},
      {"certificate",
       [](Member&, Facts& f) {
         f.security = {"a", 7 * 86'400 - 9};
       },
       "in 7 days"},
      {"certificate",
       [](Member&, Facts& f) {
         f.security = {"a", -7200};
       },
       "ended 2 hours ago"},
      {"open_port", [](Member&, Facts& f) { f.security.is_open_to_clients = true; }, "all data"},
      {"open_port", [](Member&, Facts& f) { f.security.is_open_to_nodes = true; }, "pose as"},
      {"open_port", [](Member&, Facts& f) { f.security.allows_plaintext = true; }, "without TLS"},
      {"settings", [](Member&, Facts& f) { f.settings["databases"] = "4"; },
       "16 on nodes 1 and 2; 4 on node 3"},
      {"settings",
       [](Member&, Facts& f) {
         f.drift = {{"caches differs", "Edit it."}, {"cluster differs", "Edit it.", false}};
       },
       "On node 3, caches differs."},
      {"builds", [](Member&, Facts& f) { f.build = "0.4.0"; }, "0.4.0 on node 3"},
      {"import",
       [](Member&, Facts& f) {
         f.obstacles = {"redis://a:1", 9000};
       },
       "READONLY"},
      {"import_stalled",
       [](Member&, Facts& f) {
         f.obstacles = {"redis://a:1", 11'000};
       },
       "11 s"},
      {"busy",
       [](Member&, Facts& f) {
         f.busy = Busy{3000, 7, "sort"}.text();
       },
       "busy for 3 s, now with the command 'sort' in log entry 7"},
      {"runaway_script",
       [](Member&, Facts& f) {
         f.stopped_scripts = {{"once", "ann", 0}, {"any script", "a\x1b", 9000}};
       },
       R"(any script of the user 'a\x1b' is throttled for another 9 s)"},
      {"index_memory", [](Member&, Facts& f) { f.indexes.without_memory = "'i' of database 0"; },
       "'i' of database 0 does not fit"},
      {"index_backlog", [](Member&, Facts& f) { f.indexes = {.backlog = 70, .backlog_ms = 3000}; },
       "a backlog of 70 changed keys"},
      {"paused", [](Member&, Facts& f) { f.obstacles.paused_ms = 5000; }, "all writes"},
      {"address", [](Member& m, Facts&) { m.address = "localhost:1"; }, "loopback"},
      {"address", [](Member& m, Facts&) { m.address = "node1:1"; }, "for nodes 1 and 3"},
      {"backup",
       [](Member&, Facts& f) {
         f.backups = {.saved_unix_ms = 1, .age_seconds = 7200, .age_max_seconds = 60};
       },
       "2 hours ago"},
      {"archive",
       [](Member&, Facts& f) {
         f.backups = {
             .archived_unix_ms = 1, .archived_index = 7, .lag_seconds = 61, .lag_max_seconds = 60};
       },
       "entry 7"},
      {"shard_not_added",
       [](Member&, Facts& f) {
         f.raft.role = "leader";
         f.shard = 2;
       },
       "Shard 2 serves no data"},
      {"shard_not_added", beside({.shard = 2}), "Shard 2 serves no data"},
      {"shard_down", beside({.shard = 2, .slots = 9, .nodes = 3, .nodes_up = 1}),
       "9 slots. 1 of its 3"},
      {"catalog_behind", beside({.shard = 2, .nodes = 1, .is_up = true, .behind_ms = 7000}),
       "For 7 s"},
      {"shard_clock", beside({.shard = 2, .nodes = 1, .is_up = true, .clock_ahead_ms = -6000}),
       "6 s behind"},
      {"slots_unserved", beside({.shard = 2, .nodes = 1, .is_up = true, .lost_slots = 7}),
       "7 slots"},
      {"move_stuck", beside({.shard = 2, .nodes = 1, .is_up = true, .move_trouble = "no room"}),
       "no room"},
      {"uneven",
       [](Member& m, Facts& f) {
         beside({.shard = 2, .slots = 9, .memory_bytes = 3 * kGiB, .nodes = 1, .is_up = true})(m,
                                                                                               f);
         f.shards.push_back(
             {.shard = 1, .slots = 5, .memory_bytes = kGiB, .nodes = 3, .is_up = true});
         f.shards.push_back({.shard = 3, .nodes = 3, .nodes_up = 3, .is_up = true});
       },
       "for 9 slots, and shard 1 only 1"},
      {"wrong_data", [](Member&, Facts& f) { f.obstacles.wrong_data = "its data differs"; },
       "its data differs"},
      {"shard_stopped", [](Member&, Facts& f) { f.obstacles.shard_refusal = "it was replaced"; },
       "it was replaced"},
      {"old_shard", [](Member&, Facts& f) { f.obstacles.claiming_shard = 2; }, "Shard 2 of an"},
      {"lease_lost", [](Member&, Facts& f) { f.raft.lease_lost_ms = 3000; }, "its lease 3 s ago"},
      {"audit_log",
       [](Member&, Facts& f) {
         f.disk.audit = {7, "no space"};
       },
       "no space"},
      {"jobs_waiting",
       [](Member&, Facts& f) {
         f.waiting_pops = {7, "node 2"};
       },
       "Jobs wait for node 2"},
      {"lost_files", [](Member&, Facts& f) { f.disk.lost_files = "/data/log"; }, "/data/log"},
      {"lost_writes", [](Member&, Facts& f) { f.disk.lost_writes = "/data/damaged-2"; },
       "Node 3 has set them aside in /data/damaged-2"},
      {"shared_machine",
       [](Member& m, Facts& f) {
         beside({.shard = 1, .nodes = 3, .is_up = true})(m, f);
         m.address = "node1:2";
       },
       "2 voters of shard 1 are at node1"},
  };
}

TEST(Checks, OneFault_IsTheOnlyProblemAlsoAfterEncoding) {
  ASSERT_THAT(found_in(well_cluster(3)), IsEmpty());
  std::set<std::string_view> checks{"no_cluster", "no_majority"};
  for (const Fault& fault : faults_of_one_node()) {
    View view = well_cluster(3);
    fault.make(view.members[2], *view.members[2].facts);
    const std::vector<Problem> problems = examine(decode_view(encode(view)).value());
    ASSERT_EQ(problems.size(), 1U) << fault.words;
    EXPECT_EQ(problems[0].check, fault.check);
    EXPECT_THAT(problems[0].text, HasSubstr(fault.words));
    checks.insert(fault.check);
  }
  EXPECT_EQ(checks, std::set(kCheckNames.begin(), kCheckNames.end()));
}

TEST(Checks, TieredNodeWithFullHeapAndFewSlowReads_HasNoProblem) {
  View view = well_cluster(1);
  Facts& facts = *view.members[0].facts;
  facts.memory = {.used_bytes = 101, .max_bytes = 100, .evictable_bytes = 500};
  facts.tiering = {.is_on = true,
                   .pinned_bytes = 20,
                   .pinned_bytes_max = 87,
                   .data_bytes = 950,
                   .data_bytes_max = 1000,
                   .reads = {.per_minute = 59, .per_mille = 1000, .mean_us = 50'000}};
  EXPECT_THAT(found_in(view), IsEmpty());
}

TEST(Checks, DataFillsTheDisks_IsOneCriticalProblemForAllMembers) {
  View view = well_cluster(3);
  for (Member& member : view.members)
    member.facts->tiering = {.is_on = true, .data_bytes = kGiB, .data_bytes_max = kGiB};
  ASSERT_THAT(found_in(view), ElementsAre("disk_room 0"));
  EXPECT_EQ(examine(view)[0].severity, Problem::Severity::kCritical);
}

TEST(Checks, NearlyFullWithoutTiering_AdvisesItOnlyIfItFreesMuch) {
  View view = well_cluster(1);
  Facts& facts = *view.members[0].facts;
  facts.memory = {.used_bytes = 19 * kGiB, .max_bytes = 20 * kGiB};
  facts.tiering.coolable_bytes = 4 * kGiB;
  EXPECT_FALSE(examine(view).at(0).advice.contains("tiering"));
  facts.tiering.coolable_bytes = 15 * kGiB;
  EXPECT_THAT(examine(view).at(0).advice, HasSubstr("data-tiering could free about 15 GiB"));
}

TEST(Checks, TieredShards_AreUnevenByTheirDataAndNotByTheirMemory) {
  View view = well_cluster(1);
  Facts& facts = *view.members[0].facts;
  facts.shard = 1;
  facts.tiering = {.is_on = true, .cold_bytes = 50 * kGiB};
  facts.shards = {{.shard = 1, .slots = 9, .memory_bytes = 8 * kGiB, .nodes = 1, .is_up = true},
                  {.shard = 2, .slots = 9, .memory_bytes = kGiB, .nodes = 1, .is_up = true}};
  view.other_shards = {{.shard = 2, .serves = true, .data_bytes = 50 * kGiB}};
  EXPECT_THAT(found_in(view), IsEmpty());
  view.other_shards[0].data_bytes = 200 * kGiB;
  EXPECT_THAT(found_in(view), ElementsAre("uneven 0"));
}

TEST(Serving, AllNodesRefuseReadsOrWrites_ReadinessAndVerdictAgree) {
  const auto expect = [](bool serves_reads, const std::function<void(Facts&)>& make) {
    View view = well_cluster(3);
    make(*view.members[0].facts);
    EXPECT_FALSE(is_ready(readiness(view)));
    EXPECT_TRUE(judge(view).serves) << "the other nodes serve";
    for (Member& member : view.members) make(*member.facts);
    const Verdict verdict = judge(view);
    EXPECT_EQ(verdict.state(), serves_reads ? "degraded" : "down") << verdict.summary;
    EXPECT_EQ(verdict.summary.contains("No node serves"), !serves_reads) << verdict.summary;
  };
  expect(false, [](Facts& f) { f.obstacles.import_source = "backup://7"; });
  expect(false, [](Facts& f) { f.obstacles = {.paused_ms = 9, .pauses_reads = true}; });
  expect(false, [](Facts& f) { f.obstacles.asks_shards = true; });
  expect(false, [](Facts& f) { f.obstacles.shard_refusal = "it was replaced"; });
  expect(false, [](Facts& f) { f.shard = 2, f.obstacles.claiming_shard = 1; });
  expect(false, [](Facts& f) { f.raft.is_caught_up = false; });
  expect(false, [](Facts& f) { f.is_stopping = true; });
  expect(true, [](Facts& f) { f.obstacles.import_source = "redis://a:1"; });
  expect(true, [](Facts& f) { f.obstacles.paused_ms = 9; });
  expect(true, [](Facts& f) { f.disk.is_full = true; });
}

TEST(Encoding, FactsOfAnEarlierRelease_AreReadIfTheyNameItsRules) {
  const std::string bytes = encode(Facts{.raft = {.rules_known = 8}});
  const std::string other = encode(Facts{.raft = {.rules_known = 8}, .disk = {.size_bytes = 1}});
  const auto end =
      static_cast<std::size_t>(std::ranges::mismatch(bytes, other).in1 - bytes.begin());
  EXPECT_EQ(decode_facts(bytes.substr(0, end)).value().raft.rules_known, 8U);
  for (std::size_t size = 0; size < end; ++size)
    EXPECT_FALSE(decode_facts(bytes.substr(0, size))) << size;
}

TEST(Checks, MajorityLost_ComesFirstAndOldFactsAreIgnored) {
  View view = well_cluster(3);
  view.members[0].facts->raft = {};
  view.members[1].facts->disk.is_full = true;
  take_down(view.members[1]);
  take_down(view.members[2]);
  EXPECT_THAT(found_in(view), ElementsAre("no_majority 0", "node_down 2", "node_down 3"));
  EXPECT_THAT(examine(view)[0].advice, HasSubstr("Start nodes 2 and 3"));
  EXPECT_FALSE(is_ready(readiness(view)));
}

TEST(Checks, MembersWithoutFacts_CountAsUpAndTheUpgradeIsNamed) {
  View view = well_cluster(3);
  view.members[0].facts->raft.rules_known = 5;
  view.members[1].facts = view.members[2].facts = std::nullopt;
  EXPECT_THAT(found_in(view), ElementsAre("builds 0"));
  EXPECT_EQ(spare_voters(view), 1);
}

TEST(Survival, VotersFailOneByOne_SentenceCountsDown) {
  View view = well_cluster(5);
  EXPECT_EQ(survival(view), "All 5 voters are up: the cluster survives the loss of 2 nodes.");
  view.members[4].facts->raft.is_caught_up = false;
  EXPECT_EQ(survival(view), "All 5 voters are up: the cluster survives the loss of one more node.");
  take_down(view.members[3]);
  EXPECT_THAT(survival(view), HasSubstr("4 of 5 voters are up: the cluster works, but can't"));
  view.members[0].facts->disk.is_full = view.members[1].facts->disk.is_full = true;
  EXPECT_THAT(survival(view), HasSubstr("only reads and deletes"));
}

TEST(Survival, LearnersAndAChangeOfVoters_OnlyTheWorseSetCounts) {
  View view = well_cluster(4);
  view.members[3].votes = view.members[3].voted = false;
  take_down(view.members[3]);
  EXPECT_EQ(spare_voters(view), 1);
  EXPECT_EQ(examine(view).at(0).severity, Problem::Severity::kWarning);
  view.members[3].voted = true;
  EXPECT_EQ(spare_voters(view), 0);
}

TEST(Merge, NodeThatOnlyTheDoctorReaches_IsCutOffAndNotDown) {
  View majority = well_cluster(3, 1);
  majority.members[0].facts->raft.commit_index = 9;
  take_down(majority.members[2]);
  View minority = well_cluster(3, 3);
  take_down(minority.members[0]);
  take_down(minority.members[1]);
  minority.members[2].facts->raft.has_majority = false;
  EXPECT_THAT(found_in(merge({minority, majority})), ElementsAre("cut_off 3"));
  minority.cluster = 8;
  EXPECT_THAT(found_in(merge({minority, majority})), ElementsAre("node_down 3"));
}

TEST(Encoding, ShortenedOrExtended_IsRefusedOrRead) {
  const std::string bytes = encode(well_cluster(1));
  for (std::size_t size = 0; size < bytes.size(); ++size) {
    EXPECT_FALSE(decode_view(bytes.substr(0, size)).has_value()) << size;
  }
  EXPECT_EQ(decode_facts(encode(Facts{.build = "later"}) + "new fields").value().build, "later");
}

TEST(Text, BytesOfUsers_BecomePrintableUtf8) {
  EXPECT_EQ(as_text("größe 🔑 <b>"), "größe 🔑 <b>");
  EXPECT_EQ(as_text("a\n\x1b\xc2\x9b"), R"(a\x0a\x1b\xc2\x9b)");
  EXPECT_EQ(as_text("\xc0\xaf\xed\xa0\x80\xe2\x82"), R"(\xc0\xaf\xed\xa0\x80\xe2\x82)");
}

TEST(Encoding, FiguresWithAndWithoutAField_ReachTheOtherMembers) {
  Facts facts;
  facts.set_figures({{"term", 7}, {"disk_full", 1}, {"later", 9}});
  const Facts received = decode_facts(encode(facts)).value();
  EXPECT_EQ(received.raft.term, 7U);
  EXPECT_TRUE(received.disk.is_full);
  EXPECT_EQ(received.figures, (NamedNumbers{{"later", 9}}));
}

TEST(Stopping, NodeWaitsOnlyIfThatKeepsTheQuorum) {
  // Each letter is a node's state: (r)eady, (d)own, (b)ehind, (f)ull, (s)topping, or (w)aiting to
  // stop. The node with the capital letter wants to stop, and must wait for the nodes in the second
  // string.
  const std::vector<std::pair<std::string, std::string>> awaited_by_case{
      {"rrW", ""},   {"drW", "1"}, {"brW", "1"},    {"frW", "1"},  {"srW", "1"},
      {"rwW", ""},   {"rWw", "3"}, {"dWw", ""},     {"ffF", ""},   {"dfF", "1"},
      {"drrrW", ""}, {"rW", ""},   {"ddrrW", "12"}, {"rrrWw", ""}, {"drrWw", "15"}};
  for (const auto& [nodes, expected] : awaited_by_case) {
    View view = well_cluster(nodes.size(), nodes.find_first_of("WF") + 1);
    for (std::size_t i = 0; i < nodes.size(); ++i) {
      if (nodes[i] == 'd') take_down(view.members[i]);
      Facts& facts = *view.members[i].facts;
      facts.raft.is_caught_up = nodes[i] != 'b';
      facts.disk.is_full = nodes[i] == 'f' || nodes[i] == 'F';
      facts.is_stopping = nodes[i] == 's';
      facts.waits_to_stop = nodes[i] == 'w' || view.members[i].id == view.observer;
    }
    std::string awaited;
    for (const NodeId id : awaited_before_stop(view)) awaited += std::to_string(id.value());
    EXPECT_EQ(awaited, expected) << nodes;
  }
}

TEST(Rebuilding, NodeIsUnready_AndGetsClientsOnlyIfNoOtherCanSearch) {
  View view = well_cluster(3);
  Facts& last = *view.members[2].facts;
  view.members[0].facts->indexes.is_rebuilding = view.members[1].facts->indexes.is_rebuilding =
      true;
  EXPECT_FALSE(is_ready(readiness(view)));
  EXPECT_THAT(found_in(view), ElementsAre("behind 1", "behind 2"));
  EXPECT_EQ(spare_voters(view), 0);
  last.indexes.percent = 5;  // a new search index is 5 % built
  EXPECT_FALSE(is_ready(readiness_for_clients(view)));
  for (bool* obstacle : {&last.indexes.is_rebuilding, &last.waits_to_stop, &last.is_stopping}) {
    *obstacle = true;
    EXPECT_TRUE(is_ready(readiness_for_clients(view)));
    EXPECT_TRUE(serves(view));
    *obstacle = false;
  }
}

TEST(Rebuilding, OtherNode_WaitsBeforeItStopsUnlessItRebuildsToo) {
  View view = well_cluster(3);
  view.members[1].facts->indexes.is_rebuilding = true;
  EXPECT_THAT(awaited_before_stop(view), ElementsAre(NodeId(2)));
  view.members[0].facts->indexes.is_rebuilding = true;
  EXPECT_THAT(awaited_before_stop(view), IsEmpty());
}

}  // namespace
}  // namespace holdfast::health

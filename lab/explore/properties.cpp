#include "explore/properties.hpp"

#include <algorithm>
#include <bit>

namespace holdfast::explore {

namespace {

using Terms = std::array<std::uint8_t, kEntriesMax>;

// Logs are compared by the terms of their entries. Index and term identify an entry, because a term
// has only one leader and a leader only appends to its log; both are checked, too.
bool is_same(std::uint8_t a, std::uint8_t b) {
  return a == b || a == kInSnapshot || b == kInSnapshot;
}

// Does the log with these terms have the first `entries` committed entries?
bool has_committed(const Terms& terms, std::size_t size, const State& state, std::size_t entries) {
  if (size < entries) return false;
  for (std::size_t i = 0; i < entries; ++i) {
    if (!is_same(terms[i], state.committed[i].term)) return false;
  }
  return true;
}

std::size_t committed_count(const State& state) {
  return static_cast<std::size_t>(std::ranges::find(state.committed, CommittedEntry{}) -
                                  state.committed.begin());
}

bool record_leader(State& state, std::size_t node, const NodeSummary& summary) {
  if (!summary.leads) return true;
  std::uint8_t& leader = state.leader_of[summary.term - 1u];
  if (leader == 0) leader = static_cast<std::uint8_t>(node + 1);
  return leader == node + 1;
}

bool record_committed(State& state, const NodeSummary& summary) {
  for (std::size_t i = 0; i < summary.commit; ++i) {
    if (state.committed[i].term == 0) {
      state.committed[i] = {summary.log[i], summary.term};
      state.voters = summary.voters;
    }
    if (!is_same(summary.log[i], state.committed[i].term)) return false;
  }
  return true;
}

// If a node knows all committed entries, it must also know the committed membership. The exception
// is the initial membership: it is in no log, so a node that joined later does not know it.
bool remembers_voters(const State& state, const NodeSummary& summary, std::size_t committed) {
  return summary.commit < committed || summary.voters == state.voters || summary.voters == Voters{};
}

bool is_majority(unsigned nodes, unsigned voters) {
  return 2 * std::popcount(nodes & voters) > std::popcount(voters);
}

// Raft figure 3, leader completeness: "If a log entry is committed in a given term, then that entry
// will be present in the logs of the leaders for all higher-numbered terms."
bool leader_is_complete(const State& state, const NodeSummary& summary) {
  if (!summary.leads) return true;
  for (std::size_t i = 0; i < kEntriesMax && state.committed[i].term != 0; ++i) {
    if (state.committed[i].committed_in >= summary.term) continue;
    if (i >= summary.log_size || !is_same(summary.log[i], state.committed[i].term)) return false;
  }
  return true;
}

// If two logs have an entry with the same index and term, they must be equal up to that entry.
bool logs_match(const NodeSummary& a, const NodeSummary& b) {
  std::size_t at = std::min(a.log_size, b.log_size);
  while (at > 0 && a.log[at - 1] != b.log[at - 1]) --at;
  return std::equal(a.log.begin(), a.log.begin() + static_cast<std::ptrdiff_t>(at), b.log.begin(),
                    is_same);
}

}  // namespace

bool survives_putting_back(const State& state, std::size_t node, const Universe& universe,
                           const Bounds& bounds) {
  const std::size_t committed = committed_count(state);
  for (std::size_t i = 0; i < bounds.nodes; ++i) {
    const NodeSummary& other = universe.summary(state.nodes[i]);
    const auto later_leaders = std::span(state.leader_of).subspan(other.disk_term);
    const bool knows_terms = std::ranges::all_of(later_leaders, [](auto id) { return id == 0; });
    if (i != node && !other.is_suspect && knows_terms &&
        has_committed(other.disk, other.disk_size, state, committed)) {
      return true;
    }
  }
  return false;
}

std::string_view record_and_check(State& state, std::size_t changed, const Universe& universe,
                                  const Bounds& bounds) {
  const NodeSummary& own = universe.summary(state.nodes[changed]);
  if (!record_leader(state, changed, own)) return "election safety: one leader in a term";
  if (!record_committed(state, own)) return "state-machine safety: one entry for an index";
  const std::size_t committed = committed_count(state);
  if (!remembers_voters(state, own, committed)) {
    return "a committed membership change is never forgotten";
  }
  unsigned on_disk = 0;
  for (std::size_t i = 0; i < bounds.nodes; ++i) {
    const NodeSummary& summary = universe.summary(state.nodes[i]);
    if (!leader_is_complete(state, summary)) {
      return "leader completeness: a leader has all entries committed in earlier terms";
    }
    if (!logs_match(own, summary)) {
      return "log matching: logs with the same entry are equal up to it";
    }
    // A suspect may have lost entries that it had acknowledged.
    if (summary.is_suspect || has_committed(summary.disk, summary.disk_size, state, committed))
      on_disk |= 1u << i;
  }
  // A joint membership is committed by majorities of both sets of voters. Entries after it need at
  // least a majority of the new set.
  const bool is_joint_last = own.commit == committed && own.is_change_last;
  const bool is_held = is_majority(on_disk, state.voters.votes) &&
                       (!is_joint_last || is_majority(on_disk, state.voters.voted));
  if (committed > 0 && !is_held) return "committed entries are on the disks of a majority";
  return {};
}

}  // namespace holdfast::explore

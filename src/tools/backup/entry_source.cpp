#include "tools/backup/entry_source.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>

#include "kv/core/batch.hpp"

namespace holdfast::tools {

namespace {

// The timeout of a linearizable read. It is short, so that the archiver leaves a partitioned node
// before the other nodes compact entries that are not archived yet.
constexpr auto kBarrierTime = std::chrono::seconds(3);
// How long to wait before accepting a gap. A restarting node may still have the missing entries.
constexpr auto kWaitBeforeGap = std::chrono::seconds(5);

// The reply to RAFT ENTRIES; see replica::ArchiveFeed.
struct NodeEntries {
  std::uint64_t cluster = 0;
  Index first_in_log;
  Index commit;
  std::uint64_t unix_ms = 0;
  std::string entries;
  Index last;  // the index of the last entry in `entries`
};

// An error that retries won't fix: the node can't supply entries until an operator intervenes.
struct Refusal : LinkLost {
  using LinkLost::LinkLost;
};

resp::Value ask_node(Link& link, const Words& words, Duration time = Link::kSilenceMax) {
  using enum resp::ErrorCode;
  resp::Value reply = link.call(words, time);
  if (is_error(reply, kNoPermission) || is_error(reply, kNoAuth)) throw Refusal(*error_in(reply));
  if (reply.is_error()) throw LinkLost(*error_in(reply));
  return reply;
}

std::string describe_owner(const ArchivePosition& head) {
  return fmt::format(
      "the archive belongs to cluster {:016x}; a restored cluster needs a new archive, too",
      head.cluster);
}

// The archive needs the time in an entry's header, and copies the rest unread.
bool has_unknown_header(const replica::EntryView& entry) {
  Reader in(entry.payload);
  return entry.kind == raft::EntryKind::kCommand && !in.at_end() && !kv::get_entry_header(in);
}

NodeEntries ask_entries(Link& link, Index first, const ArchivePosition& head) {
  constexpr std::size_t kEntriesAt = 4;
  Words words{"RAFT", "ENTRIES", std::to_string(first.value())};
  words.insert(words.end(), head.caveat.begin(), head.caveat.end());
  const resp::Value reply = ask_node(link, words);
  const auto& items = items_in(reply);
  if (items.size() <= kEntriesAt) throw LinkLost("unexpected reply to RAFT ENTRIES");
  NodeEntries answer{.cluster = client::cluster_id_in(items[0]).value_or(0),
                     .first_in_log = Index(number_in(items[1]).value_or(0)),
                     .commit = Index(number_in(items[2]).value_or(0)),
                     .unix_ms = number_in(items[3]).value_or(0),
                     .entries = {},
                     .last = first.prev()};
  if (answer.cluster == 0) throw LinkLost("it belongs to no cluster yet");
  if (head.cluster != 0 && answer.cluster != head.cluster) throw Refusal(describe_owner(head));
  for (const resp::Value& item : items | std::views::drop(kEntriesAt))
    answer.entries += text_in(item);
  for (Reader in(answer.entries); !in.at_end(); ++answer.last) {
    const auto entry = replica::get_entry_view(in);
    if (!in.ok()) throw LinkLost("unexpected reply to RAFT ENTRIES");
    if (!entry || has_unknown_header(*entry))
      throw Refusal("its log has an unknown format; --follow needs a newer version of Holdfast");
  }
  return answer;
}

Refusal was_set_back(std::string_view sign) {
  return Refusal(
      fmt::format("{}, so the cluster was set back to old folders; begin a new archive", sign));
}

// Returns the checksum of the node's entry at `index`, or zero if the node has compacted that entry
// or does not know it to be committed.
std::uint64_t ask_checksum(Link& link, Index index, const ArchivePosition& head) {
  const NodeEntries answer = ask_entries(link, index, head);
  Reader in(answer.entries);
  const auto entry = replica::get_entry_view(in);
  return entry ? entry_checksum(*entry) : 0;
}

// Throws if the node's log has diverged from the archive. A cluster that was started from copies of
// its data folders has the same id, but may have a different history.
void check_history(Link& link, const ArchivePosition& head) {
  if (head.last_checksum == 0) return;
  const std::uint64_t checksum = ask_checksum(link, head.last, head);
  if (checksum == 0 || checksum == head.last_checksum) return;
  throw was_set_back(
      fmt::format("its entry {} differs from that in the archive", head.last.value()));
}

// Returns a cluster time up to which the node's log is complete:
// 1. A linearizable read (DBSIZE) brings the node's cluster time up to date.
// 2. That time is fetched.
// 3. A second read ensures that the node has all entries committed before that time.
std::uint64_t confirm_time(Link& link, const ArchivePosition& head) {
  ask_node(link, {"DBSIZE"}, kBarrierTime);
  const std::uint64_t time_ms = ask_entries(link, Index(), head).unix_ms;
  ask_node(link, {"DBSIZE"}, kBarrierTime);
  return time_ms;
}

}  // namespace

EntrySource::Delivery EntrySource::poll(const ArchivePosition& head, bool confirms) {
  if (head.cluster != 0) cluster_.group().pin(head.cluster);
  round_ = {};
  std::optional<Address> checked = std::exchange(checked_, std::nullopt);
  try {
    return cluster_.run({Choice::kAny, Duration()}, [&](Cluster::Node& node) {
      try {
        const bool is_new = std::exchange(checked, std::nullopt) != node.link.address();
        if (is_new) {
          is_caught_up_ = false;
          check_history(node.link, head);
        }
        Delivery delivery = read(node.link, head, confirms);
        // If a newly chosen node has no new entries, it may be partitioned. So read again, this
        // time linearizably. If that fails, the next node is tried at once. Otherwise the archiver
        // could alternate between two partitioned nodes forever, without noticing that the majority
        // has compacted the missing entries.
        if (is_new && delivery.entries.empty() && !delivery.skip_to)
          delivery = read(node.link, head, true);
        checked_ = node.link.address();
        delivery.offset = {node.status.number("cluster_time_ms"),
                           node.status.number("clock_offset_ms")};
        if (!delivery.entries.empty() || delivery.complete_ms != 0) note_success(node.link, head);
        return delivery;
      } catch (const Refusal&) {
        ++round_.refusals;
        throw;
      }
    });
  } catch (const LinkLost& lost) {
    return end_round(lost);
  } catch (const Failure& failure) {
    if (!cluster_.group().is_gone()) throw;
    throw Failure(fmt::format("{}; {}", failure.what(), describe_owner(head)));
  }
}

EntrySource::Delivery EntrySource::read(Link& link, const ArchivePosition& head, bool confirms) {
  // Ask for the shard number again, because the cluster may have become a shard since this
  // connection was opened.
  if (confirms && !cluster_.shard())
    cluster_.group().shard = client::shard_in(link.call({"RAFT", "ID"}, kBarrierTime));
  const Index next = head.log ? head.last.next() : Index();
  const std::uint64_t confirmed_ms = confirms && is_caught_up_ ? confirm_time(link, head) : 0;
  NodeEntries answer = ask_entries(link, next, head);
  cluster_ms_ = answer.unix_ms;
  if (next < answer.first_in_log) {
    // The node's log does not reach back to `next`, so the archive may have to skip ahead. Only an
    // up-to-date node may decide how far. This linearizable read throws if the node has no quorum.
    ask_node(link, {"DBSIZE"}, kBarrierTime);
    answer = ask_entries(link, next, head);
    const bool takes_all = !head.log && from_birth_ && answer.first_in_log == Index(1);
    const Index skipped = takes_all ? Index() : answer.commit;
    // A plain request would tell the node that the archive can restore the entries in the gap.
    ArchivePosition after_gap = head;
    after_gap.caveat = {"NOBASE", "0"};
    const std::uint64_t checksum = ask_checksum(link, skipped, after_gap);
    round_.after_gap = {.entries = {},
                        .skip_to = skipped.next(),
                        .cluster = answer.cluster,
                        .skipped_checksum = checksum};
    if (!head.log) return round_.after_gap;
    ++round_.gaps;
    throw LinkLost(fmt::format("it has dropped entry {}", next.value()));
  }
  if (confirmed_ms != 0 && answer.commit < head.last) {
    throw was_set_back(fmt::format("it lacks entry {} of the archive", head.last.value()));
  }
  is_caught_up_ = answer.last >= answer.commit;
  return {.entries = std::move(answer.entries),
          .complete_ms = is_caught_up_ ? confirmed_ms : 0,
          .skip_to = {},
          .commit = answer.commit};
}

void EntrySource::note_success(const Link& link, const ArchivePosition& head) {
  has_worked_ = true;
  gap_since_.reset();
  const std::string text = "following the node at " + link.name();
  if (std::exchange(reported_, text) == text) return;
  environment_.notice(fmt::format("{} from entry {} on", text, head.last.next().value()));
}

EntrySource::Delivery EntrySource::end_round(const LinkLost& lost) {
  const bool may_pass = round_.refusals + round_.gaps < cluster_.group().addresses().size();
  if (!has_worked_ && lost.error().code == resp::ErrorCode::kUnknownCommand)
    throw Failure(lost.what());
  if (round_.gaps == 0 && round_.refusals > 0 && !(may_pass && has_worked_)) {
    throw Failure(fmt::format("no node can continue the archive: {}", lost.what()));
  }
  if (std::exchange(reported_, lost.what()) != lost.what()) environment_.notice(reported_);
  if (round_.gaps == 0) return {};
  if (!gap_since_) gap_since_ = environment_.now();
  if (may_pass && environment_.now() < *gap_since_ + kWaitBeforeGap) return {};
  gap_since_.reset();
  return round_.after_gap;
}

}  // namespace holdfast::tools

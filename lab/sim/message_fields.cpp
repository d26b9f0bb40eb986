#include "sim/message_fields.hpp"

#include "base/overload.hpp"

namespace holdfast::sim {

namespace {

// Read ids start at a random number of 64 bits and ascend. The lower half is enough to tell them
// apart, and it fits into a JavaScript number, which has only 53 bits.
std::uint64_t low_half(std::uint64_t read_id) {
  return read_id & 0xffff'ffff;
}

Fields fields_of(const raft::AppendRequest& m) {
  std::uint64_t bytes = 0;
  for (const raft::Entry& entry : m.entries) bytes += entry.payload.size();
  return {{"term", m.term.value()},           {"prev_index", m.prev_index.value()},
          {"prev_term", m.prev_term.value()}, {"commit", m.commit.value()},
          {"entries", m.entries.size()},      {"bytes", bytes}};
}

Fields fields_of(const raft::AppendResponse& m) {
  if (m.accepted) return {{"term", m.term.value()}, {"match", m.match.value()}};
  const raft::TermRun newest = m.runs.empty() ? raft::TermRun() : m.runs.front();
  return {{"term", m.term.value()},
          {"rejected", m.rejected.value()},
          {"last", m.last.value()},
          {"conflict_term", newest.term.value()},
          {"conflict_first", newest.first.value()},
          {"runs", m.runs.size()}};
}

Fields fields_of(const raft::Message& message) {
  return std::visit(
      Overload{[](const raft::VoteRequest& m) -> Fields {
                 return {{"term", m.term.value()},
                         {"last_index", m.last_index.value()},
                         {"last_term", m.last_term.value()},
                         {"forced", m.forced}};
               },
               [](const raft::VoteResponse& m) -> Fields {
                 return {{"term", m.term.value()}, {"pre", m.pre}, {"granted", m.granted}};
               },
               [](const raft::AppendRequest& m) { return fields_of(m); },
               [](const raft::AppendResponse& m) { return fields_of(m); },
               [](const raft::Heartbeat& m) -> Fields {
                 return {{"term", m.term.value()},
                         {"commit", m.commit.value()},
                         {"round", m.round.value()}};
               },
               [](const raft::HeartbeatResponse& m) -> Fields {
                 return {{"term", m.term.value()},
                         {"round", m.round.value()},
                         {"received", m.received.value()}};
               },
               [](const raft::ReadIndexRequest& m) -> Fields {
                 return {{"term", m.term.value()}, {"read_id", low_half(m.read_id)}};
               },
               [](const raft::ReadIndexResponse& m) -> Fields {
                 return {{"term", m.term.value()},
                         {"read_id", low_half(m.read_id)},
                         {"granted", m.granted},
                         {"index", m.index.value()}};
               },
               [](const raft::TimeoutNow& m) -> Fields {
                 return {{"term", m.term.value()}};
               },
               [](const raft::SuspicionRequest& m) -> Fields {
                 return {{"term", m.term.value()}, {"number", low_half(m.number)}};
               },
               [](const raft::SuspicionResponse& m) -> Fields {
                 return {{"term", m.term.value()}, {"clearing", m.clearing.value()}};
               },
               [](const raft::Removed& m) -> Fields {
                 return {{"term", m.term.value()}};
               }},
      message);
}

Fields fields_of(const wire::Report& report) {
  return {{"applied", report.serving ? report.serving->applied.value() : 0},
          {"disk_full", report.is_disk_full.value_or(false)},
          {"digests", report.digests.size()},
          {"waiter_bytes", report.waiters ? report.waiters->places.size() : 0}};
}

}  // namespace

Fields fields_of(const wire::PeerMessage& message) {
  return std::visit(
      Overload{
          [](const raft::Message& m) { return fields_of(m); },
          [](const wire::Forward& m) -> Fields {
            return {{"term", m.term.value()}, {"bytes", m.batch.size()}};
          },
          [](const wire::SnapshotChunk& m) -> Fields {
            return {{"term", m.term.value()},
                    {"last", m.last.index.value()},
                    {"offset", m.offset},
                    {"bytes", m.bytes.size()}};
          },
          [](const wire::SnapshotAck& m) -> Fields {
            return {{"term", m.term.value()}, {"received", m.received}};
          },
          [](const wire::ColdFileRequest& m) -> Fields {
            return {{"offset", m.offset}, {"bytes", m.size}};
          },
          [](const wire::ColdFileChunk& m) -> Fields {
            return {{"offset", m.offset}, {"bytes", m.bytes.size()}};
          },
          [](const wire::ValueRequest& m) -> Fields {
            return {{"weight", m.weight}};
          },
          [](const wire::ValueCopy& m) -> Fields {
            return {{"bytes", m.record.size()}};
          },
          [](const wire::PartRequest& m) -> Fields {
            return {{"count", m.cells.count}, {"before", m.before}, {"after", m.after}};
          },
          [](const wire::PartCopy& m) -> Fields {
            return {{"bytes", m.cells.record.size()}};
          },
          [](const wire::Alive& m) -> Fields {
            return {{"term", m.term.value()}};
          },
          [](const wire::LeaseRequest& m) -> Fields {
            return {{"term", m.term.value()}, {"received", m.received.value()}};
          },
          [](const wire::LeaseGrant& m) -> Fields {
            return {{"term", m.term.value()},
                    {"index", m.index.value()},
                    {"microseconds", static_cast<std::uint64_t>(m.lasts.count())}};
          },
          [](const wire::Report& m) { return fields_of(m); },
          [](const wire::ChannelFrame& m) -> Fields {
            return {{"fragment", m.fragment}, {"received", m.received}, {"bytes", m.bytes.size()}};
          }},
      message);
}

}  // namespace holdfast::sim

#include "wire/message_codec.hpp"

#include <concepts>

#include "base/overload.hpp"
#include "wire/fields.hpp"

namespace holdfast::wire {

namespace {

enum class Type : std::uint8_t {
  kVoteRequest = 1,
  kVoteResponse = 2,
  kAppendRequest = 3,
  kAppendResponse = 4,
  kHeartbeat = 5,
  kHeartbeatResponse = 6,
  kReadIndexRequest = 7,
  kReadIndexResponse = 8,
  kTimeoutNow = 9,
  kRemoved = 10,
  kForward = 11,
  kSnapshotChunk = 12,
  kSnapshotAck = 13,
  kAlive = 17,
  kReport = 23,
  kChannelFrame = 24,
  kLeaseRequest = 25,
  kLeaseGrant = 26,
  kColdFileRequest = 27,
  kColdFileChunk = 28,
  kValueRequest = 29,
  kValueCopy = 30,
  kSuspectVoteResponse = 41,
  kSuspicionRequest = 42,
  kSuspicionResponse = 43,
};

void fields(auto& io, Is<raft::VoteRequest> auto& m) {
  io.field(m.term);
  io.field(m.last_index);
  io.field(m.last_term);
  io.field(m.pre);
  io.field(m.forced);
}
void fields(auto& io, Is<raft::VoteResponse> auto& m) {
  io.field(m.term);
  io.field(m.pre);
  io.field(m.granted);
}
void fields(auto& io, Is<raft::AppendRequest> auto& m) {
  io.field(m.term);
  io.field(m.prev_index);
  io.field(m.prev_term);
  io.field(m.commit);
  io.field(m.entries);
}
void fields(auto& io, Is<raft::AppendResponse> auto& m) {
  io.field(m.term);
  io.field(m.accepted);
  io.field(m.match);
  io.field(m.rejected);
  io.field(m.last);
  io.field(m.runs);
}
void fields(auto& io, Is<raft::Heartbeat> auto& m) {
  io.field(m.term);
  io.field(m.commit);
  io.field(m.round);
}
void fields(auto& io, Is<raft::HeartbeatResponse> auto& m) {
  io.field(m.term);
  io.field(m.round);
  io.field(m.received);
  io.field(m.promise);
}
void fields(auto& io, Is<raft::ReadIndexRequest> auto& m) {
  io.field(m.term);
  io.field(m.read_id);
}
void fields(auto& io, Is<raft::ReadIndexResponse> auto& m) {
  io.field(m.term);
  io.field(m.read_id);
  io.field(m.granted);
  io.field(m.index);
  io.field(m.time_ms);
}
void fields(auto& io, Is<raft::TimeoutNow> auto& m) {
  io.field(m.term);
}
void fields(auto& io, Is<raft::Removed> auto& m) {
  io.field(m.term);
}
void fields(auto& io, Is<raft::SuspicionRequest> auto& m) {
  io.field(m.term);
  io.field(m.number);
}
void fields(auto& io, Is<raft::SuspicionResponse> auto& m) {
  io.field(m.term);
  io.field(m.number);
  io.field(m.clearing);
}
void fields(FieldWriter& io, const Forward& m) {
  io.field(m.term);
  io.field(m.batch);
  if (m.serial == 0) return;
  io.field(m.round);
  io.field(m.serial);
}
void fields(FieldReader& io, Forward& m) {
  io.field(m.term);
  io.field(m.batch);
  if (io.at_end()) return;
  io.field(m.round);
  io.field(m.serial);
  if (m.serial == 0) m.round = 0;
}

void fields(auto& io, Is<SnapshotChunk> auto& m) {
  io.field(m.term);
  io.field(m.last.index);
  io.field(m.last.term);
  io.field(m.number);
  io.field(m.total);
  io.field(m.offset);
  io.field(m.bytes);
}
void fields(auto& io, Is<SnapshotAck> auto& m) {
  io.field(m.term);
  io.field(m.number);
  io.field(m.received);
}
void fields(auto& io, Is<ColdFileRequest> auto& m) {
  io.field(m.file);
  io.field(m.offset);
  io.field(m.size);
}
void fields(auto& io, Is<ColdFileChunk> auto& m) {
  io.field(m.file);
  io.field(m.offset);
  io.field(m.bytes);
}
void fields(auto& io, Is<ValueRequest> auto& m) {
  io.field(m.key);
  io.field(m.digest);
  io.field(m.weight);
  io.field(m.count);
  io.field(m.type);
}
void fields(auto& io, Is<ValueCopy> auto& m) {
  io.field(m.key);
  io.field(m.record);
}
void fields(auto& io, Is<Alive> auto& m) {
  io.field(m.term);
  io.field(m.leads);
}
void fields(auto& io, Is<LeaseRequest> auto& m) {
  io.field(m.term);
  io.field(m.process);
  io.field(m.received);
  io.field(m.asked_at);
  io.field(m.returned_at);
  io.field(m.round_trip);
}
void fields(auto& io, Is<LeaseGrant> auto& m) {
  io.field(m.term);
  io.field(m.process);
  io.field(m.asked_at);
  io.field(m.lasts);
  io.field(m.index);
  io.field(m.cluster_ms);
}
void fields(auto& io, Is<ChannelFrame> auto& m) {
  io.field(m.from);
  io.field(m.to);
  io.field(m.has_ended);
  io.field(m.wants_answer);
  io.field(m.serial);
  io.field(m.seen);
  io.field(m.received);
  io.field(m.early);
  io.field(m.fragment);
  io.field(m.bytes);
}

// A tag must never get another meaning. The tags 3, 12 and 13 are retired.
void for_each_tagged(Is<Report> auto& m, const auto& visit) {
  visit(1, m.serving);
  visit(2, m.unix_ms);
  visit(4, m.is_disk_full);
  visit(5, m.digests);
  visit(6, m.data_bytes_max);
  visit(7, m.cache_reads);
  visit(8, m.waiters);
  visit(9, m.snapshot_place);
  visit(10, m.cluster_ms);
  visit(11, m.shard);
  visit(14, m.can_serve);
  visit(20, m.moves);
  visit(24, m.is_reserve_used_up);
  visit(25, m.are_files_lost);
  visit(26, m.peers_down);
  visit(27, m.halted_at);
  visit(28, m.health);
  visit(41, m.count);
  visit(42, m.is_suspect);
  visit(50, m.batch_round);
  visit(51, m.batches_sent);
  visit(52, m.doubts_since);
  visit(53, m.opponents);
  visit(54, m.state);
  visit(55, m.abstains);
}
void fields(FieldWriter& io, const Report& m) {
  for_each_tagged(m, [&](std::uint16_t tag, const auto& value) { io.tagged(tag, value); });
}
void fields(FieldReader& io, Report& m) {
  while (!io.at_end()) {
    io.tagged([&](std::uint16_t found, FieldReader& in) {
      for_each_tagged(m, [&](std::uint16_t tag, auto& value) {
        if (tag == found) in.field(value);
      });
    });
  }
}

// A node becomes a suspect only under feature::kDiskCounts, so all members know its messages.
Type type_of(const raft::Message& message) {
  const auto* vote = std::get_if<raft::VoteResponse>(&message);
  if (vote != nullptr && vote->is_suspect) return Type::kSuspectVoteResponse;
  if (std::holds_alternative<raft::SuspicionRequest>(message)) return Type::kSuspicionRequest;
  if (std::holds_alternative<raft::SuspicionResponse>(message)) return Type::kSuspicionResponse;
  return static_cast<Type>(message.index() + 1);
}
static_assert(std::same_as<std::variant_alternative_t<0, raft::Message>, raft::VoteRequest>);
static_assert(std::same_as<std::variant_alternative_t<9, raft::Message>, raft::Removed>);

template <class M>
std::expected<PeerMessage, FrameError> get(Reader& in, std::string payloads, M message = {}) {
  FieldReader io(in, std::move(payloads));
  fields(io, message);
  if (io.damaged()) return std::unexpected(FrameError::kDamaged);
  if (!io.finished()) return std::unexpected(FrameError::kMalformed);
  return PeerMessage(std::move(message));
}

}  // namespace

void put_fields(const PeerMessage& message, Writer& out, std::vector<Payload>& payloads) {
  FieldWriter io(out, payloads);
  const auto put = [&](Type type, const auto& m) {
    out.put(static_cast<std::uint8_t>(type));
    fields(io, m);
  };
  std::visit(Overload{
                 [&](const raft::Message& any) {
                   std::visit([&](const auto& m) { put(type_of(any), m); }, any);
                 },
                 [&](const Forward& forward) { put(Type::kForward, forward); },
                 [&](const SnapshotChunk& chunk) { put(Type::kSnapshotChunk, chunk); },
                 [&](const SnapshotAck& ack) { put(Type::kSnapshotAck, ack); },
                 [&](const ColdFileRequest& m) { put(Type::kColdFileRequest, m); },
                 [&](const ColdFileChunk& m) { put(Type::kColdFileChunk, m); },
                 [&](const ValueRequest& m) { put(Type::kValueRequest, m); },
                 [&](const ValueCopy& m) { put(Type::kValueCopy, m); },
                 [&](const Alive& alive) { put(Type::kAlive, alive); },
                 [&](const LeaseRequest& request) { put(Type::kLeaseRequest, request); },
                 [&](const LeaseGrant& grant) { put(Type::kLeaseGrant, grant); },
                 [&](const Report& report) { put(Type::kReport, report); },
                 [&](const ChannelFrame& frame) { put(Type::kChannelFrame, frame); },
             },
             message);
}

std::expected<PeerMessage, FrameError> get_message(std::string_view bytes, std::string payloads) {
  Reader in(bytes);
  const auto type = static_cast<Type>(in.u8());
  switch (type) {
    case Type::kVoteRequest:
      return get<raft::VoteRequest>(in, std::move(payloads));
    case Type::kVoteResponse:
      return get<raft::VoteResponse>(in, std::move(payloads));
    case Type::kAppendRequest:
      return get<raft::AppendRequest>(in, std::move(payloads));
    case Type::kAppendResponse:
      return get<raft::AppendResponse>(in, std::move(payloads));
    case Type::kHeartbeat:
      return get<raft::Heartbeat>(in, std::move(payloads));
    case Type::kHeartbeatResponse:
      return get<raft::HeartbeatResponse>(in, std::move(payloads));
    case Type::kReadIndexRequest:
      return get<raft::ReadIndexRequest>(in, std::move(payloads));
    case Type::kReadIndexResponse:
      return get<raft::ReadIndexResponse>(in, std::move(payloads));
    case Type::kTimeoutNow:
      return get<raft::TimeoutNow>(in, std::move(payloads));
    case Type::kRemoved:
      return get<raft::Removed>(in, std::move(payloads));
    case Type::kSuspectVoteResponse:
      return get(in, std::move(payloads), raft::VoteResponse{.is_suspect = true});
    case Type::kSuspicionRequest:
      return get<raft::SuspicionRequest>(in, std::move(payloads));
    case Type::kSuspicionResponse:
      return get<raft::SuspicionResponse>(in, std::move(payloads));
    case Type::kForward:
      return get<Forward>(in, std::move(payloads));
    case Type::kSnapshotChunk:
      return get<SnapshotChunk>(in, std::move(payloads));
    case Type::kSnapshotAck:
      return get<SnapshotAck>(in, std::move(payloads));
    case Type::kColdFileRequest:
      return get<ColdFileRequest>(in, std::move(payloads));
    case Type::kColdFileChunk:
      return get<ColdFileChunk>(in, std::move(payloads));
    case Type::kValueRequest:
      return get<ValueRequest>(in, std::move(payloads));
    case Type::kValueCopy:
      return get<ValueCopy>(in, std::move(payloads));
    case Type::kAlive:
      return get<Alive>(in, std::move(payloads));
    case Type::kLeaseRequest:
      return get<LeaseRequest>(in, std::move(payloads));
    case Type::kLeaseGrant:
      return get<LeaseGrant>(in, std::move(payloads));
    case Type::kReport:
      return get<Report>(in, std::move(payloads));
    case Type::kChannelFrame:
      return get<ChannelFrame>(in, std::move(payloads));
  }
  // A node of 0.7.0 sends its report in parts with these types while it replays the start of a log.
  // Whole reports follow, so the parts are ignored.
  if (type > Type::kSnapshotAck && type < Type::kReport) return Report();
  return std::unexpected(FrameError::kMalformed);
}

}  // namespace holdfast::wire

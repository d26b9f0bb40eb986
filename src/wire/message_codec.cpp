#include "wire/message_codec.hpp"

#include <array>
#include <concepts>

#include "base/checksum.hpp"
#include "base/overload.hpp"
#include "wire/fields.hpp"

namespace holdfast::wire {

namespace {

// The number that stands for a type of message on the wire, and a function that lists its fields.
template <class M, class Fields>
struct Layout {
  using Message = M;
  std::uint8_t type;
  Fields fields;
};

template <class M, class Fields>
constexpr Layout<M, Fields> layout(std::uint8_t type, Fields fields) {
  return {type, fields};
}

// A number must never get another meaning. Forward and Report have overloads of put() and get().
// clang-format off
constexpr std::tuple kLayouts{
    layout<raft::VoteRequest>(1, [](auto& m) {
      return std::tie(m.term, m.last_index, m.last_term, m.pre, m.forced);
    }),
    layout<raft::VoteResponse>(2, [](auto& m) { return std::tie(m.term, m.pre, m.granted); }),
    layout<raft::AppendRequest>(3, [](auto& m) {
      return std::tie(m.term, m.prev_index, m.prev_term, m.commit, m.entries);
    }),
    layout<raft::AppendResponse>(4, [](auto& m) {
      return std::tie(m.term, m.accepted, m.match, m.rejected, m.last, m.runs);
    }),
    layout<raft::Heartbeat>(5, [](auto& m) { return std::tie(m.term, m.commit, m.round); }),
    layout<raft::HeartbeatResponse>(6, [](auto& m) {
      return std::tie(m.term, m.round, m.received, m.promise);
    }),
    layout<raft::ReadIndexRequest>(7, [](auto& m) { return std::tie(m.term, m.read_id); }),
    layout<raft::ReadIndexResponse>(8, [](auto& m) {
      return std::tie(m.term, m.read_id, m.granted, m.index, m.time_ms);
    }),
    layout<raft::TimeoutNow>(9, [](auto& m) { return std::tie(m.term); }),
    layout<raft::Removed>(10, [](auto& m) { return std::tie(m.term); }),
    layout<Forward>(11, [](auto& m) { return std::tie(m); }),
    layout<SnapshotChunk>(12, [](auto& m) {
      return std::tie(m.term, m.last.index, m.last.term, m.number, m.total, m.offset, m.bytes);
    }),
    layout<SnapshotAck>(13, [](auto& m) { return std::tie(m.term, m.number, m.received); }),
    layout<Alive>(17, [](auto& m) { return std::tie(m.term, m.leads); }),
    layout<Report>(23, [](auto& m) { return std::tie(m); }),
    layout<ChannelFrame>(24, [](auto& m) {
      return std::tie(m.from, m.to, m.has_ended, m.wants_answer, m.serial, m.seen, m.received,
                      m.early, m.fragment, m.bytes);
    }),
    layout<LeaseRequest>(25, [](auto& m) {
      return std::tie(m.term, m.process, m.received, m.asked_at, m.returned_at, m.round_trip);
    }),
    layout<LeaseGrant>(26, [](auto& m) {
      return std::tie(m.term, m.process, m.asked_at, m.lasts, m.index, m.cluster_ms);
    }),
    layout<ColdFileRequest>(27, [](auto& m) { return std::tie(m.file, m.offset, m.size); }),
    layout<ColdFileChunk>(28, [](auto& m) { return std::tie(m.file, m.offset, m.bytes); }),
    layout<ValueRequest>(29, [](auto& m) {
      return std::tie(m.key, m.digest, m.weight, m.count, m.type);
    }),
    layout<ValueCopy>(30, [](auto& m) { return std::tie(m.key, m.record); }),
    layout<raft::SuspicionRequest>(42, [](auto& m) { return std::tie(m.term, m.number); }),
    layout<raft::SuspicionResponse>(43, [](auto& m) {
      return std::tie(m.term, m.number, m.clearing);
    }),
    layout<PartRequest>(44, [](auto& m) {
      auto& [key, digest, weight, count, type] = m.cells;
      return std::tie(key, digest, weight, count, type, m.before, m.after);
    }),
    layout<PartCopy>(45, [](auto& m) { return std::tie(m.cells.key, m.cells.record, m.digest); }),
};
// clang-format on

// This number stands for a raft::VoteResponse with `is_suspect`. A node becomes a suspect only
// under feature::kDiskCounts, so all members know its messages.
constexpr std::uint8_t kSuspectVoteResponse = 41;

template <class M, std::size_t Row = 0>
constexpr auto layout_of() {
  if constexpr (std::same_as<M, typename std::tuple_element_t<Row, decltype(kLayouts)>::Message>) {
    return std::get<Row>(kLayouts);
  } else {
    return layout_of<M, Row + 1>();
  }
}

// A tag must never get another meaning. The tags 3, 12 and 13 are retired.
void for_each_tagged(auto& m, const auto& visit) {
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
  visit(56, m.disk_room_bytes);
  visit(57, m.cold_pressure);
  visit(58, m.memory_room_bytes);
}
// In a frame, the fields have only the length and the checksum of each Payload. Its bytes follow
// them; see Frame.
class FrameFieldWriter : public FieldWriter {
 public:
  FrameFieldWriter(Writer out, std::vector<Payload>& payloads)
      : FieldWriter(out), payloads_(payloads) {}

  using FieldWriter::put;
  void put(const raft::TermRun& run) { put(std::tie(run.term, run.first)); }
  void put(const raft::Entry& entry) { put(std::tie(entry.term, entry.kind, entry.payload)); }
  void put(const Payload& payload) {
    put(static_cast<std::uint32_t>(payload.size()));
    put(checksum(payload.view()));
    payloads_.push_back(payload);
  }
  void put(const Forward& m) {
    put(std::tie(m.term, m.batch));
    if (m.serial != 0) put(std::tie(m.round, m.serial));
  }
  void put(const Report& m) {
    for_each_tagged(m, [this]<class T>(std::uint16_t tag, const T& value) {
      if (value != T()) this->put_tagged(tag, value);
    });
  }

 private:
  // Before the value come `tag` and two lengths: how many bytes the value adds to the payloads, and
  // how many to the fields. With these lengths, a reader can skip a field whose tag it does not
  // know.
  void put_tagged(std::uint16_t tag, const auto& value) {
    Writer& out = writer();
    out.put(tag);
    const std::size_t lengths_at = out.size();
    const std::size_t first_payload = payloads_.size();
    out.put(std::uint64_t{0});
    if constexpr (requires { value.has_value(); }) {
      put(*value);
    } else {
      put(value);
    }
    std::size_t payload_bytes = 0;
    for (std::size_t i = first_payload; i < payloads_.size(); ++i)
      payload_bytes += payloads_[i].size();
    out.patch(lengths_at, static_cast<std::uint32_t>(payload_bytes));
    out.patch(lengths_at + 4, static_cast<std::uint32_t>(out.size() - lengths_at - 8));
  }

  std::vector<Payload>& payloads_;
};

class FrameFieldReader : public FieldReader {
 public:
  FrameFieldReader(Reader& in, std::string payloads)
      : FieldReader(in), all_(std::move(payloads)), payloads_(all_.view()) {}

  using FieldReader::get;
  void get(Duration& time) {
    FieldReader::get(time);
    if (time < Duration()) reader().fail();
  }
  void get(raft::TermRun& run) { get(std::tie(run.term, run.first)); }
  void get(raft::Entry& entry) {
    get(entry.term);
    const auto kind = raft::entry_kind(reader().u8());
    if (!kind) return reader().fail();
    entry.kind = *kind;
    get(entry.payload);
  }
  void get(Payload& payload) {
    const std::uint32_t size = reader().u32();
    const std::uint64_t sum = reader().u64();
    if (!reader().ok() || size > payloads_.size()) return reader().fail();
    const auto bytes = payloads_.substr(0, size);
    payloads_.remove_prefix(size);
    if (checksum(bytes) != sum) {
      damaged_ = true;
      return;
    }
    // Sharing the frame's buffer avoids a copy, but keeps the whole buffer in memory. So a payload
    // that is smaller than 1/64 of the buffer is copied.
    constexpr std::size_t kSharedPartsMax = 64;
    payload =
        size * kSharedPartsMax >= all_.size() ? all_.part(bytes) : Payload(std::string(bytes));
  }
  void get(Forward& m) {
    get(std::tie(m.term, m.batch));
    if (reader().at_end()) return;
    get(std::tie(m.round, m.serial));
    if (m.serial == 0) m.round = 0;
  }
  void get(Report& m) {
    while (!reader().at_end()) get_tagged(m);
  }

  bool damaged() const { return damaged_; }
  bool finished() const { return reader().finished() && payloads_.empty(); }

 private:
  // Reads one field of a report. Skips an unknown tag, and the bytes at the end of a known field.
  void get_tagged(Report& m) {
    const std::uint16_t found = reader().u16();
    const std::uint32_t payload_bytes = reader().u32();
    Reader bytes(reader().bytes());
    if (!reader().ok() || payload_bytes > payloads_.size()) return reader().fail();
    FrameFieldReader in(bytes, std::string(payloads_.substr(0, payload_bytes)));
    payloads_.remove_prefix(payload_bytes);
    for_each_tagged(m, [&](std::uint16_t tag, auto& value) {
      if (tag != found) return;
      if constexpr (requires { value.has_value(); }) {
        in.get(value.emplace());
      } else {
        in.get(value);
      }
    });
    damaged_ |= in.damaged_;
    if (!bytes.ok()) reader().fail();
  }

  Payload all_;
  std::string_view payloads_;  // the part of all_ that was not read yet
  bool damaged_ = false;
};

template <class M>
std::expected<PeerMessage, FrameError> decode(std::uint8_t type, FrameFieldReader& in) {
  M message{};
  if constexpr (std::same_as<M, raft::VoteResponse>)
    message.is_suspect = type == kSuspectVoteResponse;
  in.get(layout_of<M>().fields(message));
  if (in.damaged()) return std::unexpected(FrameError::kDamaged);
  if (!in.finished()) return std::unexpected(FrameError::kMalformed);
  return PeerMessage(std::move(message));
}

// Has the function for each type's number, and null for the unknown numbers.
constexpr auto kDecoders = std::apply(
    []<class... Rows>(const Rows&... rows) {
      std::array<decltype(&decode<Alive>), UINT8_MAX + 1> decoders{};
      ((decoders[rows.type] = decode<typename Rows::Message>), ...);
      decoders[kSuspectVoteResponse] = decode<raft::VoteResponse>;
      return decoders;
    },
    kLayouts);

}  // namespace

void put_fields(const PeerMessage& message, Writer& out, std::vector<Payload>& payloads) {
  FrameFieldWriter fields(out, payloads);
  const auto put = [&]<class M>(const M& m) {
    std::uint8_t type = layout_of<M>().type;
    if constexpr (std::same_as<M, raft::VoteResponse>) {
      if (m.is_suspect) type = kSuspectVoteResponse;
    }
    out.put(type);
    fields.put(layout_of<M>().fields(m));
  };
  std::visit(Overload{[&](const raft::Message& any) { std::visit(put, any); }, put}, message);
}

std::expected<PeerMessage, FrameError> get_message(std::string_view bytes, std::string payloads) {
  Reader in(bytes);
  const std::uint8_t type = in.u8();
  FrameFieldReader fields(in, std::move(payloads));
  if (kDecoders[type] != nullptr) return kDecoders[type](type, fields);
  // A node of 0.7.0 sends its report in parts with these types while it replays the start of a log.
  // Whole reports follow, so the parts are ignored.
  if (type > layout_of<SnapshotAck>().type && type < layout_of<Report>().type) return Report();
  return std::unexpected(FrameError::kMalformed);
}

}  // namespace holdfast::wire

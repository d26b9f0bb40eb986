#include "wire/frame.hpp"

#include <gtest/gtest.h>
#include <malloc.h>

#include "base/checksum.hpp"
#include "base/codec.hpp"
#include "base/prng.hpp"

namespace holdfast::wire {
namespace {

constexpr std::size_t kLimit = 4 << 20;

Hello hello() {
  Hello hello;
  hello.from = NodeId(1);
  hello.to = NodeId(2);
  hello.cluster = 7;
  hello.directory = 8;
  hello.added_at = Index(9);
  hello.receiver_directory = 10;
  hello.membership_index = Index(11);
  hello.client_address = "h:1";
  hello.peer_address = "h:2";
  hello.rules = 5;
  hello.rules_in_force = 4;
  hello.first_nodes = "1 2 3";
  hello.backup = 12;
  hello.is_settled = true;
  hello.added_term = Term(6);
  hello.membership_term = Term(7);
  return hello;
}

std::vector<PeerMessage> one_of_each() {
  using namespace raft;
  const Entry entry{Term(3), EntryKind::kCommand, Payload("payload")};
  return {
      Message(VoteRequest{Term(1), Index(2), Term(3), true, false}),
      Message(VoteResponse{Term(1), false, true}),
      Message(AppendRequest{
          Term(4), Index(2), Term(3), Index(1), {entry, {Term(4), EntryKind::kNoop, {}}}}),
      Message(AppendResponse{Term(4), false, Index(), Index(9), Index(8), {{Term(3), Index(5)}}}),
      Message(Heartbeat{Term(4), Index(2), Round(9)}),
      Message(HeartbeatResponse{Term(4), Round(9), Index(3)}),
      Message(ReadIndexRequest{Term(4), 77}),
      Message(ReadIndexResponse{Term(4), 77, true, Index(5), 1'700'000'000'000}),
      Message(TimeoutNow{Term(4)}),
      Forward{Term(4), Payload("batch")},
      Forward{Term(4), Payload("dated batch"), 2, 7},
      Alive{Term(7), true},
      ChannelFrame{1, 2, true, false, 3, 4, 5, 6, 7, Payload("fragment")},
      Report{.serving = ServingState{Index(7), 2, true, false, true},
             .unix_ms = 1'700'000'000'000,
             .health = Payload("facts"),
             .is_disk_full = false,
             .digests = {{Index(4096), 99}, {Index(8192), 98}},
             .data_bytes_max = 0,
             .cache_reads = Payload("12345678"),
             .waiters = Waiters{true, Payload("places")}},
      Report{.is_disk_full = true},
      Report{.is_reserve_used_up = true, .are_files_lost = true, .peers_down = {NodeId(3)}},
      Report{.snapshot_place = 0, .cluster_ms = 7, .can_serve = false},
      ColdFileRequest{1, 2, 3},
      ColdFileChunk{1, 2, Payload("records")},
      ValueRequest{Payload("key"), 1, 2, 3, 4},
      ValueCopy{Payload("key"), Payload("record")},
      PartRequest{{Payload("key"), 1, 2, 3, 4}, 5, 6},
      PartCopy{{Payload("key"), Payload("record")}, 7},
      Report{.halted_at = 9},
  };
}

FrameReader reader_after_hello() {
  FrameReader reader(kLimit);
  reader.feed(encode(hello()));
  EXPECT_EQ(std::get<Hello>(**reader.next()), hello());
  return reader;
}

// The messages that a reader returned, and the error after them, if any.
struct Outcome {
  std::vector<PeerMessage> messages;
  std::optional<FrameError> error;
};

Outcome read_all(FrameReader& reader) {
  Outcome outcome;
  while (true) {
    auto item = reader.next();
    if (!item) {
      outcome.error = item.error();
      return outcome;
    }
    if (!*item) return outcome;
    outcome.messages.push_back(std::get<PeerMessage>(std::move(**item)));
  }
}

TEST(Frame, EveryMessage_ReadsAsItWasWritten) {
  for (const PeerMessage& message : one_of_each()) {
    FrameReader reader = reader_after_hello();
    reader.feed(encode(message).flatten());
    const Outcome outcome = read_all(reader);
    ASSERT_FALSE(outcome.error) << to_string(*outcome.error);
    EXPECT_EQ(outcome.messages, std::vector{message});
  }
}

TEST(Frame, FedByteByByte_ReadsTheSame) {
  FrameReader reader(kLimit);
  std::string bytes = encode(hello());
  for (const PeerMessage& message : one_of_each()) bytes += encode(message).flatten();
  std::vector<PeerMessage> read;
  for (const char byte : bytes) {
    reader.feed(std::string_view(&byte, 1));
    const auto item = reader.next();
    ASSERT_TRUE(item);
    if (*item && std::holds_alternative<PeerMessage>(**item)) {
      read.push_back(std::get<PeerMessage>(**item));
    }
  }
  EXPECT_EQ(read, one_of_each());
}

TEST(Frame, CutAtAnyByte_WaitsForMore) {
  for (const PeerMessage& message : one_of_each()) {
    const std::string bytes = encode(message).flatten();
    for (std::size_t cut = 0; cut < bytes.size(); ++cut) {
      FrameReader reader = reader_after_hello();
      reader.feed(std::string_view(bytes).substr(0, cut));
      const auto item = reader.next();
      ASSERT_TRUE(item);
      EXPECT_FALSE(*item) << cut;
    }
  }
}

// The reader must not wait for more bytes because of a damaged length: it would lose all following
// frames. (Found by the simulator: with seed 13, a node received nothing from another one for six
// seconds.)
TEST(Frame, AnyFlippedBit_IsRefusedAtOnce) {
  for (const PeerMessage& message : one_of_each()) {
    const std::string bytes = encode(message).flatten();
    for (std::size_t bit = 0; bit < bytes.size() * 8; ++bit) {
      std::string damaged = bytes;
      damaged[bit / 8] = static_cast<char>(damaged[bit / 8] ^ (1 << (bit % 8)));
      FrameReader reader = reader_after_hello();
      reader.feed(damaged);
      const Outcome outcome = read_all(reader);
      EXPECT_TRUE(outcome.messages.empty()) << bit;
      EXPECT_TRUE(outcome.error) << bit;
    }
  }
}

TEST(Frame, AnyFlippedBitOfAHello_IsRefusedOrWaits) {
  const std::string bytes = encode(hello());
  for (std::size_t bit = 0; bit < bytes.size() * 8; ++bit) {
    std::string damaged = bytes;
    damaged[bit / 8] = static_cast<char>(damaged[bit / 8] ^ (1 << (bit % 8)));
    FrameReader reader(kLimit);
    reader.feed(damaged);
    const auto item = reader.next();
    EXPECT_TRUE(!item || !*item) << bit;
  }
}

TEST(Frame, RightChecksumWrongContent_IsMalformed) {
  for (const PeerMessage& message : one_of_each()) {
    std::string shortened = encode(message).head;
    shortened.pop_back();
    const auto fields = std::string_view(shortened).substr(20);
    std::uint32_t payload_bytes = 0;
    std::memcpy(&payload_bytes, shortened.data() + 4, 4);
    const auto sum = checksum(fields, (std::uint64_t{payload_bytes} << 32) ^ fields.size());
    Writer writer(shortened);
    writer.patch(0, static_cast<std::uint32_t>(fields.size()));
    writer.patch(8, static_cast<std::uint32_t>(checksum(std::string_view(shortened).substr(0, 8))));
    writer.patch(12, sum);
    shortened += std::string(payload_bytes, 'x');
    FrameReader reader = reader_after_hello();
    reader.feed(shortened);
    EXPECT_TRUE(read_all(reader).error);
  }
}

// Versions of Holdfast that differ in this can still work together.
TEST(Frame, HelloWithFurtherFields_IsUnderstood) {
  std::string bytes = encode(hello()) + "further fields";
  const std::string_view content = std::string_view(bytes).substr(8 + 2 + 4 + 8);
  const std::uint64_t sum = checksum(content, kVersion);
  Writer writer(bytes);
  writer.patch(8 + 2, static_cast<std::uint32_t>(content.size()));
  writer.patch(8 + 2 + 4, sum);
  FrameReader reader(kLimit);
  reader.feed(bytes);
  EXPECT_EQ(std::get<Hello>(**reader.next()), hello());
}

// The node can then tell its operator why it refuses that peer.
TEST(Frame, HelloOfTheSecondRelease_IsUnderstood) {
  constexpr std::size_t kHead = 8 + 2 + 4 + 8;
  constexpr std::size_t kLaterFields = 2 * 8 + 4 * 4 + 1 + 4 * 8;
  const Hello old{.from = NodeId(2),
                  .to = NodeId(1),
                  .added_at = {},
                  .membership_index = {},
                  .client_address = "a:1",
                  .peer_address = "a:2",
                  .rules = 4,
                  .first_nodes = {},
                  .added_term = {},
                  .membership_term = {}};
  std::string bytes = encode(old);
  bytes.resize(bytes.size() - kLaterFields);
  const std::uint64_t sum = checksum(std::string_view(bytes).substr(kHead), kVersion);
  Writer writer(bytes);
  writer.patch(8 + 2, static_cast<std::uint32_t>(bytes.size() - kHead));
  writer.patch(8 + 2 + 4, sum);
  FrameReader reader(kLimit);
  reader.feed(bytes);
  EXPECT_EQ(std::get<Hello>(**reader.next()), old);
}

TEST(Frame, OtherProtocolOrVersion_HasItsOwnError) {
  const auto error_of = [](std::string bytes) {
    FrameReader reader(kLimit);
    reader.feed(bytes);
    const auto item = reader.next();
    return item ? std::optional<FrameError>() : item.error();
  };
  EXPECT_EQ(error_of("GET / HTTP/1.1\r\n"), FrameError::kNotAPeer);
  EXPECT_EQ(error_of("*1\r\n$4\r\nPING\r\n"), FrameError::kNotAPeer);
  Hello other = hello();
  other.version = kVersion + 1;
  EXPECT_EQ(error_of(encode(other)), FrameError::kOtherVersion);
  EXPECT_EQ(error_of("HOLD"), std::nullopt);
}

PeerMessage append_of(const std::vector<std::string>& payloads) {
  raft::AppendRequest request{.term = Term(4), .entries = {}};
  for (const std::string& payload : payloads) {
    request.entries.push_back({Term(4), raft::EntryKind::kCommand, Payload(payload)});
  }
  return raft::Message(request);
}

// kRead uses read_payloads() wherever it is allowed, as the server does. kFed uses feed() only.
enum class Way { kRead, kFed };
std::vector<PeerMessage> read_in_steps(std::string_view bytes, std::size_t step, Way way) {
  FrameReader reader = reader_after_hello();
  Outcome outcome;
  while (!bytes.empty()) {
    const auto take = [&](std::size_t size) {
      const auto taken = bytes.substr(0, std::min(step, size));
      bytes.remove_prefix(taken.size());
      return taken;
    };
    const auto read = [&](std::span<char> buffer) {
      return take(buffer.size()).copy(buffer.data(), step);
    };
    const bool is_read = way == Way::kRead && reader.awaits_payloads();
    is_read ? reader.read_payloads(read) : reader.feed(take(step));
    Outcome next = read_all(reader);
    EXPECT_FALSE(next.error);
    std::ranges::move(next.messages, std::back_inserter(outcome.messages));
  }
  return outcome.messages;
}

TEST(Frame, LongPayloads_InChunksOfAnySize_ReadTheSame) {
  const std::string is_long(300'000, 'a');
  const std::vector messages{append_of({is_long}), append_of({"short"}),
                             append_of({is_long, "", is_long, "short"}), append_of({is_long})};
  std::string bytes;
  for (const PeerMessage& message : messages) bytes += encode(message).flatten();
  for (const std::size_t step : {1000uz, 77'777uz, 299'999uz, 2'000'000uz}) {
    EXPECT_EQ(read_in_steps(bytes, step, Way::kRead), messages) << step;
    EXPECT_EQ(read_in_steps(bytes, step, Way::kFed), messages) << step;
  }
}

TEST(Frame, LongPayload_IsNotCopiedAfterItWasRead) {
  const std::string bytes = encode(append_of({std::string(300'000, 'a')})).flatten();
  FrameReader reader = reader_after_hello();
  reader.feed(std::string_view(bytes).substr(0, 100));
  EXPECT_TRUE(read_all(reader).messages.empty());
  const char* address = nullptr;
  reader.read_payloads([&](std::span<char> buffer) {
    address = buffer.data();
    return std::string_view(bytes).substr(100).copy(buffer.data(), buffer.size());
  });
  const Outcome outcome = read_all(reader);
  ASSERT_EQ(outcome.messages.size(), 1u);
  const auto& message = std::get<raft::Message>(outcome.messages[0]);
  const auto& entries = std::get<raft::AppendRequest>(message).entries;
  EXPECT_EQ(entries.at(0).payload.view().data() + (100 - (bytes.size() - 300'000)), address);
}

// A string that grows by itself doubles its capacity, and the log would keep the unused memory.
TEST(Frame, LongPayload_TakesNoMoreMemoryThanItNeeds) {
  for (const std::size_t size : {300'000uz, 1'100'000uz, 2'200'000uz, 3'500'000uz}) {
    const std::string bytes = encode(append_of({std::string(size, 'a')})).flatten();
    for (const Way way : {Way::kRead, Way::kFed}) {
      const auto messages = read_in_steps(bytes, 100'000, way);
      ASSERT_EQ(messages.size(), 1u);
      const auto& message = std::get<raft::Message>(messages[0]);
      const Payload& payload = std::get<raft::AppendRequest>(message).entries.at(0).payload;
      constexpr std::size_t kPage = 4096;
      // The bytes of a string stand at the beginning of its allocation.
      EXPECT_LE(::malloc_usable_size(const_cast<char*>(payload.view().data())), size + 2 * kPage)
          << size << (way == Way::kFed ? " fed" : " read");
    }
  }
}

TEST(Frame, AnyFlippedBitOfALongPayload_IsRefused) {
  const std::string bytes = encode(append_of({std::string(100'000, 'a')})).flatten();
  for (std::size_t at = bytes.size() - 100'000; at < bytes.size(); at += 9973) {
    std::string damaged = bytes;
    damaged[at] = static_cast<char>(damaged[at] ^ 4);
    FrameReader reader = reader_after_hello();
    reader.feed(std::string_view(damaged).substr(0, 500));
    EXPECT_FALSE(read_all(reader).error);
    reader.feed(std::string_view(damaged).substr(500));
    EXPECT_EQ(read_all(reader).error, FrameError::kDamaged) << at;
    EXPECT_EQ(read_all(reader).error.has_value(), true) << "it is final";
  }
}

TEST(Frame, LongPayloadThatIsOnlyAnnounced_GetsLittleMemory) {
  std::string head = encode(append_of({std::string(100'000, 'a')})).head;
  const auto fields = std::string_view(head).substr(20);
  constexpr std::uint32_t kAnnounced = 1 << 30;
  const auto sum = checksum(fields, (std::uint64_t{kAnnounced} << 32) ^ fields.size());
  Writer writer(head);
  writer.patch(4, kAnnounced);
  writer.patch(8, static_cast<std::uint32_t>(checksum(std::string_view(head).substr(0, 8))));
  writer.patch(12, sum);
  FrameReader reader(2UZ << 30);
  reader.feed(encode(hello()) + head);
  ASSERT_TRUE(reader.next());
  EXPECT_TRUE(read_all(reader).messages.empty());
  ASSERT_TRUE(reader.awaits_payloads());
  reader.read_payloads([](std::span<char> buffer) {
    EXPECT_GT(buffer.size(), 0u);
    EXPECT_LE(buffer.size(), 1u << 20);
    return 0;
  });
}

TEST(Frame, LengthOverTheLimit_IsRefusedBeforeTheBytesArrive) {
  FrameReader reader = reader_after_hello();
  std::string head(8, '\xff');
  Writer(head).put(static_cast<std::uint32_t>(checksum(head)));
  reader.feed(head + std::string(8, '\0'));
  EXPECT_EQ(read_all(reader).error, FrameError::kTooLong);
}

TEST(Frame, RandomBytes_NeverCrash) {
  Prng prng(1);
  for (int i = 0; i < 20'000; ++i) {
    std::string bytes(prng.below(200), '\0');
    for (char& byte : bytes) byte = static_cast<char>(prng.below(prng.below(2) ? 256 : 4));
    FrameReader reader = reader_after_hello();
    reader.feed(bytes);
    EXPECT_TRUE(read_all(reader).messages.empty());
  }
}

}  // namespace
}  // namespace holdfast::wire

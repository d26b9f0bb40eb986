// Damage to every byte and bit of a snapshot, and crashes at every operation.
#include <gtest/gtest.h>

#include <functional>

#include "base/prng.hpp"
#include "storage/snapshot_fixture.hpp"

namespace holdfast::storage {
namespace {

using Indexes = std::vector<std::uint64_t>;
using Unsynced = sim::VirtualDisk::Unsynced;

class SnapshotDamage : public testing::Test {
 protected:
  void SetUp() override {
    make_folder(disk_);
    auto store = open_store(disk_);
    ASSERT_TRUE(store);
    const auto made = make(*store, 100);
    ASSERT_TRUE(made);
    path_ = made->path;
    bytes_ = disk_.contents(path_);
    find_blocks();
  }

  // Finds the offsets of the header, of each block and of the footer.
  void find_blocks() {
    const auto header = decode_snapshot_header(bytes_);
    ASSERT_TRUE(header);
    offsets_ = {0};
    for (auto at = header->bytes; at < bytes_.size();) {
      offsets_.push_back(at);
      const auto head =
          decode_block_head(std::string_view(bytes_).substr(at, kBlockHeadBytes), header->seed, at);
      ASSERT_TRUE(head);
      at += kBlockHeadBytes + head->stored_bytes;
    }
    ASSERT_EQ(offsets_.size(), 5u) << "header, three blocks, footer";
  }
  std::uint64_t block_offset_of(std::uint64_t byte) const {
    return *std::prev(std::ranges::upper_bound(offsets_, byte));
  }
  void expect_refused(std::uint64_t offset, const std::string& what) {
    const auto chunks = load(disk_, path_);
    ASSERT_FALSE(chunks) << what;
    const std::string place = path_ + " at offset " + std::to_string(offset) + ": ";
    EXPECT_TRUE(chunks.error().message.starts_with(place)) << what << chunks.error().message;
  }

  sim::VirtualDisk disk_;
  std::string path_;
  std::string bytes_;
  std::vector<std::uint64_t> offsets_;
};

TEST_F(SnapshotDamage, EveryFlippedBit_IsRefusedWithItsOffset) {
  for (std::uint64_t bit = 0; bit < 8 * bytes_.size(); ++bit) {
    disk_.flip_bit(path_, bit);
    expect_refused(block_offset_of(bit / 8), "bit " + std::to_string(bit));
    disk_.flip_bit(path_, bit);
  }
  EXPECT_TRUE(load(disk_, path_));
}

TEST_F(SnapshotDamage, EveryCut_IsRefusedWithItsOffset) {
  for (std::size_t size = 0; size < bytes_.size(); ++size) {
    disk_.set_contents(path_, bytes_.substr(0, size));
    expect_refused(block_offset_of(size), "cut at " + std::to_string(size));
  }
}

TEST_F(SnapshotDamage, ZerosFromEveryByteOn_AreRefused) {
  for (std::size_t cut = 0; cut < bytes_.find_last_not_of('\0'); ++cut) {
    auto bytes = bytes_;
    std::fill(bytes.begin() + static_cast<std::ptrdiff_t>(cut), bytes.end(), '\0');
    disk_.set_contents(path_, bytes);
    EXPECT_FALSE(load(disk_, path_)) << cut;
  }
}

TEST_F(SnapshotDamage, BytesAfterTheFooter_AreRefused) {
  disk_.set_contents(path_, bytes_ + '\0');
  expect_refused(bytes_.size(), "one more byte");
  disk_.set_contents(path_, bytes_ + bytes_);
  expect_refused(bytes_.size(), "twice");
}

TEST_F(SnapshotDamage, BlocksRemovedRepeatedOrSwapped_AreRefused) {
  const auto part = [&](std::size_t i) {
    return bytes_.substr(
        offsets_[i], i + 1 < offsets_.size() ? offsets_[i + 1] - offsets_[i] : std::string::npos);
  };
  const std::vector<std::vector<std::size_t>> orders = {
      {0, 4}, {0, 1, 2, 4}, {0, 2, 3, 4}, {0, 1, 1, 2, 3, 4}, {0, 2, 1, 3, 4}, {0, 1, 2, 3}};
  for (const auto& order : orders) {
    std::string bytes;
    for (const auto i : order) bytes += part(i);
    disk_.set_contents(path_, bytes);
    EXPECT_FALSE(load(disk_, path_));
  }
}

// Two snapshots differ only in their numbers. A block of one is invalid in the other.
TEST_F(SnapshotDamage, BlockOfAnotherFile_IsRefused) {
  auto store = open_store(disk_);
  const auto other = make(*store, 100, 1001);
  ASSERT_TRUE(other);
  const auto theirs = disk_.contents(other->path);
  ASSERT_EQ(theirs.size(), bytes_.size());
  for (std::size_t i = 0; i + 1 < offsets_.size(); ++i) {
    const auto size = offsets_[i + 1] - offsets_[i];
    auto mixed = bytes_;
    mixed.replace(offsets_[i], size, theirs.substr(offsets_[i], size));
    disk_.set_contents(path_, mixed);
    // With the header of the other file, the first block is the one that does not match.
    expect_refused(offsets_[std::max<std::size_t>(i, 1)], "block " + std::to_string(i));
  }
}

// Two blocks with the same header, offset and size, but different contents. Only the footer shows
// which of them belongs to the file.
TEST_F(SnapshotDamage, BlockOfAnotherAttempt_IsRefusedByTheFooter) {
  const auto file = [](const std::string& chunk) {
    SnapshotEncoder encoder({1000, meta_at(100)});
    std::string bytes = encoder.header() + encoder.block(chunk);
    return std::pair(bytes, encoder.footer());
  };
  const auto [first, first_footer] = file("hello");
  const auto [second, second_footer] = file("world");
  disk_.set_contents(path_, first + first_footer);
  EXPECT_EQ(*load(disk_, path_), (Chunks{"hello"}));
  ASSERT_EQ(first.size(), second.size());
  disk_.set_contents(path_, second + first_footer);
  expect_refused(first.size(), "footer");
}

TEST(SnapshotTerms, Header_HasThemOnlyIfTheyRise) {
  SnapshotHeader header{1, {{Index(9), Term(4)}, {}, {{Term(1), Index(1)}, {Term(4), Index(6)}}}};
  EXPECT_EQ(decode_snapshot_header(SnapshotEncoder(header).header()).value().header, header);
  std::ranges::reverse(header.meta.terms);
  EXPECT_FALSE(decode_snapshot_header(SnapshotEncoder(header).header()));
}

TEST_F(SnapshotDamage, OtherVersion_IsRefusedByName) {
  auto bytes = bytes_;
  bytes[8] = 9;
  disk_.set_contents(path_, bytes);
  EXPECT_NE(load(disk_, path_).error().message.find("format version 9"), std::string::npos);
}

TEST_F(SnapshotDamage, DamageThatWasReceived_IsRefusedAndLeavesNothing) {
  auto from = open_store(disk_);
  const auto sent = *from->newest();
  for (std::uint64_t byte = 0; byte < bytes_.size(); byte += 5) {
    auto damaged = bytes_;
    damaged[byte] ^= 4;
    sim::VirtualDisk disk;
    make_folder(disk);
    auto to = open_store(disk);
    ASSERT_TRUE(to->begin_receive(sent.id));
    ASSERT_TRUE(to->receive(0, damaged));
    EXPECT_FALSE(finish_receive(*to)) << byte;
    EXPECT_FALSE(to->newest());
    EXPECT_TRUE(files(disk).empty());
    EXPECT_TRUE(transfer(*from, sent.id, *to)) << "the next attempt must succeed";
  }
}

TEST_F(SnapshotDamage, EveryFlippedBitOfAHeader_IsRefusedAtTheStart) {
  for (std::uint64_t bit = 0; bit < 8 * offsets_[1]; ++bit) {
    disk_.flip_bit(path_, bit);
    const auto store = open_store(disk_);
    ASSERT_FALSE(store) << bit;
    EXPECT_TRUE(store.error().message.starts_with(path_)) << store.error().message;
    disk_.flip_bit(path_, bit);
  }
  EXPECT_TRUE(open_store(disk_));
}

// --- crashes

// Operations on a store that has the snapshots 100 and 200. They make snapshot 300 durable, which
// removes 100, and return true if they succeeded.
using Scenario = std::function<bool(SnapshotStore&)>;

struct SnapshotCrashPoint {
  std::uint64_t at;                  // the first operation that does not happen
  std::optional<Unsynced> unsynced;  // unsynced data that stays; nothing: a kill, no power loss
  std::uint64_t seed;
};

void make_two(sim::VirtualDisk& disk) {
  make_folder(disk);
  auto store = open_store(disk);
  ASSERT_TRUE(store);
  ASSERT_TRUE(make(*store, 100));
  ASSERT_TRUE(make(*store, 200));
}

void apply_crash(sim::VirtualDisk& disk, const SnapshotCrashPoint& crash) {
  Prng prng(crash.seed);
  if (crash.unsynced) {
    disk.power_on(*crash.unsynced, prng);
  } else {
    disk.kill_process();
  }
}

// Returns true if the scenario was completed before the crash.
bool crash_in(const Scenario& scenario, const SnapshotCrashPoint& crash) {
  sim::VirtualDisk disk;
  make_two(disk);
  bool durable = false;
  bool completed = false;
  {
    auto store = open_store(disk);
    disk.power_off_at(crash.at);
    const auto before = disk.operations();
    durable = scenario(*store);
    completed = disk.operations() - before < crash.at;
  }
  apply_crash(disk, crash);
  for (int start = 0; start < 2; ++start) {
    const auto store = open_store(disk);
    if (!store) return ADD_FAILURE() << store.error().message, false;
    expect_sound(disk, *store);
    const auto found = indexes(*store);
    EXPECT_TRUE(found == (Indexes{100, 200}) || found == Indexes{200} ||
                found == (Indexes{200, 300}))
        << start;
    EXPECT_TRUE(!durable || found.back() == 300) << start;
    durable = found.back() == 300;  // a snapshot that a start has found must stay
    apply_crash(disk, {.at = 0, .unsynced = Unsynced::kLost, .seed = 1});
  }
  auto store = open_store(disk);
  EXPECT_TRUE(make(*store, 400)) << "the store must be usable";
  return completed;
}

void crash_everywhere(const Scenario& scenario) {
  std::vector<SnapshotCrashPoint> kinds = {
      {0, std::nullopt, 1}, {0, Unsynced::kLost, 1}, {0, Unsynced::kKept, 1}};
  for (std::uint64_t seed = 1; seed <= 10; ++seed) kinds.push_back({0, Unsynced::kRandom, seed});
  for (const SnapshotCrashPoint& kind : kinds) {
    for (std::uint64_t at = 1;; ++at) {
      SCOPED_TRACE("operation " + std::to_string(at));
      if (crash_in(scenario, {at, kind.unsynced, kind.seed})) break;
      if (testing::Test::HasFailure()) return;
    }
  }
}

TEST(SnapshotCrash, AtEachOperationOfMaking_OldOrNewIsFound) {
  crash_everywhere([](SnapshotStore& store) { return make(store, 300).has_value(); });
}

TEST(SnapshotCrash, AtEachOperationOfReceiving_OldOrNewIsFound) {
  sim::VirtualDisk senders;
  make_folder(senders);
  auto from = open_store(senders);
  ASSERT_TRUE(from);
  const auto sent = make(*from, 300);
  ASSERT_TRUE(sent);
  crash_everywhere(
      [&](SnapshotStore& store) { return transfer(*from, sent->id, store).has_value(); });
}

// One operation fails, and the process continues. The next attempt to make the snapshot succeeds.
TEST(SnapshotCrash, ErrorAtEachOperation_NextAttemptSucceeds) {
  for (const auto kind : {IoError::Kind::kIo, IoError::Kind::kNoSpace}) {
    for (std::uint64_t at = 1; at < 15; ++at) {
      SCOPED_TRACE("operation " + std::to_string(at));
      sim::VirtualDisk disk;
      make_two(disk);
      {
        auto store = open_store(disk);
        disk.fail_operation(at, kind);
        const bool first = make(*store, 300, 1).has_value();
        EXPECT_EQ(store->newest()->id.last.index, Index(first ? 300 : 200));
        disk.clear_faults();
        EXPECT_TRUE(first || make(*store, 300, 2));
      }
      apply_crash(disk, {.at = 0, .unsynced = Unsynced::kLost, .seed = 1});
      const auto store = open_store(disk);
      ASSERT_TRUE(store);
      EXPECT_EQ(indexes(*store).back(), 300u);
      expect_sound(disk, *store);
    }
  }
}

// A start is interrupted at any operation.
TEST(SnapshotCrash, AtEachOperationOfAStart_TheNextOneSucceeds) {
  for (std::uint64_t at = 1; at < 20; ++at) {
    sim::VirtualDisk disk;
    make_two(disk);
    {
      auto store = open_store(disk);
      store->pin({store->snapshots().front().id, store->snapshots().back().id});
      ASSERT_TRUE(make(*store, 300));
      ASSERT_TRUE(store->begin(meta_at(400), 1));
      disk.power_off_at(1);
    }
    disk.kill_process();
    EXPECT_EQ(files(disk).size(), 4u);
    disk.power_off_at(at);
    (void)open_store(disk);
    apply_crash(disk, {.at = 0, .unsynced = Unsynced::kRandom, .seed = at});
    const auto store = open_store(disk);
    ASSERT_TRUE(store) << store.error().message;
    EXPECT_EQ(indexes(*store), (Indexes{200, 300}));
    EXPECT_EQ(files(disk).size(), 2u);
  }
}

}  // namespace
}  // namespace holdfast::storage

#include "kv/shards/slot_map.hpp"

#include <gtest/gtest.h>

namespace holdfast::kv {
namespace {

constexpr ShardId kSecondShard{2}, kThirdShard{3};

TEST(SlotMap, Give_TakesOnlyTheGiversSlots) {
  SlotMap map;
  map.give(100, 199, kHomeShard, kSecondShard, {});
  map.give(150, 249, kHomeShard, kThirdShard, {});
  EXPECT_EQ(map.range_of(199), (SlotRange{100, 199, kSecondShard, 1}));
  EXPECT_EQ(map.range_of(200), (SlotRange{200, 249, kThirdShard, 1}));
  EXPECT_EQ(map.count_of(kHomeShard), kSlotCount - 150);
}

TEST(SlotMap, OutdatedMap_DoesNotBringASlotBack) {
  SlotMap old;
  old.give(0, 9, kHomeShard, kSecondShard, {.revision = 7, .time_ms = 1});
  SlotMap newer = old;
  newer.give(5, 5, kSecondShard, kThirdShard, {.revision = 3, .time_ms = 2});
  EXPECT_EQ(newer.merged_with(old), newer);
  EXPECT_EQ(old.merged_with(newer), newer);
  EXPECT_EQ(newer.last_handover(), (SlotMap::Handover{7, 2}));
}

TEST(SlotMap, SlotThatReturns_ChangesTheDigest) {
  SlotMap map;
  map.give(5, 5, kHomeShard, kSecondShard, {});
  map.give(5, 5, kSecondShard, kHomeShard, {});
  EXPECT_NE(map.digest_of(kHomeShard), SlotMap().digest_of(kHomeShard));
}

TEST(SlotMap, Decode_NeedsAllSlots) {
  SlotMap map;
  map.give(16000, kSlotCount - 1, kHomeShard, kSecondShard, {1, 2});
  std::string bytes;
  Writer out(bytes);
  map.encode(out);
  for (std::size_t size = 0; size <= bytes.size(); ++size) {
    Reader in(std::string_view(bytes).substr(0, size));
    const SlotMap decoded = SlotMap::decode(in);
    EXPECT_EQ(in.finished() && decoded == map, size == bytes.size()) << size;
  }
}

}  // namespace
}  // namespace holdfast::kv

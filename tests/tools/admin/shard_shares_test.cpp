#include "tools/admin/shard_shares.hpp"

#include <gtest/gtest.h>

#include <algorithm>

namespace holdfast::tools {
namespace {

class ShardShares : public testing::Test {
 protected:
  // Creates one shard for each element of `counts`, with that many consecutive slots.
  void begin_with(std::initializer_list<int> counts) {
    int first = 0;
    for (const int count : counts) {
      client::ShardMap::Shard& shard = map_.shards.emplace_back();
      shard.id = ShardId(map_.shards.size());
      if (count > 0)
        shard.slots.add(
            {static_cast<std::uint16_t>(first), static_cast<std::uint16_t>(first + count - 1)});
      first += count;
    }
  }

  // Applies `shares`, and returns the slot ranges of all shards as text.
  std::string carry_out(Shares shares) {
    std::string text;
    for (client::ShardMap::Shard& shard : map_.shards) {
      shard.slots = shares[shard.id];
      text += "[" + shard.slots.text() + "]";
    }
    return text;
  }

  client::ShardMap map_;
  StoreBytes bytes_;
};

TEST_F(ShardShares, Even_LowShardsKeepTheOddSlots) {
  begin_with({16384, 0, 0});
  EXPECT_EQ(carry_out(even_shares(map_)), "[0-5461][5462-10922][10923-16383]");
}

TEST_F(ShardShares, NewShard_LeavesARelievedShardAlone) {
  begin_with({1000, 15384, 0});
  EXPECT_EQ(carry_out(shares_with(map_, ShardId(3))), "[0-999][1000-10922][10923-16383]");
}

TEST_F(ShardShares, LeavingShard_IsTheOnlyOneThatGives) {
  begin_with({1000, 15000, 384});
  EXPECT_EQ(carry_out(shares_without(map_, ShardId(3))), "[0-999,16000-16383][1000-15999][]");
}

TEST_F(ShardShares, PinnedSlot_IsReplacedByAnother) {
  begin_with({16384, 0});
  EXPECT_EQ(carry_out(even_shares(map_, SlotSet({9000, 9000}))),
            "[0-8190,9000][8191-8999,9001-16383]");
}

TEST_F(ShardShares, ByMemory_CountsTheWholeDatabases) {
  begin_with({8192, 8192});
  EXPECT_EQ(carry_out(shares_by_memory(map_, bytes_)), "[0-8191][8192-16383]");
  std::ranges::fill(bytes_.of_slot, 10);
  bytes_.whole_databases = 81'920;
  EXPECT_EQ(carry_out(shares_by_memory(map_, bytes_)), "[0-4095][4096-16383]");
  bytes_.whole_databases = 1'000'000;
  EXPECT_EQ(carry_out(shares_by_memory(map_, bytes_)), "[][0-16383]");
}

TEST_F(ShardShares, ByMemory_SpreadsLargeSlots_AndThenRests) {
  begin_with({8192, 8192, 0});
  std::ranges::fill(bytes_.of_slot, 10);
  bytes_.of_slot[1] = bytes_.of_slot[2] = 90'000;
  const std::string balanced = carry_out(shares_by_memory(map_, bytes_));
  for (const client::ShardMap::Shard& shard : map_.shards)
    EXPECT_NEAR(static_cast<double>(bytes_.of(shard.slots)), 114'600, 2000) << balanced;
  EXPECT_EQ(carry_out(shares_by_memory(map_, bytes_)), balanced);
}

}  // namespace
}  // namespace holdfast::tools

#include "kv/moves/two_shards.hpp"
#include "kv/shards/move_entries.hpp"

namespace holdfast::kv {
namespace {

template <class Move>
void expect_move_words(const Move& command, const Words& words) {
  EXPECT_EQ(move_words(command), words);
  const auto decoded = decode_move<Move>(views(words));
  ASSERT_TRUE(decoded);
  EXPECT_EQ(move_words(*decoded), words);
}

TEST(MoveEntries, Words_AreThoseOfRelease4) {
  const Index step(7);
  const ShardId shard(2);
  expect_move_words(StartMove{{3, 4}, shard}, {"|move-start", "3", "4", "2"});
  expect_move_words(FreezeMove{step}, {"|move-freeze", "7"});
  expect_move_words(ReleaseMove{step, 99, {3, 4}, shard},
                    {"|move-release", "7", "99", "3", "4", "2"});
  expect_move_words(AbortMove{step}, {"|move-abort", "7"});
  expect_move_words(AbortMove{step, ""}, {"|move-abort", "7", ""});
  expect_move_words(EndMove{step}, {"|move-done", "7"});
  expect_move_words(HoldMoves{50}, {"|move-hold", "50"});
  expect_move_words(BeginMove{{shard, step, 0}, 11, {3, 4}, 6, 99},
                    {"|move-begin", "2", "7", "0", "11", "3", "4", "6", "99"});
  expect_move_words(StageMove{{shard, step, 1}, {9, 8}, "r"},
                    {"|move-stage", "2", "7", "1", "9", "8", "r"});
  expect_move_words(SealMove{{shard, step, 3}, {9, 8}, 5, "m"},
                    {"|move-seal", "2", "7", "3", "9", "8", "5", "m"});
  expect_move_words(DropMove{shard, step}, {"|move-drop", "2", "7"});
  expect_move_words(AcceptLoss{}, {"|move-accept"});
  expect_move_words(SweepKeys{}, {"|move-sweep"});
  const SlotSet slots(SlotSpan{3, 4});
  std::string bytes;
  Writer out(bytes);
  slots.encode(out);
  expect_move_words(ResumeSlots{slots}, {"|move-resume", bytes});
}

TEST(MoveEntries, OnlyRequestsOfClients_MakeAMoveGiveWay) {
  TwoShards shards;
  const std::uint64_t before = shards.source.state().client_requests();
  ASSERT_FALSE(shards.start().is_error());
  shards.source.read({"DBSIZE"});
  shards.source.read({"SCRIPT", "EXISTS", "none"});
  EXPECT_EQ(shards.source.state().client_requests(), before);
  shards.source.read({"GET", "m"});
  shards.source.run({"SET", "m", "v"});
  EXPECT_EQ(shards.source.state().client_requests(), before + 2);
}

}  // namespace
}  // namespace holdfast::kv

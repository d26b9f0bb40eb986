// Tests kv::SetClockOffset. Clients see no difference between a store whose cluster time is ahead
// by the offset and one whose clocks have always been right.

#include <iterator>
#include <sstream>

#include "kv/moves/two_shards.hpp"

namespace holdfast::kv {
namespace {

constexpr std::uint64_t kEightHoursMs = 8 * 3'600'000;

Words split_command(const std::string& text) {
  std::istringstream in(text);
  return {std::istream_iterator<std::string>(in), {}};
}

void put_ahead(Machine& machine, std::uint64_t ms) {
  machine.now_ms += ms;
  machine.set_clock_offset(ms);
}

class ClockOffset : public testing::Test {
 protected:
  ClockOffset() {
    right.raise_rules();
    ahead.raise_rules();
    put_ahead(ahead, kEightHoursMs);
  }

  Reply run_in_both(const Words& words) {
    right.now_ms += 7;
    ahead.now_ms += 7;
    Reply reply = right.run(words);
    EXPECT_EQ(ahead.run(words), reply) << testing::PrintToString(words);
    return reply;
  }
  void expect_same_replies(const std::vector<std::string>& commands) {
    for (const std::string& command : commands)
      EXPECT_FALSE(run_in_both(split_command(command)).is_error()) << command;
  }
  std::string dump_of(const std::string& key) {
    return std::string(std::get<Reply::Bulk>(run_in_both({"DUMP", key}).value).bytes.view());
  }

  Machine right, ahead;  // the Unix time of both begins at second 1000
};

TEST_F(ClockOffset, ExpiriesOfKeys_AreUnixTimes) {
  for (const char* write :
       {"SET k v EXAT 2000", "SET k v PXAT 2000001", "SET k v EX 50", "EXPIREAT k 3000",
        "PEXPIREAT k 3000001 GT", "PEXPIREAT k 3000002 LT", "GETEX k EXAT 4000",
        "GETEX k PXAT 4000001", "MSETEX 1 k v PXAT 5000001", "PEXPIREAT k 9223372036854775807",
        "EXPIREAT k 999", "SET k v PXAT 1", "SET k v", "PEXPIREAT k -1"}) {
    expect_same_replies({write, "EXPIRETIME k", "PEXPIRETIME k", "EXISTS k"});
  }
  expect_same_replies({"SET k v EXAT 2000", "PTTL k"});
}

TEST_F(ClockOffset, ExpiriesOfFields_AreUnixTimes) {
  for (const char* write : {"HSETEX h EXAT 2000 FIELDS 1 f v", "HSETEX h PXAT 2000001 FIELDS 1 f v",
                            "HEXPIREAT h 3000 FIELDS 1 f", "HPEXPIREAT h 70368744177663 FIELDS 1 f",
                            "HGETEX h EXAT 4000 FIELDS 1 f", "HGETEX h PX 500 FIELDS 1 f",
                            "HEXPIREAT h 0 FIELDS 1 f"}) {
    expect_same_replies(
        {write, "HEXPIRETIME h FIELDS 1 f", "HPEXPIRETIME h FIELDS 1 f", "HPTTL h FIELDS 1 f"});
  }
}

TEST_F(ClockOffset, Streams_HaveUnixTimes) {
  expect_same_replies({"XADD s * f v", "XADD s * f v", "XGROUP CREATE s g 0",
                       "XREADGROUP GROUP g a STREAMS s >", "XGROUP CREATECONSUMER s g idle",
                       "XCLAIM s g b 0 1000007-0 TIME 900000", "XCLAIM s g b 0 1000014-0 IDLE 50",
                       "XPENDING s g - + 10", "XINFO STREAM s FULL", "XINFO CONSUMERS s g"});
}

TEST_F(ClockOffset, DumpsAndImports_HaveUnixTimes) {
  expect_same_replies({"HSETEX h PXAT 2000001 FIELDS 1 f v", "XADD s * f v", "XGROUP CREATE s g 0",
                       "XREADGROUP GROUP g a STREAMS s >"});
  for (const char* key : {"h", "s"}) {
    const std::string payload = dump_of(key);
    const std::string value = payload.substr(0, payload.size() - 10);
    EXPECT_EQ(run_in_both({"RESTORE", "a", "3000001", payload, "ABSTTL"}), kOk);
    EXPECT_EQ(run_in_both({"IMPORT", "RESTORE", "12", "b", "3000001", value}), kOk);
    EXPECT_EQ(run_in_both({"IMPORT", "APPEND", "12", "c", value}), kOk);
    for (const char* copy : {"a", "b", "c"}) EXPECT_EQ(dump_of(copy), payload) << key << copy;
    expect_same_replies({"PTTL a", "PTTL b", "DEL a b c"});
  }
}

TEST_F(ClockOffset, Scripts_SeeUnixTimeInAllDatabases) {
  for (const char* script : {"return redis.call('TIME')", "return redis.call('LASTSAVE')",
                             "return redis.call('INFO', 'server')",
                             "redis.call('SELECT', 5) redis.call('SET', 'k', 'v', 'EXAT', 2000) "
                             "return redis.call('TTL', 'k')"}) {
    EXPECT_FALSE(run_in_both({"EVAL", script, "0"}).is_error()) << script;
  }
}

TEST_F(ClockOffset, Snapshot_KeepsTheOffset) {
  ASSERT_TRUE(TwoShards::restart(ahead));
  expect_same_replies({"SET k v EXAT 2000", "PTTL k"});
}

TEST_F(ClockOffset, OffsetRises_KeysKeepTheirTimeAndIdsDoNotFall) {
  right.now_ms = 10'000'000;
  right.run({"SET", "k", "v", "EX", "100"});
  right.run({"SET", "gone", "v", "PX", "1"});
  right.run({"XADD", "s", "*", "f", "v"});
  right.now_ms += 1000;
  right.set_clock_offset(9'000'000);
  EXPECT_EQ(right.run({"TTL", "k"}), n(99));
  EXPECT_EQ(right.run({"EXPIRETIME", "k"}), n(1100));
  EXPECT_EQ(right.run({"EXISTS", "gone"}), n(0));
  EXPECT_EQ(right.run({"XADD", "s", "*", "f", "v"}), b("10000000-1"));
}

// The large values are sent in several chunks, and then their changes.
TEST(ClockOffsets, SlotMovesToAShardWithAnotherOffset_AllTimesStay) {
  for (const bool is_source_ahead : {true, false}) {
    TwoShards move;
    put_ahead(is_source_ahead ? move.source : move.target, kEightHoursMs);
    const TimeShift shift(move.source.now_ms, move.target.now_ms);
    const auto write = [&](int round, int count) {
      for (int i = 0; i < count; ++i) {
        const std::string at = std::to_string(2'000'000 + round + i);
        move.source.run({"HSETEX", "{m}hash", "PXAT", at, "FIELDS", "1", at, "v"});
        move.source.run({"XADD", "{m}stream", "*", "f", "v"});
        move.source.run({"XREADGROUP", "GROUP", "g", at, "STREAMS", "{m}stream", ">"});
        move.source.run({"APPEND", "{m}string", std::string(50, 'x')});
      }
      for (const char* key : {"{m}hash", "{m}stream", "{m}string"})
        move.source.run({"PEXPIREAT", key, std::to_string(3'000'000 + round)});
    };
    move.source.run({"XGROUP", "CREATE", "{m}stream", "g", "0", "MKSTREAM"});
    move.source.run({"HSETEX", "{m}small", "PX", "5000", "FIELDS", "1", "f", "v"});
    write(0, 300);
    ASSERT_FALSE(move.start().is_error());
    move.copier.emplace(move.span, UINT64_MAX, shift);
    const BeginMove begin{
        {kHomeShard, move.step, 0}, 1, move.span, kRules, shift(move.source.now_ms)};
    ASSERT_FALSE(move.target.run(move_words(begin)).is_error());
    ASSERT_EQ(move.copy(1000), kOk);
    write(100, 5);
    ASSERT_EQ(move.copy(1000), kOk);
    std::vector<std::pair<Words, Reply>> reads;
    for (const char* key : {"{m}hash", "{m}stream", "{m}string", "{m}small"}) {
      for (const char* command : {"DUMP", "PEXPIRETIME", "PTTL"})
        reads.emplace_back(Words{command, key}, move.source.run({command, key}));
    }
    ASSERT_EQ(move.source.run(move_words(FreezeMove{move.step})), kOk);
    ASSERT_FALSE(move.target.run(move.seal()).is_error());
    const ReleaseMove release{move.step, move.source.now_ms, move.span, TwoShards::kTarget};
    ASSERT_EQ(move.source.run(move_words(release)), kOk);
    ASSERT_EQ(move.activate(), kOk);
    for (const auto& [words, reply] : reads)
      EXPECT_EQ(move.target.run(words), reply) << testing::PrintToString(words);
  }
}

// Kills: the target waits for the time of a handover that was made while the clocks were ahead.
TEST(ClockOffsets, BothShardsAreCorrectedDuringAHandover_TheTargetServes) {
  TwoShards move;
  move.source.now_ms = move.target.now_ms += kEightHoursMs;
  ASSERT_FALSE(move.start().is_error());
  ASSERT_FALSE(move.target.run(move.begin()).is_error());
  ASSERT_EQ(move.source.run(move_words(FreezeMove{move.step})), kOk);
  ASSERT_FALSE(move.target.run(move.seal()).is_error());
  ASSERT_EQ(move.release(), kOk);
  const SlotMap before = move.source.state().shards().slots;
  move.target.set_clock_offset(kEightHoursMs);
  EXPECT_EQ(move.activate(), n(kEightHoursMs));
  move.source.set_clock_offset(kEightHoursMs);
  EXPECT_EQ(move.activate(), kOk);
  const SlotMap& after = move.target.state().shards().slots;
  EXPECT_EQ(before.merged_with(after), after);
}

}  // namespace
}  // namespace holdfast::kv

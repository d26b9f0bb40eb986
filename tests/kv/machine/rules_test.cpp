#include <gtest/gtest.h>

#include "kv/machine.hpp"
#include "kv/request/transaction.hpp"
#include "kv/snapshots.hpp"
#include "kv/store/snapshot_chunk.hpp"

// See kRules.

namespace holdfast::kv {
namespace {

// A command that only a newer version of Holdfast knows. That version may have written it to the
// log.
const Words kNewer = {"NEWER", "k"};

std::string refusal_of(const std::string& name) {
  return "ERR '" + name +
         "' can be used as soon as all nodes run a version of Holdfast that has it";
}

Words transaction(const std::vector<Words>& commands) {
  TransactionWords words(0);
  for (const Words& command : commands) words.command(views(command));
  return words.words();
}

std::string header_chunk(std::uint32_t rules) {
  std::string chunk;
  Writer out(chunk);
  put_chunk_kind(ChunkKind::kHeader, out);
  put_header({.applied_index = Index(1), .sources = {{NodeId(1), {Index(1), 1}}}, .rules = rules},
             out);
  return chunk;
}

std::string refusal(const std::optional<Reply>& reply) {
  return reply ? error_of(*reply) : "(none)";
}

TEST(Rules, NewerCommandInTheLog_IsRefusedAndTheOthersAreExecuted) {
  Machine machine;
  EXPECT_EQ(machine.run_all({{"SET", "k", "v"}, kNewer, {"APPEND", "k", "w"}}),
            (std::vector<Reply>{kOk, Reply::error(refusal_of("NEWER")), n(2)}));
  // Newer versions may accept more arguments.
  EXPECT_EQ(error_of(machine.run({"GET", "k", "NEWER"})), refusal_of("GET"));
}

TEST(Rules, NewerCommandInATransaction_IsRefusedAndTheOthersAreExecuted) {
  Machine machine;
  EXPECT_EQ(machine.run(transaction({{"SET", "k", "v"}, kNewer, {"GET", "k"}})),
            Reply::array({kOk, Reply::error(refusal_of("NEWER")), b("v")}));
}

TEST(Rules, NewerCommandInOnce_IsRefusedAndNotRecorded) {
  Machine machine;
  const std::string session = std::to_string(machine.open_session());
  EXPECT_NE(error_of(machine.run({"ONCE", session, "1", "NEWER", "k"})), "(no error)");
  EXPECT_EQ(machine.run({"ONCE", session, "1", "SET", "k", "v"}), kOk);
}

TEST(Rules, NewerCommands_CanBeUsedAfterTheEntryThatRaisesTheRules) {
  auto state = state_from({header_chunk(kFirstRules)});
  ASSERT_TRUE(state);
  const Words push = {"LPUSH", "k", "v"};
  const auto words = views(push);
  const Call call = parse_call(words);
  EXPECT_EQ(refusal(state->check_rules(call)), refusal_of("LPUSH"));
  EXPECT_EQ(refusal(state->check_rules(call, kRules)), "(none)") << "the leader raises them now";
  RecordedEvents events;
  state->apply(Index(2), EntryText().commands(1, 1, 1, {push}).raise_rules(kRules).bytes(), events);
  state->apply(Index(3), EntryText().commands(1, 1, 2, {push}).bytes(), events);
  EXPECT_EQ(events.replies, (std::vector<Reply>{Reply::error(refusal_of("LPUSH")), n(1)}));
  EXPECT_EQ(refusal(state->check_rules(call)), "(none)");
  EXPECT_EQ(state->read(views({"LINDEX", "k", "0"})), b("v"));
}

TEST(Rules, RaisedTwice_TheNewestCounts) {
  StateMachine state;
  RecordedEvents events;
  EXPECT_EQ(state.rules(), 1u);
  state.apply(Index(1), EntryText().raise_rules(7).bytes(), events);
  state.apply(Index(2), EntryText().raise_rules(4).bytes(), events);
  EXPECT_EQ(state.rules(), 7u);
}

TEST(Rules, VersionThatWasNeverReleased_IsRefused) {
  for (const std::uint32_t version : {1u, 2u, 3u, 4u}) {
    std::string bytes;
    Writer out(bytes);
    put_batch(RaiseRules{version}, out);
    Reader in(bytes);
    EXPECT_EQ(get_validated_batch(in).has_value(), version == 1 || version == 4) << version;
  }
}

TEST(Rules, SnapshotOfNewerRulesOrANewerFormat_IsRecognized) {
  EXPECT_FALSE(is_from_newer_version(header_chunk(1)));
  EXPECT_FALSE(is_from_newer_version(header_chunk(kRules)));
  EXPECT_TRUE(is_from_newer_version(header_chunk(kRules + 1)));
  EXPECT_TRUE(is_from_newer_version(header_chunk(kRules + 1) + "a new field"));
  std::string newer_format = header_chunk(1);
  ++newer_format[0];
  EXPECT_TRUE(is_from_newer_version(newer_format));
  EXPECT_FALSE(is_from_newer_version(""));
}

}  // namespace
}  // namespace holdfast::kv

#include "tools/backup/log_printer.hpp"

#include <gtest/gtest.h>

#include "kv/core/batch.hpp"

namespace holdfast::tools {
namespace {

std::string print(bool json, storage::Record content) {
  std::string out;
  LogPrinter printer([&](const std::string& text) { out += text; }, {.json = json});
  printer.record({.offset = 96, .content = std::move(content)});
  return out;
}

storage::EntriesRecord one(raft::EntryKind kind, std::string payload) {
  return {.first = Index(7), .entries = {{Term(2), kind, Payload(std::move(payload))}}};
}

TEST(LogPrinter, Reset_NamesTheSnapshotsLastEntry) {
  const storage::ResetRecord reset{{Index(300), Term(4)}};
  EXPECT_EQ(print(false, reset),
            "        96 log replaced by a snapshot up to entry 300 of term 4\n");
  EXPECT_EQ(print(true, reset),
            R"json({"type":"reset","index":300,"term":4,"file":"","offset":96})json"
            "\n");
}

TEST(LogPrinter, Membership_ListsTheMembers) {
  raft::Membership membership;
  membership.members = {{.id = NodeId(1), .address = "a:1"},
                        {.id = NodeId(2), .address = "b:2", .votes = false, .voted = false}};
  const auto entry = one(raft::EntryKind::kMembership, raft::encode(membership));
  EXPECT_EQ(print(false, entry), "        96 entry 7, term 2: membership 1=a:1,2=b:2 (learner)\n");
  EXPECT_EQ(
      print(true, entry),
      R"json({"type":"membership","members":"1=a:1,2=b:2 (learner)","file":"","offset":96,)json"
      R"json("index":7,"term":2})json"
      "\n");
}

TEST(LogPrinter, InvalidMembership_IsReported) {
  EXPECT_EQ(print(false, one(raft::EntryKind::kMembership, "?")),
            "        96 entry 7, term 2: membership (can't be decoded)\n");
}

TEST(LogPrinter, CommandForAnotherDatabase_ShowsItsNumber) {
  std::string commands;
  Writer commands_out(commands);
  kv::put_command(std::vector<std::string_view>{"|db", "3", "GET", "k"}, commands_out);
  std::string payload;
  Writer out(payload);
  kv::put_entry_header({.cluster_ms = 5}, out);
  kv::put_batch(kv::CommandBatch{NodeId(1), Index(2), 9, 100, 1, commands}, out);
  EXPECT_EQ(print(false, one(raft::EntryKind::kCommand, payload)),
            "        96 entry 7, term 2: cluster time 5 ms\n"
            "           node 1 #9: database 3: \"GET\" \"k\"\n");
}

TEST(LogPrinter, Noop_IsPrinted) {
  EXPECT_EQ(print(false, one(raft::EntryKind::kNoop, "")), "        96 entry 7, term 2: no-op\n");
  EXPECT_EQ(print(true, one(raft::EntryKind::kNoop, "")),
            R"json({"type":"noop","file":"","offset":96,"index":7,"term":2})json"
            "\n");
}

}  // namespace
}  // namespace holdfast::tools

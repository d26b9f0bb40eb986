// Tests which commands a connection reports for the audit log, and with which outcome.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "frontend/node.hpp"
#include "resp/errors.hpp"

namespace holdfast::frontend {
namespace {

using kv::AuditOutcome;

std::vector<AuditOutcome> audited_outcomes(const Client& client) {
  std::vector<AuditOutcome> outcomes(client.node.audited.size());
  std::ranges::transform(client.node.audited, outcomes.begin(), &AuditEntry::outcome);
  return outcomes;
}

TEST(Auditor, AdministrativeCommand_IsAuditedOrKnownToBeHarmless) {
  // These change no users, settings, functions, members or slots, and neither drop nor hand out
  // all data.
  constexpr std::string_view kHarmless =
      " acl|dryrun acl|load acl|save acl|users bgrewriteaof bgsave client|list client|no-evict "
      "client|unblock client|unpause "
      "cluster|replicas config|get config|resetstat config|rewrite debug "
      "debug|set-active-expire debug|sleep feed|list ft._aliasaddifnx ft._aliasdelifx "
      "ft._alterifnx ft._createifnx ft._dropindexifx ft.aliasadd ft.aliasdel ft.aliasupdate "
      "ft.alter ft.config ft.config|get ft.create import|append import|check import|note "
      "import|release import|span import|status import|xnack info keys lastsave latency|doctor "
      "latency|histogram latency|history latency|latest latency|reset module|list raft|health "
      "raft|members raft|snapshot raft|status restore role save shard|catalog shard|hold "
      "shard|moves shard|sizes slowlog|get slowlog|len slowlog|reset sort sort_ro ";
  Specs specs = all_specs();
  for (const LocalCommand& row : sentinel_commands()) specs.push_back(&row.spec);
  for (const kv::Command* row : specs) {
    const bool is_administrative =
        (kv::categories_of(*row) & kv::categories({"admin", "dangerous"})) != 0 ||
        row->reach == kv::Reach::kCatalog || row->is_dangerous != nullptr ||
        (row->reach == kv::Reach::kAllKeys && row->is_write());
    if (!is_administrative || row->audit || row->name.ends_with("|help")) continue;
    EXPECT_TRUE(kHarmless.contains(" " + std::string(row->name) + " "))
        << row->name << " needs the column `audit`";
  }
}

TEST(Auditor, RepliesAreOff_EachOutcomeIsReported) {
  Client client;
  client.send("CLIENT REPLY OFF\r\n");
  for (const kv::Reply& reply : {kv::Reply::ok(), kv::Reply::error("ERR syntax error"),
                                 kv::Reply::error(resp::ErrorCode::kNoPermission, {"revoked"}),
                                 kv::Reply::error(resp::ErrorCode::kUnknownOutcome, {"late"})}) {
    client.send("FLUSHALL\r\n");
    EXPECT_EQ(client.complete(reply), "");
  }
  EXPECT_THAT(audited_outcomes(client),
              testing::ElementsAre(AuditOutcome::kOk, AuditOutcome::kFailed, AuditOutcome::kDenied,
                                   AuditOutcome::kUnknown));
}

TEST(Auditor, ConnectionEndsBeforeTheReply_ReportsUnknownOnce) {
  for (const char* input : {"FLUSHDB\r\n", "ONCE 1 1 FLUSHDB\r\n", "MULTI\r\nFLUSHDB\r\nEXEC\r\n",
                            "FT.DROPINDEX i DD\r\n", "EVAL x 0\r\n", "RAFT REMOVE 2\r\n"}) {
    Client client;
    client.settings.audit_log = "file";
    client.send(input);
    EXPECT_TRUE(client.node.audited.empty()) << input;
    client.connection->give_up_requests();
    client.connection->give_up_requests();
    EXPECT_THAT(audited_outcomes(client), testing::ElementsAre(AuditOutcome::kUnknown)) << input;
  }
}

TEST(Auditor, TransactionIsAborted_ItsLocalCommandHasRunAllTheSame) {
  Client client;
  client.send("MULTI\r\nCONFIG SET slowlog-max-len 1\r\nFLUSHDB\r\nEXEC\r\n");
  client.complete(kv::Reply::null_array());
  EXPECT_THAT(audited_outcomes(client),
              testing::ElementsAre(AuditOutcome::kOk, AuditOutcome::kFailed));
}

TEST(Auditor, OrdinaryOrDiscardedCommands_AreNotReported) {
  Client client;
  client.send("HELLO 3\r\nMULTI\r\nFLUSHALL\r\nDISCARD\r\nSET a b\r\nFT.DROPINDEX i\r\nNONE\r\n");
  client.connection->give_up_requests();
  EXPECT_TRUE(client.node.audited.empty());
}

}  // namespace
}  // namespace holdfast::frontend

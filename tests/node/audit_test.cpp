// Tests the format of the audit log, and its limits for floods.

#include "node/audit/audit.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>

#include "node/audit/audit_lines.hpp"
#include "node/empty_node.hpp"

namespace holdfast::node {
namespace {

frontend::AuditEntry audited_login(const std::string& user, const std::string& address) {
  return {.event = kv::AuditEvent::kLogin, .user = user, .address = address, .command = "auth"};
}

TEST(AuditLines, NameWithAnyBytes_StaysOneString) {
  EXPECT_THAT(
      audit_lines(audited_login("\"\\\n\xff\u2028", "a:1"), {1'700'000'000'042, NodeId(2), 3}),
      testing::ElementsAre(R"({"time":"2023-11-14T22:13:20.042Z","node":2,"shard":3,)"
                           R"("event":"login","outcome":"ok","user":"\"\\\\x0a\\xff\u2028",)"
                           R"("address":"a:1","command":"AUTH"})"
                           "\n"));
}

TEST(AuditLines, NameLooksLikeAnEscape_DiffersFromTheNameWithThatByte) {
  EXPECT_NE(audit_lines(audited_login("\\xff", "a:1"), {}),
            audit_lines(audited_login("\xff", "a:1"), {}));
}

TEST(AuditQueue, FloodsHaveFilledIt_OtherUsersAndCommandsStillFit) {
  AuditQueue queue;
  const std::vector<std::string> flood(1000, std::string(8000, 'x'));
  frontend::AuditEntry flush{.event = kv::AuditEvent::kFlush, .user = "ann", .command = "flushdb"};
  EXPECT_GT(queue.push(audited_login("ann", "a:1"), flood), 0U);
  EXPECT_EQ(queue.push(audited_login("bob", "a:1"), {"login"}), 0U);
  EXPECT_EQ(queue.push(flush, {"first", "second"}), 0U);
  EXPECT_GT(queue.push(flush, flood), 0U);
  flush.command = "flushall";
  EXPECT_EQ(queue.push(flush, {"last"}), 0U);
  EXPECT_EQ(queue.take().back().text, "last");
  EXPECT_TRUE(queue.take().empty());
}

TEST(Audit, LoginsFromManyHosts_TakeFewLinesAndAreAllCountedAfterAMinute) {
  EmptyNode node;
  node.options.audit_log = "file";
  Audit audit(node.context);
  for (int n = 0; n < 10'000; ++n) audit.record(audited_login("ann", fmt::format("h{}:1", n / 2)));
  audit.record(audited_login("bob", "h1:2"));
  const auto& entries = node.environment.audited;
  EXPECT_EQ(entries.back(), audited_login("bob", "h1:2"));
  EXPECT_EQ(audit.next_deadline(), node.environment.time + std::chrono::minutes(1));
  audit.end_turn(audit.next_deadline());
  std::uint64_t logins = 0;
  for (const frontend::AuditEntry& entry : entries) logins += entry.count;
  EXPECT_EQ(logins, 10'001U);
  EXPECT_LT(entries.size(), 2200U);
  EXPECT_EQ(audit.next_deadline(), Instant::max());
}

// Records 100,000 entries in one minute, and returns the size of their lines and sums.
std::size_t bytes_of_flood(const std::function<frontend::AuditEntry(int)>& entry_of) {
  constexpr int kEntries = 100'000;
  EmptyNode node;
  node.options.audit_log = "file";
  Audit audit(node.context);
  for (int n = 0; n < kEntries; ++n) audit.record(entry_of(n));
  audit.end_turn(audit.next_deadline());
  std::size_t bytes = 0;
  std::uint64_t counted = 0;
  for (const frontend::AuditEntry& entry : node.environment.audited) {
    counted += entry.count;
    for (const std::string& line : audit_lines(entry, {})) bytes += line.size();
  }
  EXPECT_EQ(counted, std::uint64_t{kEntries});
  return bytes;
}

TEST(Audit, ApplicationVariesItsArguments_TakesLittleRoom) {
  for (const std::size_t size : {0U, 250U, 10'000U}) {
    const auto entry_of = [&](int n) -> frontend::AuditEntry {
      return {.event = kv::AuditEvent::kFetch,
              .user = "ann",
              .address = "a:1",
              .command = "feed|create",
              .arguments = {std::to_string(n / 2) + std::string(size, '\xff')},
              .is_unprivileged = true};
    };
    EXPECT_LT(bytes_of_flood(entry_of), 100'000U) << size;
  }
}

TEST(Audit, StrangerTriesManyNamesFromManyHosts_TakesTheRoomOfOneUser) {
  const auto entry_of = [](int n) {
    frontend::AuditEntry entry =
        audited_login(fmt::format("user{}", n % 100), fmt::format("h{}:1", n / 200));
    entry.outcome = kv::AuditOutcome::kDenied;
    return entry;
  };
  EXPECT_LT(bytes_of_flood(entry_of), 400'000U);
}

}  // namespace
}  // namespace holdfast::node

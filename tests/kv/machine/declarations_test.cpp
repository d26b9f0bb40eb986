#include "kv/state/declarations.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <string>
#include <vector>

#include "kv/snapshots.hpp"
#include "kv/steps.hpp"

namespace holdfast::kv {
namespace {

constexpr const char* kOff = "noeviction";
constexpr const char* kLru = "allkeys-lru";
constexpr const char* kLfu = "allkeys-lfu";

class Declared : public testing::Test {
 protected:
  void start(std::uint64_t node, std::string_view value,
             std::string_view setting = kPolicySetting) {
    Declarations::Lines lines;
    if (!value.empty()) lines.emplace(setting, value);
    declared_.declare(NodeId(node), true, lines, {NodeId(1), NodeId(2), NodeId(3)}, state_);
    // Encode and restore the state after each step, as on a node that loads a snapshot.
    const std::string bytes = declared_.encoded();
    ASSERT_TRUE(declared_.restore(bytes));
    ASSERT_EQ(declared_.encoded(), bytes);
  }
  void start_all(std::string_view value, std::string_view setting = kPolicySetting) {
    for (const std::uint64_t node : {1U, 2U, 3U}) start(node, value, setting);
  }
  void config_set(std::string_view policy) {
    ASSERT_TRUE(settings_.set(kPolicySetting, policy));
    declared_.overrule(kPolicySetting);
  }
  void keep(const std::set<NodeId>& members) { declared_.set_members(members, state_); }
  std::string_view policy() const { return settings_.caches.policy(); }

  static std::string hash(char digit) { return "#" + std::string(64, digit); }
  void change_default(const std::vector<std::string_view>& rules) {
    if (users_.find(kDefaultUser) == nullptr) declared_.inherit_password(hash('a'));
    ASSERT_EQ(users_.set(Index(1), kDefaultUser, hash('a'), rules), kOk);
  }
  // Returns the first digit of each password hash of the default user.
  std::string passwords() const {
    std::string digits;
    for (const std::string& one : users_.find(kDefaultUser)->password_hashes()) digits += one[0];
    return digits;
  }

  ClusterSettings settings_;
  Users users_;
  Declarations declared_;
  const Declarations::Governed state_{settings_, users_, Index(2)};
};

TEST_F(Declared, LinesDiffer_NoOrderOfStartsTurnsEvictionOn) {
  for (const char* other : {kOff, kLfu}) {
    const std::array<const char*, 3> lines{other, "", kLru};
    std::array<std::uint64_t, 6> order{1, 1, 2, 2, 3, 3};
    do {
      declared_ = {};
      for (const std::uint64_t node : order) {
        start(node, lines[node - 1]);
        ASSERT_EQ(policy(), kOff);
      }
    } while (std::ranges::next_permutation(order).found);
  }
}

TEST_F(Declared, ChangedLine_ComesIntoForceWithTheLastMember) {
  start_all(kLru);
  start(1, kLfu);
  start(2, kLfu);
  EXPECT_EQ(policy(), kLru);
  start(3, kLfu);
  EXPECT_EQ(policy(), kLfu);
}

TEST_F(Declared, OnlyLine_CountsUntilItOrItsMemberIsRemoved) {
  start_all("");
  start(3, kLru);
  start(1, "");
  EXPECT_EQ(policy(), kLru);
  start(3, "");
  EXPECT_EQ(policy(), kOff);
  start(3, kLru);
  keep({NodeId(1), NodeId(2)});
  EXPECT_EQ(policy(), kOff);
}

TEST_F(Declared, StrayLineIsRemoved_TheOthersStayInForce) {
  start_all(kLru);
  start(3, kLfu);
  start(3, "");
  keep({NodeId(1), NodeId(3)});
  EXPECT_EQ(policy(), kLru);
}

TEST_F(Declared, ObjectingMemberIsRemoved_EvictionStaysOff) {
  start_all(kOff);
  start(3, kLru);
  keep({NodeId(3)});
  EXPECT_EQ(policy(), kOff);
}

TEST_F(Declared, SilentMemberIsRemoved_NobodyWaitsForIt) {
  start(1, kLru);
  start(2, kLru);
  EXPECT_EQ(policy(), kOff);
  keep({NodeId(1), NodeId(2)});
  EXPECT_EQ(policy(), kLru);
}

TEST_F(Declared, ConfigSet_HoldsUntilAllMembersHaveRestarted) {
  start_all(kLru);
  config_set(kOff);
  keep({NodeId(1), NodeId(2), NodeId(3), NodeId(4)});
  for (const std::uint64_t node : {4U, 1U, 1U, 2U}) start(node, kLru);
  EXPECT_EQ(policy(), kOff);
  start(3, kLru);
  EXPECT_EQ(policy(), kLru);
}

TEST_F(Declared, NewPasswordOfAllMembers_ReplacesOnlyTheirOldOne) {
  change_default({hash('c')});
  start(1, hash('b'), kPasswordSetting);
  start(2, hash('b'), kPasswordSetting);
  start(3, hash('a'), kPasswordSetting);
  EXPECT_EQ(passwords(), "ac");
  start(3, hash('b'), kPasswordSetting);
  EXPECT_EQ(passwords(), "cb");
  start_all(kNoPassword, kPasswordSetting);
  EXPECT_EQ(passwords(), "cb");
}

TEST_F(Declared, PasswordsThatAclHasDealtWith_StayAsTheyAre) {
  change_default({hash('b')});
  start_all(hash('b'), kPasswordSetting);
  EXPECT_EQ(passwords(), "ab");
  change_default({"resetpass", hash('c')});
  start_all(hash('d'), kPasswordSetting);
  EXPECT_EQ(passwords(), "c");
}

TEST(DeclareCommand, Lines_AreInSnapshotsButEndWithARestore) {
  Machine machine;
  machine.raise_rules();
  EXPECT_EQ(machine.run({std::string(kDeclare), "1", "1", "1", "max-work-ms", "77"}), kOk);
  EXPECT_EQ(machine.state().request_limits().work_ms, 77U);
  auto copy = state_from(snapshot_of(machine.state()));
  EXPECT_EQ(copy.value().declarations().lines_of(NodeId(1)).at("max-work-ms"), "77");
  EXPECT_EQ(copy.value().digest(), machine.state().digest());
  machine.renumber(1, 0);
  EXPECT_EQ(machine.run({std::string(kDeclare), "1", "1", "1"}), kOk);
  EXPECT_EQ(machine.state().request_limits().work_ms, 77U) << "no line of this cluster was removed";
}

TEST(DeclareCommand, Malformed_ChangesNothing) {
  Machine machine;
  machine.raise_rules();
  for (Words words : std::vector<Words>{{"x", "1", "1"},
                                        {"1", "1", "1,x"},
                                        {"1", "1", "1", "caches"},
                                        {"1", "1", "1", "caches", "db=1"},
                                        {"1", "1", "1", "password", "plain"},
                                        {"1", "1", "1", "unknown", "1"}}) {
    words.insert(words.begin(), std::string(kDeclare));
    EXPECT_TRUE(machine.run(words).is_error()) << testing::PrintToString(words);
  }
  EXPECT_EQ(machine.state().declarations().encoded(), Declarations().encoded());
}

}  // namespace
}  // namespace holdfast::kv

// Tests that there is always at least one user who is allowed to change the ACL.

#include <gtest/gtest.h>

#include "kv/acl/users.hpp"
#include "kv/machine.hpp"
#include "kv/request/transaction.hpp"
#include "resp/errors.hpp"

namespace holdfast::kv {
namespace {

constexpr std::uint32_t kRulesOfFifthRelease = feature::kLiveRestore.since;
const std::string kOwnPassword = "#" + std::string(64, '1');
const std::string kSavedPassword = "#" + std::string(64, '2');

class Administrators : public testing::Test {
 protected:
  // Sets a MemoryBudget, because the state machine checks permissions only in batches of requests
  // that have one.
  Administrators() { machine.memory = MemoryBudget(); }

  Reply change(const std::string& name, const Words& rules) {
    Words words{std::string(kSetUser), name, kOwnPassword};
    words.insert(words.end(), rules.begin(), rules.end());
    return machine.run(words);
  }
  const Users& users() { return machine.state().users(); }

  Machine machine;
};

TEST_F(Administrators, LockedUnderOlderRules_RescueLetsTheOwnerIn) {
  machine.raise_rules(kRulesOfFifthRelease);
  EXPECT_EQ(change("default", {"-@dangerous"}), kOk);
  const Words rescue{std::string(kRescue), "rescue", kSavedPassword};
  EXPECT_TRUE(machine.run(rescue).is_error());
  machine.raise_rules();
  EXPECT_TRUE(change("default", {"+@all"}).is_error());
  EXPECT_EQ(machine.run(rescue), kOk);
  EXPECT_TRUE(users().find("rescue")->is_administrator(Logins::kPasswords));
  EXPECT_FALSE(users().find("default")->is_administrator(Logins::kPasswords));
}

TEST_F(Administrators, TwoAreRemovedInOneEntry_TheSecondStays) {
  machine.raise_rules();
  EXPECT_EQ(change("ann", {"on", kOwnPassword, "+acl"}), kOk);
  const auto replies = machine.run_all({{std::string(kSetUser), "default", kOwnPassword, "off"},
                                        {std::string(kDeleteUsers), "ann"}});
  EXPECT_EQ(replies.at(0), kOk);
  EXPECT_TRUE(replies.at(1).is_error());
  EXPECT_NE(users().find("ann"), nullptr);
}

TEST_F(Administrators, UserMayWrite_MayEndAnImportOnlyUnderOlderRules) {
  machine.raise_rules(kRulesOfFifthRelease);
  EXPECT_EQ(change("default", {"-@all", "+@write"}), kOk);
  const auto is_refused = [&] {
    return machine.run({"IMPORT", "ABORT", "0"}).is_error(resp::ErrorCode::kNoPermission);
  };
  EXPECT_FALSE(is_refused());
  machine.raise_rules();
  EXPECT_TRUE(is_refused());
}

TEST(RestoredUsers, BothHaveDefault_NoLoginOfTheStoreIsLost) {
  struct Case {
    Words own;
    Words saved;
    Words merged;
  };
  const std::vector<Case> cases{
      {{kOwnPassword}, {kSavedPassword}, {kOwnPassword, kSavedPassword}},
      {{kOwnPassword}, {kSavedPassword, "-@dangerous"}, {kOwnPassword, kSavedPassword}},
      {{kOwnPassword}, {kSavedPassword, "off"}, {kOwnPassword}},
      {{kOwnPassword}, {}, {kOwnPassword}},
      {{kOwnPassword}, {kOwnPassword, "-flushall"}, {kOwnPassword, "-flushall"}},
      {{kOwnPassword}, {kOwnPassword, "-acl"}, {kOwnPassword}},
      {{}, {kSavedPassword}, {kSavedPassword}},
      {{}, {"off"}, {}},
  };
  const auto with_default = [](const Words& rules) {
    Users users;
    EXPECT_EQ(users.set(Index(1), kDefaultUser, "nopass", views(rules)), kOk);
    return users;
  };
  for (const Case& each : cases) {
    Users users = with_default(each.own);
    users.merge_logins(Index(2), with_default(each.saved));
    EXPECT_EQ(users.find(kDefaultUser)->rules(),
              with_default(each.merged).find(kDefaultUser)->rules());
  }
}

TEST(RestoredUsers, StoreDeniesSomething_ItsUserStays) {
  struct Case {
    Words own;
    Words saved;
    bool stays;
  };
  const std::vector<Case> cases{
      {{kOwnPassword}, {kSavedPassword}, true},
      {{kOwnPassword}, {}, true},
      {{"-flushall"}, {}, true},
      {{"off"}, {kSavedPassword}, true},
      {{}, {"off"}, true},  // no administrator would be left
      {{}, {kSavedPassword}, false},
  };
  for (const Case& each : cases) {
    Users own;
    Users saved;
    ASSERT_EQ(own.set(Index(1), kDefaultUser, "nopass", views(each.own)), kOk);
    ASSERT_EQ(saved.set(Index(1), kDefaultUser, "nopass", views(each.saved)), kOk);
    EXPECT_EQ(own.screen(saved, {}).size(), each.stays ? 1U : 0U);
    EXPECT_EQ(saved.all().empty(), each.stays);
  }
}

TEST_F(Administrators, UserIsDeleted_OnlyTheNewRulesRememberThat) {
  const auto would_come_back = [&] {
    EXPECT_EQ(change("ann", {"on"}), kOk);
    Users saved = users();
    machine.run({std::string(kDeleteUsers), "ann"});
    Users loaded;
    EXPECT_TRUE(loaded.restore(users().encoded()));
    return loaded.screen(saved, {}).empty();
  };
  machine.raise_rules(feature::kTiering.since);
  EXPECT_TRUE(would_come_back());
  machine.raise_rules();
  EXPECT_FALSE(would_come_back());
}

}  // namespace
}  // namespace holdfast::kv
